// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package newqueue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// master is a Starter whose peers give the answer in the field peers for every topic.
type master struct {
	*brokerparts.Parts
	starter *Starter

	// A test sets these fields before it starts Starter.run.
	delay       time.Duration // is how long the peers need for an answer
	alone       bool
	defineError error

	mu    sync.Mutex // guards the fields below while Starter.run runs
	peers Readers
	asked []string
}

var errPeerDown = errors.New("a peer is down")

func run(t *testing.T, situation string, test func(m *master)) {
	brokerparts.Run(t, situation, func(p *brokerparts.Parts) {
		m := &master{Parts: p}
		m.starter = New(Deps{
			Core:       p.Core(),
			Learnt:     p.Learnt,
			Local:      p.Readers,
			Broadcasts: p.Broadcasts,
			Alone:      func() bool { return m.alone },
			Readers:    m.askPeers,
			Deleted:    func(name string) bool { return name == "deleted" },
			Define:     m.define,
		})
		test(m)
	})
}

func (m *master) askPeers(ctx context.Context, topics []string) []Readers {
	m.mu.Lock()
	m.asked = append(m.asked, topics...)
	answer := m.peers
	m.mu.Unlock()
	select {
	case <-time.After(m.delay):
	case <-ctx.Done():
	}
	return slices.Repeat([]Readers{answer}, len(topics))
}

// questions returns the topics about which the peers were asked.
func (m *master) questions() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.asked)
}

func (m *master) define(c *group.Config) error {
	if m.defineError != nil {
		return m.defineError
	}
	return m.Groups.Swap([]group.Replacement{{Old: m.Groups.Get(c.GroupName), New: c}})
}

func (m *master) becomeSlave() { m.starter.d.Term = statelog.NewTerm(statelog.TermDeps{}) }

// create creates a topic with two queues.
func (m *master) create(name string) { m.starter.Created(m.PutTopic(name, 2, 2)) }

// offsets returns the offsets of all groups in a topic.
func (m *master) offsets(name string) map[string]map[int32]int64 {
	all := map[string]map[int32]int64{}
	for _, r := range m.Readers.Of(name) {
		all[r.Group] = m.Offsets.Offsets(name, r.Name)
	}
	return all
}

// startOf describes where the group billing starts in a queue.
func (m *master) startOf(name string, queue int32) string {
	at, ok := m.starter.StartOffset(name, "billing", queue)
	if !ok {
		return "chooses"
	}
	return fmt.Sprint(at)
}

func (m *master) subscribe(name string, membership group.Membership, attributes ...string) {
	membership.Group = "billing"
	m.PutGroup("billing", attributes...)
	m.Join(membership, "app", name, "*")
}

func groups(names ...string) Readers {
	return Readers{Groups: names}
}

func TestMoreQueues(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		arrange func(m *master)
		want    string
	}{
		"nobody reads":      {func(*master) {}, "map[]"},
		"a group":           {func(m *master) { m.Commit("orders", "billing", 1) }, "map[billing:map[0:1 1:2 2:0]]"},
		"a member":          {func(m *master) { m.Enroll("orders", "cache", "one", 1) }, "map[cache:map[0:1 1:2 2:0]]"},
		"an earlier offset": {func(m *master) { m.Commit("orders", "billing", 1, 1) }, "map[billing:map[0:1 1:1 2:0]]"},
		"producers have written to the queue before it is readable": {
			func(m *master) {
				m.Commit("orders", "billing", 1)
				m.PutTopic("orders", 1, 3)
			},
			"map[billing:map[0:1 1:0 2:0]]",
		},
	} {
		for _, hook := range []string{"Expanding", "Expanded"} {
			run(t, hook+": "+situation, func(m *master) {
				m.PutTopic("orders", 1, 1)
				m.Send("orders", 1, 2) // These messages are from before queue 1 was removed.
				row.arrange(m)
				before, after := m.Topics.Get("orders"), brokerparts.TopicConfig("orders", 3, 3)
				if hook == "Expanded" {
					m.starter.Expanded(before, &topic.Config{TopicConfig: *after})
				} else {
					m.starter.Expanding([]topic.Replacement{{Old: before, New: after}})
					m.Want("the saved offsets", m.SavedOffsets("orders", "billing"), fmt.Sprint(m.Offsets.Offsets("orders", "billing")))
				}
				m.Want("the offsets", m.offsets("orders"), row.want)
			})
		}
	}
}

func TestSubscribersOfANewTopic(t *testing.T) {
	t.Parallel()
	const none = "map[]"
	for situation, row := range map[string]struct {
		topic      string
		membership group.Membership
		attributes []string
		change     func(m *master)
		want       string
	}{
		"a push consumer":               {want: "map[billing:map[0:0 1:0]]"},
		"a pull consumer":               {membership: group.Membership{Type: protocol.ConsumeActively}, want: none},
		"a client in broadcasting mode": {membership: group.Membership{Model: protocol.Broadcasting}, want: none},
		"a group that delivers to all":  {attributes: []string{"deliver.to=all"}, want: none},
		"a lane":                        {attributes: []string{"lane.of=base"}, want: none},
		"a lite group":                  {attributes: []string{"lite.bind.topic=orders"}, want: none},
		"a retry topic":                 {topic: "%RETRY%billing", want: none},
		"a slave":                       {change: (*master).becomeSlave, want: none},
		"a deleted group":               {change: func(m *master) { m.DeleteGroup("billing") }, want: none},
		"a group that has read a deleted topic of this name": {
			change: func(m *master) { m.Commit("orders", "billing", 0) },
			want:   "map[billing:map[0:0]]",
		},
	} {
		run(t, situation, func(m *master) {
			name := cmp.Or(row.topic, "orders")
			m.subscribe(name, row.membership, row.attributes...)
			if row.change != nil {
				row.change(m)
			}
			m.create(name)
			m.Want("the offsets", m.offsets(name), row.want)
		})
	}
}

func TestStartOfAGroupWithoutOffset(t *testing.T) {
	t.Parallel()
	push := group.Membership{}
	subscribe := func(m *master) { m.subscribe("orders", push) }
	send := func(m *master) { m.Send("orders", 0, 3) }
	purge := func(m *master) { m.Purge("orders") }
	hourPasses := func(m *master) { m.Pass(newTime) }
	peerIsDown := func(m *master) { m.starter.add("orders", &unsettled{created: true}) }
	refuse := func(m *master) { m.State.Term().Fence(&protocol.Error{Code: protocol.SystemBusy}) }
	type steps = []func(m *master)
	for situation, row := range map[string]struct {
		steps        steps // A second passes after each step.
		want, stored string
	}{
		"a new group":                         {steps{send}, "chooses", "map[]"},
		"subscribed to an empty queue":        {steps{subscribe}, "0", "map[0:0]"},
		"subscribed before the messages":      {steps{subscribe, send}, "0", "map[0:0]"},
		"subscribed after the messages":       {steps{send, subscribe}, "chooses", "map[]"},
		"the first message is old":            {steps{subscribe, send, hourPasses}, "chooses", "map[]"},
		"the first messages are gone":         {steps{subscribe, send, purge, send}, "chooses", "map[]"},
		"a slave":                             {steps{subscribe, (*master).becomeSlave}, "0", "map[]"},
		"the broker refuses changes":          {steps{subscribe, refuse}, "0", "map[]"},
		"unsettled":                           {steps{peerIsDown, send, subscribe}, "0", "map[0:0]"},
		"unsettled, and no member":            {steps{peerIsDown, send}, "0", "map[]"},
		"unsettled, empty and old":            {steps{peerIsDown, hourPasses}, "0", "map[]"},
		"unsettled, and some messages gone":   {steps{peerIsDown, send, purge, send}, "3", "map[]"},
		"unsettled, and the messages are old": {steps{peerIsDown, send, hourPasses}, "chooses", "map[]"},
		"an offset has come meanwhile":        {steps{send, func(m *master) { m.Commit("orders", "billing", 2) }}, "2", "map[0:2]"},
		"a pull consumer": {
			steps{func(m *master) { m.subscribe("orders", group.Membership{Type: protocol.ConsumeActively}) }}, "0", "map[]",
		},
		"a lite group":                 {steps{func(m *master) { m.subscribe("orders", push, "lite.bind.topic=orders") }}, "0", "map[]"},
		"a queue that is not readable": {steps{subscribe, func(m *master) { m.PutTopic("orders", 0, 2) }}, "0", "map[]"},
	} {
		run(t, situation, func(m *master) {
			m.PutTopic("orders", 2, 2)
			for _, step := range row.steps {
				step(m)
				m.Pass(time.Second)
			}
			m.Want("the start", m.startOf("orders", 0), row.want)
			m.Want("the stored offsets", m.Offsets.Offsets("orders", "billing"), row.stored)
		})
	}
	run(t, "a retry topic", func(m *master) {
		m.subscribe("%RETRY%billing", push)
		m.Want("the start", m.startOf("%RETRY%billing", 0), "chooses")
	})
	run(t, "a topic that does not exist", func(m *master) {
		m.subscribe("orders", push)
		m.Want("the call may block", m.starter.MayBlock("orders", "billing"), "true")
		m.Want("the start", m.startOf("orders", 0), "0")
		m.Want("the offsets", m.offsets("orders"), "map[]")
	})
}

func TestReadersAtOtherBrokerGroups(t *testing.T) {
	t.Parallel()
	const started = "map[billing:map[0:0 1:0]]"
	member := func(name string) Readers {
		return Readers{Members: []protocol.TopicMember{{Group: name, Client: "one"}}}
	}
	refuse := func(m *master) { m.State.Term().Fence(&protocol.Error{Code: protocol.SystemBusy}) }
	toAll := func(m *master) { m.PutGroup("billing", "deliver.to=all") }
	for situation, row := range map[string]struct {
		peers     Readers
		arrange   func(m *master)
		want      string
		unsettled bool
	}{
		"nobody reads":                {want: "map[]"},
		"a group":                     {peers: groups("billing"), want: started},
		"names that must not read":    {peers: groups("deleted", "TOOLS_CONSUMER", "not valid"), want: "map[]"},
		"one of two peers is down":    {peers: Readers{groups("billing").TopicReaders, errPeerDown}, want: started, unsettled: true},
		"a broker without peers":      {peers: groups("billing"), arrange: func(m *master) { m.alone = true }, want: "map[]"},
		"changes are refused":         {peers: groups("billing"), arrange: refuse, want: "map[]", unsettled: true},
		"no change is needed":         {arrange: refuse, want: "map[]"},
		"a member":                    {peers: member("billing"), arrange: toAll, want: started},
		"a member of another kind":    {peers: member("billing"), want: "map[]", unsettled: true},
		"a member of a deleted group": {peers: member("deleted"), want: "map[]"},
		"a member that cannot be saved": {
			peers: member("billing"),
			arrange: func(m *master) {
				toAll(m)
				m.State.Term().Fence(&protocol.Error{Code: protocol.SystemBusy})
			},
			want:      "map[]",
			unsettled: true,
		},
		"a group that was created again": {
			peers: groups("deleted"), arrange: func(m *master) { m.PutGroup("deleted") }, want: "map[deleted:map[0:0 1:0]]",
		},
	} {
		run(t, situation, func(m *master) {
			m.peers = row.peers
			if row.arrange != nil {
				row.arrange(m)
			}
			m.create("orders")
			m.Send("orders", 0, 2)
			m.Go(m.starter.run)
			m.Want("the offsets", m.offsets("orders"), row.want)
			for _, r := range m.Readers.Of("orders") {
				m.Want("the saved offsets", m.SavedOffsets("orders", r.Name), "map[0:0 1:0]")
			}
			m.Want("unsettled", m.starter.MayBlock("orders", "other"), fmt.Sprint(row.unsettled))
		})
	}
}

func TestWaitForPeers(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		peers        Readers
		delay        time.Duration
		want, waited string
	}{
		"the peers know the group":        {groups("billing"), time.Second, "0", "1s"},
		"the peers do not know the group": {groups(), time.Second, "chooses", "1s"},
		"the peers hang":                  {groups(), time.Minute, "0", "2s"},
	} {
		run(t, situation, func(m *master) {
			m.peers = row.peers
			m.delay = row.delay
			m.create("orders")
			m.Go(m.starter.run)
			began := time.Now()
			m.Want("the start", m.startOf("orders", 0), row.want)
			m.Want("the wait", time.Since(began), row.waited)
		})
	}
	run(t, "a peer returns", func(m *master) {
		m.peers.Err = errPeerDown
		m.Go(m.starter.run)
		m.create("orders")
		m.Pass(time.Second)
		m.create("later")
		m.TakeLog()
		m.Pass(0)
		m.Want("the topics asked about before the pause ends", m.questions(), "[orders later]")
		m.Pass(time.Second)
		m.WantLog("cannot ask other broker groups")
		m.mu.Lock()
		m.peers = groups("billing")
		m.mu.Unlock()
		m.Pass(time.Minute)
		m.Want("the number of questions", len(m.questions()), "6")
		m.Want("the offsets", m.offsets("orders"), "map[billing:map[0:0 1:0]]")
		m.WantLog("are known again")
	})
	run(t, "later attempts do not bring back a member that has departed", func(m *master) {
		m.PutGroup("cache", "deliver.to=all")
		m.peers = Readers{protocol.TopicReaders{Members: []protocol.TopicMember{{Group: "cache", Client: "one"}}}, errPeerDown}
		m.create("orders")
		m.Go(m.starter.run)
		m.Want("the member counts at first", m.Readers.MemberReads("cache", "orders"), "true")
		m.Pass(time.Minute)
		m.Want("the member counts later", m.Readers.MemberReads("cache", "orders"), "false")
	})
	run(t, "the topic is deleted meanwhile", func(m *master) {
		m.peers = Readers{groups("billing").TopicReaders, errPeerDown}
		m.create("orders")
		_, err := m.Topics.Delete("orders")
		m.Must(err)
		m.Go(m.starter.run)
		m.Want("the offsets", m.offsets("orders"), "map[]")
		m.Want("unsettled", m.starter.MayBlock("orders", "billing"), "false")
	})
	run(t, "the topic is created again meanwhile", func(m *master) {
		m.peers = groups("billing")
		m.delay = time.Second
		m.create("orders")
		m.Go(m.starter.run)
		m.create("orders")
		m.Pass(time.Second)
		m.Want("the offsets after the old answer", m.offsets("orders"), "map[]")
		m.Pass(time.Second)
		m.Want("the offsets after the new answer", m.offsets("orders"), "map[billing:map[0:0 1:0]]")
	})
	run(t, "a new master asks again about a topic whose peer was down", func(m *master) {
		m.peers = Readers{groups("audit").TopicReaders, errPeerDown}
		m.create("orders")
		if err := m.starter.settle(m.Context(), false); !errors.Is(err, errPeerDown) {
			m.Fatalf("the first attempt ends with %v", err)
		}
		m.failOver()
		m.peers = groups("audit", "billing")
		m.Go(m.starter.run)
		m.Want("the offsets", m.Offsets.Offsets("orders", "billing"), "map[0:0 1:0]")
		m.Want("facts", m.Learnt.Of(learnt.Unsettled), "map[]")
	})
	run(t, "a new master asks about topics without readers, and copies no settings", func(m *master) {
		m.peers.Definitions = []*group.Config{brokerparts.GroupConfig("cache", "deliver.to=all")}
		for _, name := range []string{"orders", "read", "%RETRY%billing"} {
			m.PutTopic(name, 1, 1)
		}
		m.Commit("read", "billing", 0)
		components := m.State.Probe().Components()
		own := components[len(components)-1]
		m.Must(own.Lead())
		m.Go(own.Run)
		m.Want("the topics asked about", m.questions(), "[orders]")
		m.Want("the group exists", m.Groups.Exists("cache"), "false")
	})
}

func TestSettingsOfGroupsAreCopied(t *testing.T) {
	t.Parallel()
	const toAll, lane = "deliver.to=all", "lane.of=base"
	for situation, row := range map[string]struct {
		name         string
		ours, theirs []string // are attributes; ours is nil if the group is missing here
		err          error
		want, log    string
	}{
		"the group is missing":       {"cache", nil, []string{toAll}, nil, toAll, "copied"},
		"the group was auto-created": {"cache", []string{}, []string{toAll}, nil, toAll, "copied"},
		"both are auto-created":      {"base", []string{}, nil, nil, "", ""},
		"both are of one kind":       {"cache", []string{toAll}, []string{toAll}, nil, toAll, ""},
		"an operator has defined it": {"cache", []string{lane}, []string{toAll}, nil, lane, "of another kind"},
		"the group was deleted":      {"deleted", nil, []string{toAll}, nil, "", ""},
		"the copy is refused":        {"cache", nil, []string{toAll}, errors.New("refused"), "", ""},
	} {
		run(t, situation, func(m *master) {
			if row.ours != nil {
				m.PutGroup(row.name, row.ours...)
			}
			m.defineError = row.err
			m.peers.Definitions = []*group.Config{nil, brokerparts.GroupConfig(row.name, row.theirs...)}
			m.create("orders")
			m.TakeLog()
			m.Go(m.starter.run)
			m.Want("the kind of the group", m.Groups.Get(row.name).Delivery(), row.want)
			m.Want("unsettled", m.starter.MayBlock("orders", "other"), fmt.Sprint(row.err != nil))
			m.WantLog(slices.DeleteFunc([]string{row.log}, func(phrase string) bool { return phrase == "" })...)
		})
	}
}
