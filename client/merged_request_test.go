// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestRequestsGrowToTheOfferedSize(t *testing.T) {
	t.Parallel()
	for offer, limit := range map[string]int{
		"61440": multisend.BaseBytes, "100000": 100000, "99999999": multisend.MaxBytes,
	} {
		virtual.Run(t, offer, func(t *testing.T) {
			s := newScripted(t, "a")
			p := mergingProducer(t, s)
			s.all(protocol.SendMessageV2, func(x *remoting.Exchange) { answerWithOffer(x, offer) })
			sendBurst(t, p, hello())
			sendBurst(t, p, slices.Repeat([]*Message{{Topic: "T", Body: make([]byte, 1000)}}, 300)...)
			largest := 0
			for _, x := range s.brokers["a"].requests(protocol.SendMessages) {
				largest = max(largest, len(x.Request.Body)-1)
			}
			if largest > limit || largest < limit-1200 {
				t.Errorf("the largest request has %d bytes, want nearly %d", largest, limit)
			}
		})
	}
}

func TestMessageLeavesItsRequestUnchanged(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		p := mergingProducer(t, s)
		s.all(protocol.SendMessages, code(multisend.Declined))
		sendBurst(t, p,
			&Message{Topic: "T", Body: bytes.Repeat([]byte("compressed"), 1000), Flag: 1},
			&Message{Topic: "T", Body: []byte("b"), Flag: 2, ShardingKey: "1", Tag: "tag"},
			&Message{Topic: "T", Body: []byte("c"), ShardingKey: "2", Keys: []string{"key"}},
			hello())
		var got []multisend.Message
		for _, x := range s.brokers["a"].requests(protocol.SendMessageV2) {
			var h protocol.SendRequest
			if err := h.DecodeV2(x.Request.Fields); err != nil {
				t.Fatal(err)
			}
			got = append(got, multisend.Message{
				QueueID: h.QueueID, SysFlag: h.SysFlag, Flag: h.Flag, BornTimestamp: h.BornTimestamp,
				Properties: h.Properties, Body: x.Request.Body,
			})
		}
		if want := partsOf(s.brokers["a"].requests(protocol.SendMessages)[0]); !reflect.DeepEqual(got, want) {
			t.Errorf("sent alone: %v\nmerged: %v", got, want)
		}
	})
}

func TestBurstDoesNotOvertakeAnUnmergedMessage(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		messages := numberedMessages(5)
		messages[2].ShardingKey = "key"
		messages[2].NoWait = true
		sendBurst(t, mergingProducer(t, s), messages...)
		if sent := s.brokers["a"].sentBodies(); sent != "[[0 1] [2] [3 4]]" {
			t.Errorf("requests: %s", sent)
		}
	})
}

// Only the first message of a burst looks up the route and the time limit. The others are still checked and encoded one
// by one.
func TestMessagesOfABurstKeepTheirOwnContent(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		messages := numberedMessages(5)
		messages[1].Keys = []string{"order-1"}
		messages[2].Properties = map[string]string{"long": strings.Repeat("v", 2*usualPropertyBytes)}
		messages[3].Tag = "bad||tag"
		messages[4].Body = bytes.Repeat([]byte("compressed"), 1000)
		messages[4].Flag = 7
		outcomes := sendBurst(t, mergingProducer(t, s), messages...)
		if outcomes[3].err == nil {
			t.Error("the message with the bad tag is accepted")
		}
		parts := partsOf(s.brokers["a"].requests(protocol.SendMessages)[0])
		if len(parts) != 4 {
			t.Fatalf("the request has %d messages, want 4", len(parts))
		}
		for at, i := range []int{0, 1, 2, 4} {
			got, want := parts[at], messages[i]
			body, err := message.Decompress(got.Body, got.SysFlag, len(want.Body))
			if err != nil || !bytes.Equal(body, want.Body) || got.Flag != want.Flag || got.QueueID != parts[0].QueueID ||
				!bytes.Equal(got.Properties, appendProperties(nil, want, outcomes[i].ID)) {
				t.Errorf("message %d is sent as %+v: %v", i, got, err)
			}
		}
	})
}

// An unanswered merged request leaves time for the retries of its messages.
func TestMessagesOfABurstLeaveTimeForRetries(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a", "b")
		p := mergingProducer(t, s, SendTimeout(10*time.Second), TryTimeout(time.Second))
		s.all(protocol.SendMessages, silence)
		var wait sync.WaitGroup
		Burst(t, p, func() {
			began := time.Now()
			expect := func(took time.Duration, want error) func(SendResult, error) {
				return func(_ SendResult, err error) {
					if !errors.Is(err, want) || time.Since(began).Truncate(time.Second) != took {
						t.Errorf("%v after %s, want %v after %s", err, time.Since(began), want, took)
					}
				}
			}
			for range 2 {
				p.SendAsync(t.Context(), hello(), expect(time.Second, nil))
			}
			for range 2 {
				wait.Go(func() { expect(time.Second, nil)(p.Send(t.Context(), hello())) })
			}
			synctest.Wait()
		})
		wait.Wait()
		flush(t, p)
	})
}

func TestContextEndsOnlyItsMergedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		p := mergingProducer(t, s)
		s.all(protocol.SendMessages, after(2*time.Second, resultsByBody(nil)))
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		ended, end := context.WithCancel(t.Context())
		end()
		contexts := []context.Context{t.Context(), short, short, context.Background(), ended, short, t.Context()}
		Burst(t, p, func() {
			for i, m := range numberedMessages(len(contexts)) {
				p.SendAsync(contexts[i], m, func(_ SendResult, err error) {
					if !errors.Is(err, contexts[i].Err()) {
						t.Errorf("message %d: %v", i, err)
					}
				})
			}
		})
		flush(t, p)
		if sent := s.brokers["a"].sentBodies(); sent != "[[0 1 2 3 5 6]]" {
			t.Errorf("requests: %s", sent)
		}
	})
}

func TestRoundRobinSkipsTheTurnsThatABurstHasUsed(t *testing.T) {
	t.Parallel()
	r := newRoundRobin()
	r.counts["T"] = 0
	r.useAhead("T", 3, r.unusedTurn("T", 3), 2)
	var queues []uint32
	for range 9 {
		queues = append(queues, r.unusedTurn("T", 3)%3)
	}
	if got := fmt.Sprint(queues); got != "[1 2 1 2 1 2 0 1 2]" {
		t.Errorf("queues: %s", got)
	}
	r.useAhead("T", 3, 0, 100)
	if turn := r.unusedTurn("T", 4); turn != 12 {
		t.Errorf("turn %d after the number of queues has changed, want 12", turn)
	}
}

func TestCallbackQueueThatIsNeverEmptyStaysSmall(t *testing.T) {
	t.Parallel()
	q := &callbackQueue{starting: true} // The test takes the calls itself.
	q.add(finishedCall{})
	for i := range int64(1000) {
		q.add(finishedCall{result: SendResult{Offset: i + 1}})
		if got := q.calls[q.next].result.Offset; got != i || len(q.calls) > 4 {
			t.Fatalf("call %d is next, want %d; the queue has the length %d", got, i, len(q.calls))
		}
		q.next++
	}
}

func TestCallbackQueueKeepsFewGoroutinesUntilItIsClosed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // The test fails if a goroutine is left at its end.
		var running atomic.Int64
		q := newCallbackQueue(func(finishedCall) {
			running.Add(1)
			time.Sleep(time.Second)
			running.Add(-1)
		})
		for round, sleeping := range []int{maxSleeping, maxSleeping, 0} {
			if sleeping == 0 {
				q.close()
			}
			q.add(make([]finishedCall, 10)...)
			synctest.Wait()
			if n := running.Load(); n != 10 {
				t.Errorf("round %d: %d of 10 callbacks run", round, n)
			}
			time.Sleep(time.Minute)
			q.mu.Lock()
			if q.sleeping != sleeping {
				t.Errorf("round %d: %d goroutines sleep, want %d", round, q.sleeping, sleeping)
			}
			q.mu.Unlock()
		}
	})
}
