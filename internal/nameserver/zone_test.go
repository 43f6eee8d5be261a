// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"strconv"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// zoned is the registration of a broker in a zone.
type zoned struct {
	group, zone string
	id, epoch   int64
	edit        func(*protocol.TopicConfig)
}

// registerZoned registers a broker with a topic. Its address is GROUP:ZONE.
func (p *peer) registerZoned(topic string, b zoned) {
	p.t.Helper()
	body := bodyOf([]string{topic, "other"}, 1)
	body.Topics.DataVersion.StateVersion = b.epoch
	if b.edit != nil {
		b.edit(body.Topics.TopicConfigTable[topic])
	}
	q := protocol.RegisterBrokerRequest{
		ClusterName: "C", BrokerName: b.group, BrokerID: b.id, ZoneName: b.zone,
		BrokerAddr: b.group + ":" + b.zone, HAServerAddr: b.group + ":ha",
	}
	resp := p.send(&remoting.Command{Code: protocol.RegisterBroker, Header: header.Of(&q), Body: javajson.Marshal(body, javajson.Bare)})
	if resp.Code != protocol.Success {
		p.t.Fatalf("registration: %d %s", resp.Code, resp.Remark)
	}
}

// permsInZone returns the permission of each group in the route of a client in a zone, such as "a=6 b=4".
func (p *peer) permsInZone(topic, zone string) string {
	p.t.Helper()
	var r protocol.TopicRouteData
	resp := p.must(protocol.GetRouteInfoByTopic, nil, "topic", topic, "__ZONE_MODE", "true", "__ZONE_NAME", zone)
	if err := javajson.Unmarshal(resp.Body, &r); err != nil || len(r.BrokerDatas) != len(r.QueueDatas) {
		p.t.Fatalf("route %s: %v", resp.Body, err)
	}
	var perms []string
	for _, q := range r.QueueDatas {
		perms = append(perms, q.BrokerName+"="+strconv.Itoa(int(q.Perm)))
	}
	return strings.Join(perms, " ")
}

func withAttribute(key, value string) func(*protocol.TopicConfig) {
	return func(c *protocol.TopicConfig) { c.Attributes = map[string]string{key: value} }
}

// The masters of a and b are in the zones North and south. Each row adds registrations.
func TestZoneMode(t *testing.T) {
	t.Parallel()
	const local, all = "a=6 b=4", "a=6 b=6"
	inWest := func(edit func(*protocol.TopicConfig)) []zoned { return []zoned{{group: "c", zone: "west", edit: edit}} }
	for _, row := range []struct {
		situation, topic, zone string
		further                []zoned
		want                   string
	}{
		{"a zone with a master", "T", "north", nil, local},
		{"the other zone", "T", "SOUTH", nil, "a=4 b=6"},
		{"an unknown zone", "T", "west", nil, all},
		{"no name", "T", " ", []zoned{{group: "c"}}, all + " c=6"},
		{"a master without a zone", "T", "north", []zoned{{group: "c"}}, local + " c=4"},
		{"two masters in the zone", "T", "north", []zoned{{group: "c", zone: "north"}}, local + " c=6"},
		{"a slave registers last", "T", "north", []zoned{{group: "a", id: 1, zone: "x"}, {group: "b", id: 1, zone: "north"}}, local},
		{"the master has left the zone", "T", "north", []zoned{{group: "a", zone: "west", epoch: 2}}, all},
		{"the master has entered the zone", "T", "west", []zoned{{group: "a", zone: "west", epoch: 2}}, local},
		{"a deposed master registers", "T", "west", []zoned{{group: "a", zone: "west", epoch: 2}, {group: "a", zone: "North", epoch: 1}}, local},
		{"the master has become a slave", "T", "north", []zoned{{group: "a", id: 1, zone: "North"}}, all},
		{"the zone is read-only", "T", "west", inWest(func(c *protocol.TopicConfig) { c.Perm = protocol.PermRead }), all + " c=4"},
		{"the zone has no write queue", "T", "west", inWest(func(c *protocol.TopicConfig) { c.WriteQueueNums = 0 }), all + " c=6"},
		{"the template", protocol.TopicDefault, "north", nil, all},
		{"the retry topic of an orderly group", "%RETRY%g", "north", inWest(func(c *protocol.TopicConfig) { c.Order = true }), local + " c=4"},
		{"ordered", "T", "north", inWest(func(c *protocol.TopicConfig) { c.Order = true }), all + " c=6"},
		{"FIFO", "T", "north", inWest(withAttribute("message.type", "FIFO")), all + " c=6"},
		{"lite", "T", "north", inWest(withAttribute("message.type", "LITE")), all + " c=6"},
		{"compacted", "T", "north", inWest(withAttribute(protocol.AttrCleanupPolicy, protocol.CleanupCompaction)), all + " c=6"},
		{"deduplicated", "T", "north", inWest(withAttribute(protocol.AttrDedupWindow, "10m")), all + " c=6"},
		{"an orderly group begins", "T", "north", []zoned{{group: "b", zone: "south", edit: withAttribute(attr.ReadInOrder, "true")}}, all},
	} {
		t.Run(row.situation, func(t *testing.T) {
			t.Parallel()
			p := start(t, nil).dial()
			p.registerZoned(row.topic, zoned{group: "a", zone: "North"})
			p.registerZoned(row.topic, zoned{group: "b", zone: "south"})
			p.route(row.topic) // fills the cache
			for _, b := range row.further {
				p.registerZoned(row.topic, b)
			}
			usual := p.route(row.topic)
			if got := p.permsInZone(row.topic, row.zone); got != row.want {
				t.Errorf("permissions %s, want %s", got, row.want)
			}
			if got := p.route(row.topic); got != usual {
				t.Errorf("other clients now get %s, want %s", got, usual)
			}
		})
	}
}

func TestZoneModeKeepsQueuesOfListedTopic(t *testing.T) {
	t.Parallel()
	p := start(t, nil).dial()
	p.registerZoned("T", zoned{group: "a", zone: "north"})
	p.registerZoned("T", zoned{group: "b", zone: "south"})
	p.must(protocol.PutKVConfig, nil, "namespace", protocol.NamespaceOrderTopics, "key", "T", "value", "a:16;b:16")
	if got := p.permsInZone("T", "north"); got != "a=6 b=6" {
		t.Errorf("permissions %s", got)
	}
}

func TestZoneModeGetsFutureRetryRoute(t *testing.T) {
	t.Parallel()
	p := start(t, nil).dial()
	p.registerZoned("T", zoned{group: "a", zone: "north"})
	p.registerZoned("T", zoned{group: "b", zone: "south"})
	first := p.call(protocol.GetRouteInfoByTopic, nil, "topic", "%RETRY%g", "__ZONE_MODE", "true", "__ZONE_NAME", "north")
	if got := p.permsInZone("%RETRY%g", "north"); first.Code != protocol.TopicNotExist || got != "a=6 b=6" {
		t.Errorf("code %d, then permissions %s", first.Code, got)
	}
}
