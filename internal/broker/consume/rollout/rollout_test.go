// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rollout

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// billing is a Service with a group of that name, which reads the topic orders.
type billing struct {
	*brokerparts.Parts
	service *Service
	timeout time.Duration
	slave   bool
	dead    atomic.Int64
	conns   []group.Peer
}

// run runs a test in which the group has a member for each expression. Their client ids are m0, m1 and so on.
func run(t *testing.T, situation string, expressions []string, test func(b *billing)) {
	brokerparts.Run(t, situation, func(p *brokerparts.Parts) {
		b := &billing{Parts: p, timeout: time.Hour}
		b.service = New(Deps{
			Logger:  p.Logger,
			Groups:  p.Groups,
			Members: p.Members,
			Topics:  p.Topics,
			Store:   p.Store,
			Timeout: func() time.Duration { return b.timeout },
			Leads:   func() bool { return !b.slave },

			StoreHost:     func() netip.AddrPort { return netip.MustParseAddrPort("127.0.0.1:10911") },
			PropertyLimit: func() int { return message.MaxProperties },
			DeadLetter:    func() { b.dead.Add(1) },
			Filter:        func(_, _, _, expression string) (store.Filter, error) { return parse(expression) },
		})
		p.PutGroup("billing")
		for _, expression := range expressions {
			b.join(expression)
		}
		p.TakeLog()
		test(b)
	})
}

func (b *billing) join(expression string) {
	b.conns = append(b.conns, b.Join(group.Membership{Group: "billing"}, fmt.Sprint("m", len(b.conns)), "orders", expression))
}

func (b *billing) find() *Mismatch { return b.service.Find(b.Groups.Get("billing"), "orders") }

// parse returns the filter for "*", for tags such as "A||B", or for the value of the property env, such as "env=x".
func parse(expression string) (store.Filter, error) {
	switch env, isEnv := strings.CutPrefix(expression, "env="); {
	case expression == "*":
		return nil, nil
	case expression == "invalid":
		return nil, errors.New("invalid filter")
	case isEnv:
		return envFilter(env), nil
	}
	return tagFilter(strings.Split(expression, "||")), nil
}

type tagFilter []string

func (f tagFilter) MatchTags(code int64) bool {
	return slices.ContainsFunc(f, func(tag string) bool { return message.TagsCode([]byte(tag)) == code })
}
func (tagFilter) NeedsProperties() bool       { return false }
func (tagFilter) MatchProperties([]byte) bool { return false }

type envFilter string

func (envFilter) MatchTags(int64) bool  { return true }
func (envFilter) NeedsProperties() bool { return true }
func (f envFilter) MatchProperties(properties []byte) bool {
	env, _ := message.FindProperty(properties, "env")
	return string(env) == string(f)
}

// send stores a message for each letter, which is its tag and its property env.
func (b *billing) send(name string, queue int32, letters string, properties ...string) {
	for _, letter := range strings.Split(letters, "") {
		b.Send(name, queue, 1, append([]string{message.PropTags + "=" + letter, "env=" + letter}, properties...)...)
	}
}

// read reads a queue and describes the result. The expression "" stands for a reader whose filter the broker does not know.
func (b *billing) read(r store.ReadRequest, expression string) string {
	b.Helper()
	if expression != "" {
		r.Filter, _ = parse(expression)
	}
	r.MaxCount = 32
	own := fmt.Sprint(r.Filter, r.FilterTime)
	res, waits := b.find().Read(&r, expression == "", func() store.ReadResult {
		_, res := b.Store.Read(nil, &r)
		return res
	})
	b.Want("the filter of the request afterwards", fmt.Sprint(r.Filter, r.FilterTime), own)
	if waits {
		b.Want("the status of a read that waits", res.Status, fmt.Sprint(store.OffsetOverflowOne))
		return fmt.Sprint("waits at ", res.Next)
	}
	return fmt.Sprintf("%d messages, next %d", res.Count, res.Next)
}

func TestWhenQueuesWait(t *testing.T) {
	t.Parallel()
	differ := []string{"A", "A||B"}
	for situation, row := range map[string]struct {
		members []string
		change  func(b *billing)
		want    bool
	}{
		"no member":                   {},
		"equal filters":               {members: []string{"A", "A"}},
		"different filters":           {members: differ, want: true},
		"one member takes everything": {members: []string{"A", "*"}, want: true},
		"one filter is refused":       {members: []string{"A", "invalid"}},
		"the rule is turned off":      {members: differ, change: func(b *billing) { b.timeout = 0 }},
		"the other member has left":   {members: differ, change: func(b *billing) { b.Members.Leave(b.conns[1], "billing") }},
		"the other member is paused":  {members: differ, change: func(b *billing) { b.PutGroup("billing", protocol.AttrPausedMembers+"=m1") }},
		"each member has its offsets": {members: differ, change: func(b *billing) { b.PutGroup("billing", "deliver.to=all") }},
		"the group is deleted":        {members: differ, change: func(b *billing) { b.DeleteGroup("billing") }},
		"there is no service":         {members: differ, change: func(b *billing) { b.service = nil }},
	} {
		run(t, situation, row.members, func(b *billing) {
			if row.change != nil {
				row.change(b)
			}
			b.TakeLog()
			m := b.find()
			b.Want("a mismatch", m != nil, fmt.Sprint(row.want))
			b.Want("a queue waits before any read", m.Holds(store.QueueName{Topic: "orders"}), "false")
			b.WantLog()
		})
	}
}

func TestReadStopsAtAMessageThatAnotherMemberWants(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		members          []string
		messages, reader string
		from             int64
		want             string
		holds            bool
	}{
		"after its own messages":                  {[]string{"A", "A||B"}, "AABA", "A", 0, "2 messages, next 2", true},
		"at once":                                 {[]string{"A", "A||B"}, "AABA", "A", 2, "waits at 2", true},
		"at the first such message":               {[]string{"A", "A||B"}, "BB", "A", 0, "waits at 0", true},
		"after messages for nobody":               {[]string{"A", "A||B"}, "CCB", "A", 0, "0 messages, next 2", true},
		"nobody wants the others":                 {[]string{"A", "A||B"}, "ACAC", "A", 0, "2 messages, next 4", false},
		"an empty queue":                          {[]string{"A", "A||B"}, "", "A", 0, "0 messages, next 0", false},
		"the reader wants more":                   {[]string{"A", "A||B"}, "ABCA", "A||B", 0, "3 messages, next 4", false},
		"the reader wants all":                    {[]string{"A", "*"}, "ABC", "*", 0, "3 messages, next 3", false},
		"the other wants all":                     {[]string{"A", "*"}, "AC", "A", 0, "1 messages, next 1", true},
		"a reader that is no member":              {[]string{"A", "B"}, "CDA", "C", 0, "1 messages, next 2", true},
		"all members want it, but not the reader": {[]string{"A||B", "B"}, "CB", "C", 0, "1 messages, next 1", true},
		"filters on properties":                   {[]string{"env=A", "env=B"}, "ACBA", "env=A", 0, "1 messages, next 2", true},
		"a client that filters itself":            {[]string{"A", "A||B"}, "ACBA", "", 0, "2 messages, next 2", true},
	} {
		run(t, situation, row.members, func(b *billing) {
			b.send("orders", 0, row.messages)
			b.Want("the read", b.read(store.ReadRequest{Topic: "orders", Offset: row.from}, row.reader), row.want)
			b.Want("the queue is held", b.find().Holds(store.QueueName{Topic: "orders"}), fmt.Sprint(row.holds))
		})
	}
}

func TestReadOfOtherQueues(t *testing.T) {
	t.Parallel()
	members := []string{"A", "A||B"}
	run(t, "a light queue has its own offsets", members, func(b *billing) {
		b.send("orders", 0, "CCC")
		b.send("orders", 0, "ABA", message.PropMultiDispatch+"=%LMQ%one")
		b.Want("the read", b.read(store.ReadRequest{Topic: "%LMQ%one"}, "A"), "1 messages, next 1")
	})
	run(t, "a retry topic does not wait for the messages of another group", members, func(b *billing) {
		const retries = "%RETRY%billing"
		b.send(retries, 0, "B", message.PropFirstPopTime+"=1")
		b.send(retries, 0, "B", message.PropRetryTopic+"=orders")
		b.Want("the read", b.read(store.ReadRequest{Topic: retries}, "A"), "0 messages, next 1")
	})
	for from, want := range map[int64]string{4: "4 true", 5: "8 false"} {
		run(t, fmt.Sprint("a batch for the other member has the offsets 4 to 7, and the read begins at ", from), members, func(b *billing) {
			r := store.ReadRequest{Topic: "orders", Offset: from, Filter: tagFilter{"A"}}
			res, waits := b.find().Read(&r, false, func() store.ReadResult {
				batch := message.Record{SysFlag: message.FlagNeedUnwrap, QueueOffset: 4, Properties: message.AppendProperty(nil, message.PropTags, "B")}
				b.Want("the batch matches", r.Filter.(store.RecordFilter).MatchRecord(&batch), "false")
				return store.ReadResult{Next: 8}
			})
			b.Want("the next offset, and whether the read waits", fmt.Sprint(res.Next, waits), want)
		})
	}
	run(t, "a result that was cut before the message", members, func(b *billing) {
		b.send("orders", 0, "AAB")
		r := store.ReadRequest{Topic: "orders", MaxCount: 32, Filter: tagFilter{"A"}}
		res, waits := b.find().Read(&r, false, func() store.ReadResult {
			b.Want("the time for filters", r.FilterTime, maxFilterTime.String())
			b.Store.Read(nil, &r)
			return store.ReadResult{Count: 1, Next: 1}
		})
		b.Want("the next offset, and whether the read waits", fmt.Sprint(res.Next, waits), "1 false")
		b.Want("the waiting queues", b.find().Waits(), "[]")
	})
}

func TestWants(t *testing.T) {
	t.Parallel()
	run(t, "two tags", []string{"A", "B"}, func(b *billing) {
		for tag, want := range map[string]string{"A": "true", "B": "true", "C": "false"} {
			b.Want(tag, b.find().Wants(message.AppendProperty(nil, message.PropTags, tag)), want)
		}
	})
}

func TestWaits(t *testing.T) {
	t.Parallel()
	run(t, "two queues", []string{"A", "A||B"}, func(b *billing) {
		waits := func() (texts []string) {
			for _, w := range b.find().Waits() {
				texts = append(texts, fmt.Sprintf("%d at %d for %s", w.QueueID, w.Offset, time.Since(w.Since)))
			}
			return texts
		}
		b.send("orders", 0, "B")
		b.send("orders", 1, "AB")
		b.read(store.ReadRequest{Topic: "orders", QueueID: 1}, "A")
		b.Pass(time.Second)
		b.read(store.ReadRequest{Topic: "orders"}, "A")
		b.read(store.ReadRequest{Topic: "orders", QueueID: 1, Offset: 1}, "A")
		b.Want("after a repeated read", waits(), "[0 at 0 for 0s 1 at 1 for 1s]")
		b.read(store.ReadRequest{Topic: "orders"}, "A||B")
		b.Want("after the other member's read", waits(), "[1 at 1 for 1s]")
	})
}

func TestTimeout(t *testing.T) {
	t.Parallel()
	const warning = "so it makes dead letters from now on"
	members := []string{"A", "A||B"}
	run(t, "the master warns once, even if nobody reads", members, func(b *billing) {
		b.timeout = time.Minute
		b.Go(b.service.Run)
		b.send("orders", 0, "B")
		b.read(store.ReadRequest{Topic: "orders"}, "A")
		b.Pass(59 * time.Second)
		m := b.find()
		b.Want("the time left", m.Left, "1s")
		b.Want("the number of waiting queues", len(m.Waits()), "1")
		b.WantLog()
		b.Pass(time.Second)
		b.WantLog(warning)
		b.Want("the waiting queues", m.Waits(), "[]")
		b.Pass(time.Minute)
		b.Want("overdue", b.find().Overdue, "true")
		b.WantLog()
	})
	run(t, "a queue passes a message when it is a dead letter", members, func(b *billing) {
		b.timeout = time.Minute
		b.send("orders", 0, "ABCABA")
		b.find()
		b.Pass(time.Minute)
		b.Want("the first read", b.read(store.ReadRequest{Topic: "orders"}, "A"), "1 messages, next 1")
		b.Want("before the copies are stored", b.read(store.ReadRequest{Topic: "orders", Offset: 1}, "A"), "waits at 1")
		b.Go(b.service.Run)
		b.Pass(time.Second)
		b.Want("afterwards", b.read(store.ReadRequest{Topic: "orders", Offset: 1}, "A"), "2 messages, next 6")
		b.Want("the dead letters", b.dead.Load(), "2")
		b.WantLog(warning, "topic created")
	})
	run(t, "a slave is silent, and keeps waiting", members, func(b *billing) {
		b.Go(b.service.Run)
		b.send("orders", 0, "B")
		b.slave = true
		b.timeout = time.Minute
		b.find()
		b.Pass(time.Minute)
		for range 2 {
			b.Want("the read", b.read(store.ReadRequest{Topic: "orders"}, "A"), "waits at 0")
			b.Pass(time.Second)
		}
		b.WantLog()
	})
	run(t, "each deployment gets the whole time", members, func(b *billing) {
		b.Go(b.service.Run)
		for range 2 {
			b.Want("the time left", b.find().Left, "1h0m0s")
			b.Members.Leave(b.conns[len(b.conns)-1], "billing")
			b.Pass(time.Minute)
			b.join("B")
		}
		b.Want("the time left", b.find().Left, "1h0m0s")
	})
}
