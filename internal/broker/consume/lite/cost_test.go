// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"cmp"
	"fmt"
	"iter"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// counted is a store with the progress of one group. It counts the queues that a Service looks at.
type counted struct {
	Store
	s      *Service
	queues map[string]*countedQueue
	looks  int
}

type countedQueue struct {
	Progress
	times []int64
}

func queueOf(n int) string { return protocol.LiteQueue("P", strconv.Itoa(n)) }

func newCounted(topics int) *counted {
	c := &counted{queues: map[string]*countedQueue{}}
	c.s = New(Deps{
		Store:     c,
		Leads:     func() bool { return true },
		Remove:    c.remove,
		Progress:  func(_, queue string) Progress { return c.look(queue).Progress },
		Positions: c.positions,
	})
	for n := range topics {
		c.send(queueOf(n), int64(1000+n))
	}
	return c
}

func (c *counted) positions(string) iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for name, q := range c.queues {
			if !yield(name, q.Next) {
				return
			}
		}
	}
}

func (c *counted) look(queue string) *countedQueue {
	c.looks++
	return cmp.Or(c.queues[queue], new(countedQueue))
}

func (c *counted) Queues() (all []store.QueueName) {
	for name := range c.queues {
		all = append(all, store.QueueName{Topic: name})
	}
	c.looks += len(all)
	return all
}

func (c *counted) QueueRange(queue string, _ int32) (int64, int64) { return 0, c.look(queue).End }
func (c *counted) NextOffset(queue string, _ int32) int64          { return c.look(queue).End }
func (c *counted) FenceLMQs(string, ...string)                     {}
func (c *counted) TimeOf(queue string, _ int32, at int64) int64    { return c.look(queue).times[at] }

func (c *counted) send(queue string, ms int64) {
	q := c.look(queue)
	c.queues[queue], q.times, q.End = q, append(q.times, ms), q.End+1
	c.s.Arrived(store.Arrival{Topic: queue, Next: q.End, StoreTimestamp: ms})
}

func (c *counted) remove(queues ...string) error {
	for _, queue := range queues {
		delete(c.queues, queue)
	}
	c.s.QueuesRemoved(queues)
	return nil
}

func (c *counted) lag() Lag { return c.s.Lag("G", "P", time.Now().Add(time.Hour)) }

func TestLagEqualsAScan(t *testing.T) {
	t.Parallel()
	c, random := newCounted(100), rand.New(rand.NewPCG(1, 2))
	reader := &client{Group: "G", parent: "P", names: map[string]struct{}{}, inbox: new(inbox)}
	for step := range 3000 {
		queue := queueOf(random.IntN(200))
		switch q := c.look(queue); random.IntN(9) {
		case 0, 1:
			c.send(queue, int64(2000+step))
		case 2:
			q.Delivered, q.InFlight = q.End, q.Unread()
			c.s.Progressed(queue, "G")
		case 3:
			q.InFlight = min(q.InFlight, 1) // acks out of order
		case 4:
			q.Next, q.InFlight = q.Delivered, 0
			c.s.Progressed(queue, "G")
		case 5:
			_ = c.remove(queue)
		case 6:
			c.s.change(func() { c.s.subscribeLocked(reader, queue) })
		case 7:
			c.s.change(func() { c.s.unsubscribeLocked(reader, queue) })
		default:
			var want Lag
			behind := 0
			for name, q := range c.queues {
				if want.add(new(c.s.lagIn("G", name, true))); q.Next < q.End {
					behind++
				}
			}
			if got := c.s.Lag("G", "P", time.Time{}); got.Progress != want.Progress {
				t.Fatalf("step %d without store times: %+v, want %+v", step, got, want)
			}
			if n, got := len(c.s.Behind("G", "P")), c.lag(); got != want || n != behind || len(c.s.Queues("P")) != len(c.queues) {
				t.Fatalf("step %d: %+v in %d queues, want %+v in %d", step, got, n, want, behind)
			}
		}
	}
}

func TestOnlySubscribedLiteTopicsHaveAnAge(t *testing.T) {
	t.Parallel()
	c := newCounted(200)
	reader := &client{Group: "G", parent: "P", names: map[string]struct{}{}, inbox: new(inbox)}
	stranger := &client{Group: "other", parent: "P", names: map[string]struct{}{}, inbox: new(inbox)}
	for _, step := range []struct {
		situation string
		change    func()
		oldest    int64
	}{
		{"only another group subscribes", func() { c.s.subscribeLocked(stranger, queueOf(3)) }, 0},
		{"a subscription begins", func() { c.s.subscribeLocked(reader, queueOf(150)) }, 1150},
		{"an older lite topic joins it", func() { c.s.subscribeLocked(reader, queueOf(7)) }, 1007},
		{"a wildcard begins", func() { c.s.subscribeLocked(reader, "P") }, 1000},
		{"the wildcard ends", func() { c.s.unsubscribeLocked(reader, "P") }, 1007},
		{"a subscription ends", func() { c.s.unsubscribeLocked(reader, queueOf(7)) }, 1150},
		{"the client leaves", func() { c.s.removeLocked(reader) }, 0},
	} {
		c.s.change(step.change)
		if got := c.lag(); got.OldestUnread != step.oldest || got.OldestReady != step.oldest || got.Unread() != 200 {
			t.Errorf("%s: %+v, want 200 messages and the time %d", step.situation, got, step.oldest)
		}
	}
}

func TestSmallChangeLooksAtFewQueues(t *testing.T) {
	t.Parallel()
	for _, topics := range []int{1000, 10_000} {
		c := newCounted(topics)
		c.lag()
		_ = c.s.expire(t.Context(), "P", 1000)
		c.send(queueOf(500), 50_000)
		if c.looks = 0; c.lag().Unread() != int64(topics+1) || c.looks > 2*blockSlots {
			t.Errorf("%d lite topics: lag %+v after %d looks", topics, c.lag(), c.looks)
		}
		c.send(queueOf(1), 50_000)
		if c.looks = 0; c.s.Lag("G", "P", time.Time{}).Unread() != int64(topics+2) || c.looks > 1 {
			t.Errorf("%d lite topics: a lag without store times is wrong, or takes %d looks", topics, c.looks)
		}
		c.looks = 0
		if err := c.s.expire(t.Context(), "P", 1002); err != nil || c.looks > 5 || len(c.queues) != topics-1 || c.queues[queueOf(0)] != nil {
			t.Errorf("%d lite topics: %d are left after %d looks, error %v", topics, len(c.queues), c.looks, err)
		}
	}
}

func wildcardClients(s *Service, n int) (clients []*client) {
	for i := range n {
		c, _ := s.clientLocked(protocol.LiteSubscriber{ClientID: strconv.Itoa(i), Group: "G"}, "P")
		s.subscribeLocked(c, "P")
		clients = append(clients, c)
	}
	return clients
}

func TestMessageWakesOneClientOfAWildcardGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := New(Deps{})
		clients := wildcardClients(s, 100)
		var woken atomic.Int32
		for _, c := range clients {
			go func() {
				s.await(t.Context(), c, nil)
				woken.Add(1)
			}()
		}
		check := func(when string, want int32) {
			time.Sleep(2 * handOver)
			if synctest.Wait(); woken.Load() != want {
				t.Errorf("%s: %d clients are woken, want %d", when, woken.Load(), want)
			}
		}
		check("without a message", 0)
		s.Available("", queueOf(1))
		s.change(func() { clients[0].nextReady() })
		check("the message is taken", 1)
		s.Available("", queueOf(2))
		check("the woken client takes nothing", 100)
		for _, c := range clients {
			s.change(func() { s.removeLocked(c) })
		}
		if len(s.wildcards)+len(s.subscribers) > 0 {
			t.Error("the inbox outlives its clients")
		}
	})
}

func BenchmarkWildcardDelivery(b *testing.B) {
	for _, n := range []int{10, 100} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			s, queue := New(Deps{}), queueOf(1)
			for clients := wildcardClients(s, n); b.Loop(); clients[0].nextReady() {
				s.Available("", queue)
			}
		})
	}
}
