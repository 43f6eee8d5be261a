// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package numbering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// patience is how long the other groups may take to answer, once one of them has returned numbers.
const patience = time.Second

// holder is a broker group that has the topic.
type holder struct {
	admin.Broker
	master bool // is true if config comes from its master
	config *protocol.TopicConfig
	text   string // is the value of protocol.AttrQueueNumbers
}

func (h *holder) setConfig(c *protocol.TopicConfig) {
	h.config = c
	h.text = c.Attributes[protocol.AttrQueueNumbers]
}

func (h *holder) hasNumbers() bool { return h.text != "" && h.text != protocol.NumbersPending }

// view is what the broker groups have answered about a topic.
type view struct {
	topic   string
	holders []*holder // sorted by name
	// unknown says why some group may have numbers that the view lacks, or cannot store any. It is nil if there is none.
	unknown error
	// unsettled is true if a group has numbers of a topic that the shared metadata does not have there. The group may be
	// about to delete it, so its numbers must not spread.
	unsettled bool
}

func (v *view) numbered() bool { return slices.ContainsFunc(v.holders, (*holder).hasNumbers) }

func (v *view) equal(other *view) bool {
	return slices.EqualFunc(v.holders, other.holders, func(a, b *holder) bool { return a.Name == b.Name && a.text == b.text })
}

// viewOfRoute asks the groups in the route of a topic. The view lacks what fails.
func viewOfRoute(ctx context.Context, c *admin.Conn, topic string) *view {
	v := &view{topic: topic}
	data, err := c.TopicRoute(ctx, topic)
	if err != nil {
		return v
	}
	var groups []*holder
	for _, b := range route.New(topic, data).Brokers {
		groups = append(groups, &holder{Name: b.Name, Addr: b.Addr(protocol.MasterID), master: b.Master() != ""})
	}
	v.ask(ctx, c, groups)
	return v
}

// viewOfCluster asks all groups. For one that does not answer, it uses the shared metadata if there is any.
func viewOfCluster(ctx context.Context, c *admin.Conn, topic string) (*view, error) {
	info, err := c.Clusters(ctx)
	if err != nil {
		return nil, err
	}
	var groups []*holder
	var masters []admin.Broker
	for name, b := range info.BrokerAddrTable {
		if b == nil {
			continue
		}
		addr := route.Broker{Name: name, Addrs: b.BrokerAddrs}.Addr(protocol.MasterID)
		groups = append(groups, &holder{Name: name, Addr: addr, master: b.Master() != ""})
	}
	v := &view{topic: topic}
	failed := v.ask(ctx, c, groups)
	for _, name := range c.Absent(admin.AllClusters) {
		failed[name] = &admin.AbsentError{Groups: []string{name}}
	}
	for _, g := range groups {
		if g.master && failed[g.Name] == nil {
			masters = append(masters, g.Broker)
		}
	}
	if len(masters) == 0 {
		v.unknown = admin.ErrNoMaster
	}
	defined, shared := c.DefinedTopic(ctx, masters, topic)
	for _, h := range v.holders {
		if !h.master {
			v.unknown = fmt.Errorf("%s: %w", h.Name, admin.ErrNoMaster)
		}
		if len(defined) > 0 && defined[h.Name] == nil && h.hasNumbers() {
			v.unsettled = true
		}
	}
	for _, name := range admin.SortedKeys(failed) {
		if !shared || defined[name] != nil {
			v.unknown = fmt.Errorf("%s: %w", name, failed[name])
		}
		if defined[name] != nil {
			h := &holder{Name: name}
			h.setConfig(defined[name])
			v.holders = append(v.holders, h)
		}
	}
	return v, nil
}

// ask adds the groups that have the topic to the view. It returns the errors of those that did not answer, by name.
func (v *view) ask(ctx context.Context, c *admin.Conn, groups []*holder) map[string]error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	slices.SortFunc(groups, func(a, b *holder) int { return cmp.Compare(a.Name, b.Name) })
	timers := make([]*time.Timer, len(groups))
	errs, _ := admin.Each("", groups, func(g *holder) (error, error) {
		if g.Addr == "" {
			return admin.ErrNoMaster, nil
		}
		config, err := topicadmin.TopicConfigAt(ctx, c, g.Addr, v.topic)
		if err != nil {
			return err, nil
		}
		g.setConfig(config)
		if g.hasNumbers() {
			timers[slices.Index(groups, g)] = time.AfterFunc(patience, cancel)
		}
		return nil, nil
	})
	failed := map[string]error{}
	for i, g := range groups {
		if timers[i] != nil {
			timers[i].Stop()
		}
		switch err := errs[i]; {
		case err == nil:
			v.holders = append(v.holders, g)
		case !admin.IsCode(err, protocol.TopicNotExist) && !errors.Is(err, admin.ErrNoTopic):
			failed[g.Name] = err
		}
	}
	return failed
}
