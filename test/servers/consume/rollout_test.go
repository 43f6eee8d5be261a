// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package consume_test

import (
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// rollOut runs a test in which queues wait for members with other filters, for up to 90 s.
func rollOut(t *testing.T, test func(r *release), attributes ...string) {
	run(t, func(r *release) {
		r.ask(protocol.UpdateBrokerConfig, nil, []byte("filterRolloutTimeout=90000")...)
		test(r)
	}, attributes...)
}

// sendsTagged sends a message for each word. Its first letter is the tag, and a second letter is the property kind.
func (r *release) sendsTagged(bodies string) {
	r.Helper()
	for body := range strings.FieldsSeq(bodies) {
		r.send(orders, body, "TAGS="+body[:1], "kind="+body[1:2], "UNIQ_KEY="+body)
	}
}

// fault returns the fault of a kind that a group has, or the zero value.
func (r *release) fault(group, kind string) protocol.GroupFault {
	r.Helper()
	for _, f := range r.check(group).Faults {
		if f.Kind == kind {
			return f
		}
	}
	return protocol.GroupFault{}
}

func TestQueueWaitsAtTheMessageOfAnotherMember(t *testing.T) {
	for name, filters := range map[string][2]string{
		"tags":           {"p", "p || r"},
		"SQL92":          {"TAGS = 'p'", "TAGS IN ('p', 'r')"},
		"tags and SQL92": {"p", "TAGS <> 'x'"},
	} {
		t.Run(name+", pull", func(t *testing.T) {
			rollOut(t, func(r *release) {
				old := r.member(base, "old").subscribe(filters[0])
				wider := r.member(base, "wider").subscribe(filters[1])
				r.sendsTagged("p1 x1 r1 p2 x2")
				r.is(old.pullAt(0, 0), "p1 >2")
				r.is(old.pullAt(1, 0), ">2")
				r.is(old.pullAt(2, 0), ">2")
				r.is(old.pullAt(2, 2*time.Second), ">2")
				r.is(wider.pullAt(2, 0), "r1 p2 >5")
			})
		})
		t.Run(name+", pop", func(t *testing.T) {
			rollOut(t, func(r *release) {
				old := r.member(base, "old").subscribe(filters[0])
				wider := r.member(base, "wider").subscribe(filters[1])
				r.sendsTagged("p1 x1 r1 p2 x2")
				r.is(old.pop(0), "p1")
				r.is(old.pop(2*time.Second), "")
				r.is(wider.pop(0), "r1 p2")
			})
		})
	}
}

func TestWithoutTheSettingAQueueDoesNotWait(t *testing.T) {
	run(t, func(r *release) {
		r.ask(protocol.UpdateBrokerConfig, nil, []byte("filterRolloutTimeout=0")...)
		old := r.member(base, "old").subscribe("p")
		r.member(base, "wider").subscribe("*")
		r.sendsTagged("r1 p1")
		r.is(old.pullAt(0, 0), "p1 >2")
	})
}

func TestQueueWaitsOnlyForMembersThatCanGetTheMessage(t *testing.T) {
	for name, change := range map[string]func(other *member){
		"it has left": (*member).leave,
		"it is paused": func(other *member) {
			_, err := groupadmin.PauseMember(other.Context(), other.admin, everywhere, base, other.id)
			other.must(err)
		},
		"it has the same filter now": func(other *member) {
			other.version++
			other.subscribe("p")
		},
		"its filter is invalid": func(other *member) {
			other.version++
			other.subscribe("TAGS != 'p'")
		},
		"it reads another topic": func(other *member) {
			other.topic = refunds
			other.subscribe("*")
		},
		"it keeps its own offsets": func(other *member) {
			other.data.MessageModel = protocol.Broadcasting
			other.subscribe("*")
		},
	} {
		t.Run(name, func(t *testing.T) {
			rollOut(t, func(r *release) {
				narrow := r.member(base, "narrow").subscribe("p")
				other := r.member(base, "other").subscribe("*")
				r.sendsTagged("r1 p1")
				held := make(chan string)
				go func() { held <- narrow.pullAt(0, 2500*time.Millisecond) }()
				time.Sleep(500 * time.Millisecond)
				r.is(narrow.pullAt(0, 0), ">0")
				change(other)
				r.is(<-held, "p1 >2")
			})
		})
	}
}

func TestWaitIsExplainedAndEnds(t *testing.T) {
	rollOut(t, func(r *release) {
		old := r.member(base, "old").subscribe("p")
		wider := r.member(base, "wider").subscribe("p || r")
		r.sendsTagged("p1 r1 p2")
		r.is(old.pullAt(0, 0), "p1 >1")
		r.ask(protocol.UpdateConsumerOffset, fields{"consumerGroup": base, "topic": orders, "queueId": 0, "commitOffset": 1})
		time.Sleep(time.Minute)
		r.is(old.pullAt(1, 0), ">1")
		f := r.fault(base, protocol.FaultBlockedByFilters)
		if !strings.Contains(f.Text, "queue 0 of topic orders waits at offset 1") || f.Waiting != 2 || len(f.Queues) != 1 {
			r.Errorf("the fault is %+v", f)
		}
		r.is(r.fault(base, protocol.FaultStuckMember).Text, "")

		old.subscribe("p")
		wider.subscribe("p || r")
		time.Sleep(40 * time.Second)
		r.is(old.pullAt(1, 5*time.Second), "p2 >3")
		r.gets(protocol.GroupTools, protocol.DeadLetterTopic(base), "r1")
		r.is(r.fault(base, protocol.FaultBlockedByFilters).Text, "")
		if f := r.fault(base, protocol.FaultUnequalSubscriptions); !strings.Contains(f.Text, "becomes a dead letter") {
			r.Errorf("after the timeout, the fault is %+v", f)
		}

		wider.leave()
		time.Sleep(10 * time.Second)
		wider.subscribe("p || r")
		r.is(old.pullAt(1, 0), ">1") // The next deployment has its own time.
	})
}

func TestPopPassesDeadLettersAfterTheTimeout(t *testing.T) {
	rollOut(t, func(r *release) {
		old := r.member(base, "old").subscribe("p")
		wider := r.member(base, "wider").subscribe("p || r")
		r.sendsTagged("r1 p1 r2 x1 p2")
		for range 2 {
			r.is(old.pop(0), "")
			time.Sleep(50 * time.Second)
			old.subscribe("p")
			wider.subscribe("p || r")
		}
		r.is(old.pop(5*time.Second), "p1 p2")
		r.gets(protocol.GroupTools, protocol.DeadLetterTopic(base), "r1 r2")
	})
}

func TestClientWithAnUnknownFilterGetsNoDisputedMessage(t *testing.T) {
	rollOut(t, func(r *release) {
		old := r.member(base, "old").subscribe("p")
		wider := r.member(base, "wider").subscribe("p || r")
		r.sendsTagged("p1 x1 r1 p2")
		old.version++ // The broker then sends all tags, and the client drops those that it does not want.
		wider.version++
		r.is(old.pullAt(0, 0), "p1 x1 >2")
		r.is(wider.pullAt(2, time.Minute), ">2")
		r.is(wider.subscribe("p || r").pullAt(2, 0), "r1 p2 >4")
	})
}

func TestWaitingPopDoesNotHoldUpThatOfAnotherMember(t *testing.T) {
	rollOut(t, func(r *release) {
		old := r.member(base, "old").subscribe("p")
		other := r.member(base, "other").subscribe("r")
		first, second := make(chan string), make(chan string)
		go func() { first <- old.pop(2500 * time.Millisecond) }()
		time.Sleep(100 * time.Millisecond)
		go func() { second <- other.pop(time.Second) }()
		time.Sleep(100 * time.Millisecond)
		r.sendsTagged("r1 p1")
		r.is(<-second+" "+<-first, "r1 p1")
	})
}

func TestRetryWaitsForAMemberThatWantsIt(t *testing.T) {
	rollOut(t, func(r *release) {
		old := r.member(base, "old").subscribe("p")
		wider := r.member(base, "wider").subscribe("p || r")
		r.sendsTagged("r1")
		r.is(wider.pop(0), "r1")
		time.Sleep(65 * time.Second)
		r.is(old.pop(0), "")
		r.is(wider.pop(0), "r1")
	})
}

func TestOrderedPopsWaitForAnotherMember(t *testing.T) {
	for _, by := range []string{protocol.OrderByQueue, protocol.OrderByKey} {
		t.Run(by, func(t *testing.T) {
			rollOut(t, func(r *release) {
				r.orderly = true
				r.define(base, protocol.AttrOrderBy+"="+by)
				old := r.member(base, "old").subscribe("p")
				wider := r.member(base, "wider").subscribe("p || r")
				r.sendsTagged("r1 p1")
				r.is(old.pop(0, fields{"order": true}), "")
				r.is(wider.pop(0, fields{"order": true}), "r1 p1")
			})
		})
	}
}

func TestLaneAndBaseWaitOnlyAtTheirOwnMessages(t *testing.T) {
	for group, want := range map[string][2]string{base: {"pa >3", "ra >5"}, lane: {">0", "rc pc >5"}} {
		t.Run(group, func(t *testing.T) {
			rollOut(t, func(r *release) {
				r.startLane()
				old := r.member(group, "old").subscribe("p")
				wider := r.member(group, "wider").subscribe("p || r")
				r.sendsTagged("rc pa pc ra xa")
				got := old.pullAt(0, 0)
				r.is(got, want[0])
				r.is(wider.pullAt(int64(got[len(got)-1]-'0'), 0), want[1])
			})
		})
	}
}

func TestQueueWaitsInsideABatch(t *testing.T) {
	rollOut(t, func(r *release) {
		old := r.member(base, "old").subscribe("p")
		wider := r.member(base, "wider").subscribe("p || r")
		var batch []byte
		for body := range strings.FieldsSeq("p1 r1 p2") {
			properties := message.AppendProperty(nil, message.PropTags, body[:1])
			batch = message.AppendBatchItem(batch, message.BatchItem{Body: []byte(body), Properties: properties})
		}
		r.ask(protocol.SendBatchMessage, fields{
			"a": "shop", "b": orders, "c": protocol.TopicDefault, "d": 1, "e": 0, "f": 0, "g": 0, "h": 0, "m": true,
			"i": string(message.AppendProperty(nil, message.PropUniqueKey, "batch")),
		}, batch...)
		r.is(old.pullAt(0, 0), "p1 >1")
		r.is(old.pullAt(1, 0), ">1")
		r.is(wider.pullAt(1, 0), "r1 p2 >3")
	}, "queue.type=BatchCQ")
}
