// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package consume_test

import (
	"context"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// busy runs a test at a broker without young queues, whose topic orders has the unread messages a and b.
func busy(t *testing.T, test func(r *release)) {
	run(t, func(r *release) {
		r.ask(protocol.UpdateBrokerConfig, nil, []byte("accessMessageInMemoryMaxRatio=0\nholdUnreadMessages=true")...)
		r.ask(protocol.UpdateAndCreateTopic, fields{"topic": orders, "readQueueNums": 2, "writeQueueNums": 2, "perm": 6})
		r.sends(orders, "a b")
		time.Sleep(time.Second)
		test(r)
	})
}

// starts returns the offset that a Java client gets in its queue, or "" if the client would go to the end.
func (m *member) starts() string {
	f := fields{"consumerGroup": m.data.GroupName, "topic": m.topic, "queueId": m.queue}
	return m.call(protocol.QueryConsumerOffset, f).Fields.Text("offset")
}

func (m *member) commits(offset int64) {
	m.ask(protocol.UpdateConsumerOffset, fields{"consumerGroup": m.data.GroupName, "topic": m.topic, "queueId": m.queue, "commitOffset": offset})
}

func TestFirstGroupKeepsAllQueuesFromALaterOne(t *testing.T) {
	for _, kind := range []protocol.ConsumeType{protocol.ConsumePassively, protocol.ConsumeActively} {
		t.Run(string(kind), func(t *testing.T) {
			busy(t, func(r *release) {
				first := r.member(base, "1")
				first.data.ConsumeType = kind
				first.queue = 1
				r.is(first.subscribe("*").starts(), "") // This queue is empty.
				first.commits(0)
				later := r.member("later", "2").subscribe("*")
				r.is(later.starts(), "")
				later.commits(2)
				r.restart()
				first.queue = 0
				r.is(first.starts(), "0")
			})
		})
	}
}

func TestGroupsThatStartTogetherAreBothFirst(t *testing.T) {
	busy(t, func(r *release) {
		fromEnd := fields{"initMode": protocol.PopFromMax}
		one, other := r.member(base, "1").subscribe("*"), r.member("other", "2").subscribe("*")
		for _, m := range []*member{one, other} { // Each gets an offset in the empty queue first.
			r.is(m.pop(0, fromEnd, fields{"queueId": 1}), "")
		}
		r.is(one.pop(0, fromEnd), "a b")
		r.is(other.starts(), "0")
		r.is(r.member("later", "3").subscribe("*").pop(0, fromEnd), "b")
	})
}

func TestTopicThatHadAGroupHasNoFirstGroup(t *testing.T) {
	for name, remove := range map[string]func(*release){
		"group deleted": func(r *release) { r.must(r.delete(base)) },
		"offsets deleted": func(r *release) {
			r.ask(protocol.DeleteOffsets, fields{"group": base, "topic": orders})
		},
	} {
		t.Run(name, func(t *testing.T) {
			busy(t, func(r *release) {
				r.gets(base, orders, "a b")
				remove(r)
				r.restart()
				r.ask(protocol.UpdateBrokerConfig, nil, []byte("accessMessageInMemoryMaxRatio=0\nholdUnreadMessages=true")...)
				again := r.member(base, "1").subscribe("*")
				r.is(again.starts(), "")
				again.leave()

				r.ask(protocol.DeleteTopicInBroker, fields{"topic": orders})
				r.ask(protocol.UpdateAndCreateTopic, fields{"topic": orders, "readQueueNums": 1, "writeQueueNums": 1, "perm": 6})
				r.sends(orders, "c")
				time.Sleep(time.Second)
				r.is(r.member("next", "2").starts(), "0")
			})
		})
	}
}

func TestFirstGroupObeysChoices(t *testing.T) {
	busy(t, func(r *release) {
		timed := r.member("timed", "1")
		timed.data.ConsumeFromWhere = protocol.ConsumeFromTimestamp
		r.is(timed.subscribe("*").starts(), "")
		timed.leave()
		r.is(r.member(protocol.GroupTools, "2").starts(), "")
		r.ask(protocol.UpdateBrokerConfig, nil, []byte("holdUnreadMessages=false")...)
		r.is(r.member(base, "3").starts(), "")
		r.ask(protocol.UpdateBrokerConfig, nil, []byte("holdUnreadMessages=true")...)

		plan, err := groupadmin.PlanReset(r.Context(), r.admin, everywhere, base, orders, nil, groupadmin.Position{Offset: new(int64(0))})
		r.must(err)
		_, err = groupadmin.SetOffsets(r.Context(), r.admin, plan)
		r.must(err)
		r.is(r.member("later", "4").subscribe("*").starts(), "")
	})
}

func TestFirstGroupOfGoClients(t *testing.T) {
	for name, row := range map[string]struct {
		options        []client.PullOption
		pushed, popped int
	}{
		"default": {nil, 2, 2},
		"latest":  {[]client.PullOption{client.StartAt(client.Latest())}, 0, 1},
	} {
		connect := func(r *release) client.Option {
			return client.Options(client.NameServers(r.nameServer), client.Dialer(testport.Dialer(r.T)))
		}
		t.Run(name+" Consumer", func(t *testing.T) {
			busy(t, func(r *release) {
				got := make(chan struct{}, 10)
				options := []client.ConsumerOption{connect(r), client.Subscribe(orders, client.Filter{}, func(context.Context, *client.Received) error {
					got <- struct{}{}
					return nil
				})}
				for _, o := range row.options {
					options = append(options, o)
				}
				c, err := client.NewConsumer(base, options...)
				r.must(err)
				r.must(c.Start(r.Context()))
				time.Sleep(time.Minute)
				r.must(c.Close())
				if len(got) != row.pushed {
					r.Errorf("%d messages, want %d", len(got), row.pushed)
				}
			})
		})
		t.Run(name+" SimpleConsumer", func(t *testing.T) {
			busy(t, func(r *release) {
				options := []client.SimpleConsumerOption{connect(r)}
				for _, o := range row.options {
					options = append(options, o)
				}
				c, err := client.NewSimpleConsumer(base, orders, options...)
				r.must(err)
				got, err := c.Receive(r.Context(), 10, time.Minute)
				r.must(err)
				r.must(c.Close())
				if len(got) != row.popped {
					r.Errorf("%d messages, want %d", len(got), row.popped)
				}
			})
		})
	}
}
