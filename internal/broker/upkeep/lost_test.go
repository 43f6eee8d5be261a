// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package upkeep_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lost"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// open returns a Ledger of a broker that has resent the dead letters 12 to 14 of each group.
func open(p *brokerparts.Parts) *lost.Ledger {
	resent := protocol.Resends{Ranges: []protocol.ResentRange{{First: 12, End: 15}}}
	return lost.Open(lost.Deps{
		Logger:  p.Logger,
		FS:      p.Disk,
		Root:    "/",
		Readers: p.Readers,
		Learnt:  p.Learnt,
		Resends: func(string) protocol.Resends { return resent },
	})
}

func summary(l *lost.Ledger) string {
	var texts []string
	for _, e := range l.Recent() {
		texts = append(texts, fmt.Sprintf("%s/%s:%d", e.Topic, e.Group, e.Messages))
	}
	return strings.Join(texts, " ")
}

func removal(topic string, from, to int64) store.Removal {
	return store.Removal{Topic: topic, From: from, To: to}
}

// addGroups adds the topic orders, and groups that are before, within and behind its offsets 10 to 19.
func addGroups(p *brokerparts.Parts) {
	p.PutTopic("orders", 1, 1)
	p.PutTopic("archive", 1, 1, "reserve.time=720")
	p.PutTopic("clicks", 1, 1, "reserve.time=168", "reserve.assumed=168")
	p.PutGroup("nightly", "hold.log=false")
	p.Commit("orders", "nightly", 10)
	p.Commit("orders", "forgotten", 3)
	p.Commit("orders", "billing", 14)
	p.Commit("orders", "quick", 20)
}

func TestWhoHasLostAPart(t *testing.T) {
	t.Parallel()
	orders := removal("orders", 10, 20)
	for situation, row := range map[string]struct {
		cause protocol.LostBy
		part  lost.Part
		want  string
	}{
		"a firm backlog":           {protocol.LostBySize, lost.Part{Removal: orders}, "orders/billing:6"},
		"a partly firm backlog":    {protocol.LostBySize, lost.Part{Removal: orders, Firm: 18}, "orders/billing:6"},
		"an optional backlog":      {protocol.LostByDisk, lost.Part{Removal: orders, Firm: 20}, "orders/billing:6"},
		"a long retention":         {protocol.LostByDisk, lost.Part{Removal: orders, Firm: 20, Whole: true}, "orders/billing:6 orders/:10"},
		"a time that nobody chose": {protocol.LostByDisk, lost.Part{Removal: removal("clicks", 0, 5), Whole: true}, ""},
		"given-up transactions":    {protocol.LostByDisk, lost.Part{Removal: removal(protocol.TopicTransCheckMax, 0, 5)}, protocol.TopicTransCheckMax + "/:5"},
		"an empty part":            {protocol.LostByDisk, lost.Part{Removal: removal("orders", 20, 10), Whole: true}, ""},
		"dead letters":             {protocol.LostByDisk, lost.Part{Removal: removal("%DLQ%billing", 10, 14)}, "%DLQ%billing/billing:2"},
		"resent dead letters":      {protocol.LostByDisk, lost.Part{Removal: removal("%DLQ%billing", 12, 15)}, ""},
		"damage":                   {protocol.LostByDamage, lost.Part{Removal: orders}, "orders/billing:6 orders/forgotten:10"},
		"damage without any group": {protocol.LostByDamage, lost.Part{Removal: removal("archive", 0, 5)}, "archive/:5"},
	} {
		brokerparts.Run(t, situation, func(p *brokerparts.Parts) {
			addGroups(p)
			l := open(p)
			l.Record(row.cause, row.part)
			p.Want("the losses", summary(l), row.want)
		})
	}
}

func TestMessagesThatWereOnlySpareAreNoLoss(t *testing.T) {
	t.Parallel()
	for situation, arrange := range map[string]func(*brokerparts.Parts){
		"the group is abandoned": func(p *brokerparts.Parts) {
			p.Learnt.Set(learnt.Key{Kind: learnt.Abandoned, Topic: "orders", Group: "billing"}, "")
		},
		"its filter has passed over them": func(p *brokerparts.Parts) {
			p.Offsets.SetPulled([]byte("orders"), []byte("billing"), 0, offset.Pull{Next: 20})
		},
	} {
		brokerparts.Run(t, situation, func(p *brokerparts.Parts) {
			addGroups(p)
			arrange(p)
			l := open(p)
			l.Record(protocol.LostByDisk, lost.Part{Removal: removal("orders", 10, 20), Firm: 18})
			p.Want("the losses", summary(l), "orders/billing:2")
		})
	}
}

func TestExpiryOfUnreadMessages(t *testing.T) {
	t.Parallel()
	brokerparts.Run(t, "four rounds of cleaning", func(p *brokerparts.Parts) {
		addGroups(p)
		p.PutTopic("%DLQ%billing", 1, 1)
		l := open(p)
		l.Expired([]store.Removal{removal("orders", 10, 14), removal("%DLQ%billing", 0, 5), removal("archive", 0, 5)})
		p.Want("the losses before the group's offset", summary(l), "")

		l.GaveUp(store.QueueName{Topic: "orders"}, 15)
		l.Expired([]store.Removal{removal("orders", 14, 17)})
		p.Want("the losses beside what was given up", summary(l), "orders/billing:1")
		l.Cleaned()

		p.Pass(protocol.LostFor)
		l.Expired([]store.Removal{removal("orders", 17, 18)})
		p.Want("the losses of a group that has stayed away", summary(l), "")

		p.Join(group.Membership{Group: "billing"}, "a", "orders", "*")
		l.Expired([]store.Removal{removal("orders", 18, 20)})
		p.Want("the losses of a running group", summary(l), "orders/billing:2")
	})
}

func TestLossesInALogFile(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		cause protocol.LostBy
		holds bool
		want  string
	}{
		"a full disk":               {protocol.LostByDisk, true, "orders/billing:6 archive/:5"},
		"a full disk without holds": {protocol.LostByDisk, false, "orders/billing:6 archive/:5"},
		"the size limit":            {protocol.LostBySize, true, "orders/billing:6 archive/:5"},
	} {
		brokerparts.Run(t, situation, func(p *brokerparts.Parts) {
			addGroups(p)
			l := open(p)
			cfg := &store.RetentionConfig{HoldUnread: row.holds, Reserved: 72 * time.Hour}
			l.RemovedFromLog(row.cause, []store.Removal{removal("orders", 10, 20), removal("archive", 0, 5)}, cfg)
			p.Want("the losses", summary(l), row.want)
		})
	}
}

func TestUnreadableMessagesCountOnce(t *testing.T) {
	t.Parallel()
	brokerparts.Run(t, "several readers skip them", func(p *brokerparts.Parts) {
		addGroups(p)
		l := open(p)
		ctx, stop := context.WithCancel(context.Background())
		defer stop()
		go func() { _ = l.Run(ctx) }()
		for _, from := range []int64{15, 13} {
			for n := from; n < 18; n++ {
				l.Unreadable(removal("orders", n, n+1))
			}
			l.Unreadable(removal("", 4096, 4097))
			p.Pass(time.Second)
		}
		p.Want("the losses", summary(l), "orders/billing:4 orders/forgotten:5 /:1")
		p.Want("the losses after a restart", summary(open(p)), summary(l))
	})
}

func TestLossOutlastsARestartAndEnds(t *testing.T) {
	t.Parallel()
	brokerparts.Run(t, "the group stays down", func(p *brokerparts.Parts) {
		addGroups(p)
		open(p).Record(protocol.LostBySize, lost.Part{Removal: removal("orders", 10, 16)})
		p.Pass(protocol.LostFor - time.Minute)
		l := open(p)
		l.Record(protocol.LostBySize, lost.Part{Removal: removal("orders", 16, 20)})
		p.Want("the losses after a restart", summary(l), "orders/billing:6")
		p.Pass(time.Minute)
		p.Want("the losses after their time", summary(l), "")
	})
}

func TestManyLossesAreAddedUp(t *testing.T) {
	t.Parallel()
	brokerparts.Run(t, "103 topics", func(p *brokerparts.Parts) {
		l := open(p)
		for i := range 103 {
			l.Add(protocol.LostByElection, fmt.Sprint("t", i), 2)
		}
		list := l.Recent()
		p.Want("the entries", len(list), "101")
		p.Want("the rest", fmt.Sprintf("%q %d", list[100].Topic, list[100].Messages), `"" 6`)
	})
}
