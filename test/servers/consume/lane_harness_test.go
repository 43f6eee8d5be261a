// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package consume_test

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	base    = "billing"
	lane    = "canary"
	orders  = "orders"
	refunds = "refunds"

	baseRetries = protocol.RetryPrefix + base
	laneRetries = protocol.RetryPrefix + lane

	// fallenBack is a time after which the lane of release.startLane has fallen back, and has handed back what it can.
	fallenBack = 15 * time.Second
)

var everywhere admin.Target

type fields map[string]any

// release is a broker with the group base, and with the topics orders and refunds, which have one queue each.
type release struct {
	*testing.T
	nameServer string
	server     *testcluster.Server
	root       string
	admin      *admin.Conn
	client     *remoting.Client
	notices    []string
	orderly    bool
}

// run runs a test in virtual time. attributes are those of the topic orders, as KEY=VALUE.
func run(t *testing.T, test func(r *release), attributes ...string) {
	runFrom(t, time.Time{}, test, attributes...)
}

// runFrom is like run, but the test begins no earlier than at a given time.
func runFrom(t *testing.T, begin time.Time, test func(r *release), attributes ...string) {
	virtual.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(begin))
		r := &release{T: t, client: remoting.NewClient(nil, testport.Dialer(t), remoting.DefaultConfig())}
		c := testcluster.Start(t, testcluster.Config{Broker: func(c *broker.Config) {
			r.root = c.Store.Root
			c.Groups.Check.Every = time.Second
		}})
		r.server = c.Brokers[0]
		r.nameServer = c.NameServerText()
		var err error
		r.admin, err = admin.New(admin.Config{
			NameServers: []string{c.NameServerText()},
			Dial:        testport.Dialer(t),
			Notice:      func(text string) { r.notices = append(r.notices, text) },
		})
		r.must(err)
		defer func() { r.must(errors.Join(r.admin.Close(), r.client.Close())) }()
		r.createTopic(orders, attributes...)
		r.createTopic(refunds)
		r.define(base)
		test(r)
	})
}

func (r *release) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *release) refused(err error, want string) {
	r.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		r.Fatalf("the error is %v, want one with %q", err, want)
	}
}

func (r *release) noticed(want string) {
	r.Helper()
	if got := strings.Join(r.notices, "\n"); !strings.Contains(got, want) || (want == "" && got != "") {
		r.Errorf("the notices are %q, want %q", got, want)
	}
	r.notices = nil
}

func changes(attributes []string) map[string]string {
	all := map[string]string{}
	for _, pair := range attributes {
		key, value, _ := strings.Cut(pair, "=")
		all["+"+key] = value
	}
	return all
}

func (r *release) createTopic(name string, attributes ...string) {
	c := protocol.NewTopicConfig(name)
	c.ReadQueueNums = 1
	c.WriteQueueNums = 1
	c.Attributes = changes(attributes)
	_, err := topicadmin.CreateTopic(r.Context(), r.admin, everywhere, c)
	r.must(err)
}

func (r *release) tryDefine(group string, attributes ...string) error {
	c := protocol.NewSubscriptionGroupConfig(group)
	c.ConsumeMessageOrderly = r.orderly
	c.Attributes = changes(attributes)
	_, err := groupadmin.SetGroup(r.Context(), r.admin, everywhere, c)
	return err
}

func (r *release) define(group string, attributes ...string) {
	r.Helper()
	r.must(r.tryDefine(group, attributes...))
}

// startLane lets the base read the topic orders, and creates a lane for the messages whose bodies begin with c.
func (r *release) startLane(attributes ...string) {
	r.Helper()
	r.gets(base, orders, "")
	r.define(lane, append([]string{"lane.of=" + base, "lane.filter=kind = 'c'", "lane.fallback=10s"}, attributes...)...)
	time.Sleep(time.Second)
}

func (r *release) delete(group string) error {
	_, err := groupadmin.DeleteGroup(r.Context(), r.admin, everywhere, group, true)
	time.Sleep(2 * time.Second)
	return err
}

func (r *release) restart() {
	r.server.Stop()
	r.server.Start()
	time.Sleep(time.Second)
}

// restartWith restarts the broker after an edit of a state file.
func (r *release) restartWith(file string, edit func(stored string) string) {
	r.server.Stop()
	path := filepath.Join(r.root, "config", file)
	stored, err := os.ReadFile(path)
	r.must(err)
	r.must(os.WriteFile(path, []byte(edit(string(stored))), 0o600))
	r.must(os.Remove(filepath.Join(r.root, "inventory")))
	r.server.Start()
	time.Sleep(time.Second)
}

func (r *release) call(code int32, f fields, body ...byte) *remoting.Command {
	r.Helper()
	req := &remoting.Command{Code: code, Body: body}
	for name, value := range f {
		req.Fields.Add(name, fmt.Sprint(value))
	}
	resp, err := r.client.Call(r.Context(), r.server.Addr, req)
	r.must(err)
	return resp
}

func (r *release) ask(code int32, f fields, body ...byte) {
	r.Helper()
	_, err := admin.SuccessOf(r.call(code, f, body...), nil)
	r.must(err)
}

func (r *release) send(topic, body string, properties ...string) {
	r.Helper()
	var text []byte
	for _, pair := range properties {
		name, value, _ := strings.Cut(pair, "=")
		text = message.AppendProperty(text, name, value)
	}
	r.ask(protocol.SendMessage, fields{
		"producerGroup": "shop", "topic": topic, "queueId": 0, "properties": string(text), "flag": 0, "sysFlag": 0,
		"defaultTopic": protocol.TopicDefault, "defaultTopicQueueNums": 1, "bornTimestamp": time.Now().UnixMilli(),
	}, []byte(body)...)
}

// sends sends a message for each word. The word is also its id and its key.
func (r *release) sends(topic, bodies string) {
	r.Helper()
	for body := range strings.FieldsSeq(bodies) {
		r.send(topic, body, "kind="+body[:1], "UNIQ_KEY="+body, "KEYS="+body)
	}
}

// pull reads a topic from the offset of a group to its end, and commits nothing.
func (r *release) pull(group, topic string) (all []message.Record, next string) {
	r.Helper()
	f := fields{"consumerGroup": group, "topic": topic, "queueId": 0}
	next = cmp.Or(r.call(protocol.QueryConsumerOffset, f).Fields.Text("offset"), "0")
	maps.Copy(f, fields{
		"maxMsgNums": 32, "sysFlag": protocol.PullSubscription, "commitOffset": 0, "suspendTimeoutMillis": 0,
		"subscription": "*", "subVersion": 0, "expressionType": "TAG",
	})
	for {
		f["queueOffset"] = next
		resp := r.call(protocol.PullMessage, f)
		switch resp.Code {
		case protocol.PullNotFound:
			return all, next
		case protocol.Success, protocol.PullRetryImmediately, protocol.PullOffsetMoved:
		default:
			r.Fatalf("%s pulls %s: %s", group, topic, resp.Remark)
		}
		records, err := message.DecodeAll(resp.Body)
		r.must(err)
		all = append(all, records...)
		next = resp.Fields.Text("nextBeginOffset")
	}
}

// consume is pull with a commit.
func (r *release) consume(group, topic string) []message.Record {
	r.Helper()
	records, next := r.pull(group, topic)
	r.ask(protocol.UpdateConsumerOffset,
		fields{"consumerGroup": group, "topic": topic, "queueId": 0, "commitOffset": next})
	return records
}

// gets is consume, and checks the bodies.
func (r *release) gets(group, topic, want string) []message.Record {
	r.Helper()
	records := r.consume(group, topic)
	var bodies []string
	for i := range records {
		bodies = append(bodies, string(records[i].Body))
	}
	if got := strings.Join(bodies, " "); got != want {
		r.Fatalf("%s gets %q from %s, want %q", group, got, topic, want)
	}
	return records
}

// joins sets the subscriptions of the only member of a group, and waits for the next steps of the lanes.
func (r *release) joins(group string, topics ...string) {
	r.Helper()
	member := protocol.ConsumerData{
		GroupName:        group,
		ConsumeType:      protocol.ConsumePassively,
		MessageModel:     protocol.Clustering,
		ConsumeFromWhere: protocol.ConsumeFromLastOffset,
	}
	for _, topic := range topics {
		sub, err := protocol.ParseTagExpression(topic, "*")
		r.must(err)
		member.SubscriptionDataSet = append(member.SubscriptionDataSet, sub)
	}
	heartbeat := protocol.HeartbeatData{ClientID: "host@1", ConsumerDataSet: []protocol.ConsumerData{member}}
	r.ask(protocol.HeartBeat, nil, javajson.Marshal(&heartbeat, javajson.Bare)...)
	time.Sleep(3 * time.Second)
}

func (r *release) check(group string) *protocol.GroupCheck {
	r.Helper()
	checks, err := groupadmin.CheckGroups(r.Context(), r.admin, everywhere, group)
	r.must(err)
	return checks[r.server.Name]
}

// keeps checks that the lane's status and the faults of both groups name a reason. "" means that nothing is kept.
func (r *release) keeps(reason string) {
	r.Helper()
	for _, groupName := range []string{base, lane} {
		check := r.check(groupName)
		fault := ""
		for _, f := range check.Faults {
			if f.Kind == protocol.FaultBlockedLane {
				fault = f.Text
			}
		}
		if fault != check.Lanes[0].Keeps || !strings.Contains(fault, reason) || (reason == "" && fault != "") {
			r.Fatalf("%s has the fault %q and the lanes %+v, want the reason %q", groupName, fault, check.Lanes, reason)
		}
	}
}

func (r *release) reset(group string, offset int64) {
	r.Helper()
	to := groupadmin.Position{Offset: &offset}
	plan, err := groupadmin.PlanReset(r.Context(), r.admin, everywhere, group, orders, nil, to)
	r.must(err)
	_, err = groupadmin.SetOffsets(r.Context(), r.admin, plan)
	r.must(err)
}
