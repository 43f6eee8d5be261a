// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package permit

import (
	"bytes"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/consume/growth"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// wantedOnly is a filter for the messages that have the property wanted.
type wantedOnly struct{}

func (wantedOnly) MatchTags(int64) bool  { return true }
func (wantedOnly) NeedsProperties() bool { return true }
func (wantedOnly) MatchProperties(properties []byte) bool {
	return bytes.Contains(properties, []byte("wanted"))
}

// The parent has a wanted message, two others, its recorded end, and another wanted message.
func TestFilteredMessagesOfAParentCountAsFinished(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		committed, pulled int64
		filter            store.Filter
		want              string
	}{
		"a wanted message is unfinished":  {0, 4, wantedOnly{}, "0"},
		"only filtered messages are left": {1, 4, wantedOnly{}, "1"},
		"no pull has passed them yet":     {1, 1, wantedOnly{}, "0"},
		"no filter":                       {1, 4, nil, "0"},
		"the parent is finished":          {3, 3, nil, "1"},
	} {
		brokerparts.Run(t, situation, func(p *brokerparts.Parts) {
			p.PutTopic("orders", 2, 2, protocol.AttrGrowth+"=1:3")
			p.Send("orders", 0, 1, "wanted=yes")
			p.Send("orders", 0, 2)
			p.Send("orders", 0, 1, "wanted=yes")
			p.Send("orders", 1, 1, "wanted=yes")
			p.Commit("orders", "audit", row.committed)
			p.Offsets.SetPulled([]byte("orders"), []byte("audit"), 0, offset.Pull{Next: row.pulled, At: p.Store.TimeOfDay()})
			rules := newRules(newLanes(), 0)
			rules.Store = p.Store
			rules.Growth = growth.New(growth.Deps{Store: p.Store, Topics: p.Topics, Offsets: p.Offsets, Members: p.Members})
			g := settings("audit", "")
			g.ConsumeMessageOrderly = true
			grant := rules.Decide(g, &reader{}, 32)
			_, res, retryAfter := grant.Read(nil, &store.ReadRequest{Topic: "orders", QueueID: 1, MaxCount: 32, Filter: row.filter})
			p.Want("messages from the child", res.Count, row.want)
			if (retryAfter == 0) != (res.Count > 0) {
				p.Errorf("the reader is tried again after %s", retryAfter)
			}
		})
	}
}
