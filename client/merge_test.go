// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Burst keeps the merger of p from writing while send runs, so that all messages of send wait together. It is exported
// for the tests in package client_test.
func Burst(t *testing.T, p *Producer, send func()) {
	testrun.Eventually(t, "the merger is idle", func() bool {
		p.merger.mu.Lock()
		defer p.merger.mu.Unlock()
		idle := !p.merger.running
		p.merger.running = true
		return idle
	})
	send()
	go p.merger.run()
}

// storedWithOffer answers a single send like a broker that accepts merged requests.
func storedWithOffer(x *remoting.Exchange) { answerWithOffer(x, "61440") }

func answerWithOffer(x *remoting.Exchange, offer string) {
	var h protocol.SendRequest
	_ = h.DecodeV2(x.Request.Fields)
	resp := &remoting.Command{Header: &protocol.SendResponse{MessageID: []byte("single"), QueueID: h.QueueID}}
	resp.Fields.Add(multisend.FieldOffer, offer)
	x.ReplyTo().Send(resp)
}

func partsOf(x *remoting.Exchange) []multisend.Message {
	messages, _ := multisend.DecodeMessages(nil, x.Request.Body)
	return messages
}

// resultsByBody answers a merged request. Each message gets the code that codes has for its body, by default SUCCESS.
func resultsByBody(codes map[string]int32) func(*remoting.Exchange) {
	return func(x *remoting.Exchange) {
		var r multisend.Response
		for i, m := range partsOf(x) {
			code := codes[string(m.Body)]
			r.Add(&multisend.Result{Code: code, Header: protocol.SendResponse{
				MessageID:   []byte("merged"),
				QueueID:     m.QueueID,
				QueueOffset: int64(i),
				Refused:     code != protocol.Success && !notDurable(code),
			}})
		}
		x.ReplyTo().Send(&remoting.Command{Header: &r.Header, Body: r.Body})
	}
}

// mergingProducer returns a producer in virtual time that has an offer from each broker.
func mergingProducer(t *testing.T, s *scripted, options ...ProducerOption) *Producer {
	s.all(protocol.SendMessageV2, storedWithOffer)
	s.all(protocol.SendMessages, resultsByBody(nil))
	p := connectedProducer(t, s, options...)
	for name, b := range s.brokers {
		if _, err := p.SendTo(t.Context(), Queue{Broker: name}, hello()); err != nil {
			t.Fatal(err)
		}
		b.mu.Lock()
		b.seen = nil
		b.mu.Unlock()
	}
	return p
}

// sendOutcome is what the done function of SendAsync has received, and how long after the burst.
type sendOutcome struct {
	SendResult
	err  error
	took time.Duration
}

// sendBurst sends messages that wait together, and returns their outcomes.
func sendBurst(t *testing.T, p *Producer, messages ...*Message) []sendOutcome {
	outcomes := make([]sendOutcome, len(messages))
	var began time.Time
	Burst(t, p, func() {
		began = time.Now()
		for i, m := range messages {
			p.SendAsync(t.Context(), m, func(r SendResult, err error) { outcomes[i] = sendOutcome{r, err, time.Since(began)} })
		}
	})
	flush(t, p)
	return outcomes
}

// numberedMessages returns n messages with the bodies "0", "1", and so on.
func numberedMessages(n int) (messages []*Message) {
	for i := range n {
		messages = append(messages, &Message{Topic: "T", Body: fmt.Append(nil, i)})
	}
	return messages
}

// sentBodies returns the beginnings of the bodies that a broker has received, with one list for each request.
func (s *scriptedServer) sentBodies() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var requests [][]string
	for _, x := range s.seen {
		var bodies []string
		for _, m := range partsOf(x) {
			bodies = append(bodies, fmt.Sprintf("%.1s", m.Body))
		}
		if x.Request.Code == protocol.SendMessageV2 {
			bodies = []string{fmt.Sprintf("%.1s", x.Request.Body)}
		}
		if bodies != nil {
			requests = append(requests, bodies)
		}
	}
	return fmt.Sprint(requests)
}

func TestMergedMessagesEndAlone(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		p := mergingProducer(t, s)
		s.all(protocol.SendMessages, resultsByBody(map[string]int32{
			"1": protocol.MessageIllegal, "2": protocol.FlushDiskTimeout, "3": protocol.SystemBusy, "4": multisend.Declined,
		}))
		got := sendBurst(t, p, numberedMessages(6)...)
		// The declined message is sent again at once, and the message of the busy broker after a pause.
		if sent := s.brokers["a"].sentBodies(); sent != "[[0 1 2 3 4 5] [4] [3]]" {
			t.Fatalf("requests: %s", sent)
		}
		parts := partsOf(s.brokers["a"].requests(protocol.SendMessages)[0])
		for i, want := range []struct {
			err      error
			offsetID string
			offset   int64
		}{
			{nil, "merged", 0}, {CodeMessageIllegal, "", 0}, {ErrNotDurable, "merged", 2},
			{nil, "single", 0}, {nil, "single", 0}, {nil, "merged", 5},
		} {
			id, _ := message.FindProperty(parts[i].Properties, message.PropUniqueKey)
			o := got[i]
			if !errors.Is(o.err, want.err) || o.OffsetID != want.offsetID || o.Offset != want.offset ||
				(o.Stored() && o.ID != string(id)) {
				t.Errorf("message %d with the id %s: %+v, want %+v", i, id, o, want)
			}
		}
	})
}

// If a whole request fails, each of its messages ends as it would have ended after a request of its own.
func TestMergedRequestFailsLikeSingleOnes(t *testing.T) {
	t.Parallel()
	for situation, answer := range map[string]func(*remoting.Exchange){
		"busy": code(protocol.SystemBusy), "no right": code(protocol.NoPermission), "stopping": code(protocol.GoAway),
		"broken": hangUp, "silent": silence,
	} {
		virtual.Run(t, situation, func(t *testing.T) {
			observe := func(messages int) string {
				s := newScripted(t, "a")
				p := mergingProducer(t, s, SendTimeout(5*time.Second))
				s.all(protocol.SendMessageV2, answer)
				s.all(protocol.SendMessages, answer)
				m := &Message{Topic: "T", ShardingKey: "key", Body: []byte("x")}
				last := sendBurst(t, p, slices.Repeat([]*Message{m}, messages)...)[messages-1]
				failed, _ := errors.AsType[*Error](last.err)
				return fmt.Sprint(CodeOf(last.err), failed != nil && failed.MaybeStored, last.took.Round(time.Second))
			}
			if got, want := observe(3), observe(1); got != want {
				t.Errorf("merged: %s, single: %s", got, want)
			}
		})
	}
}

func TestUnreadableResultsMayBeStored(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		p := mergingProducer(t, s, SendRetries(0))
		s.all(protocol.SendMessages, code(protocol.Success))
		for _, o := range sendBurst(t, p, numberedMessages(2)...) {
			if failed, _ := errors.AsType[*Error](o.err); failed == nil || !failed.MaybeStored {
				t.Errorf("outcome %+v", o)
			}
		}
	})
}

func TestMergingAddsNoDelay(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		p := mergingProducer(t, s)
		s.all(protocol.SendMessageV2, after(time.Second, storedWithOffer))
		s.all(protocol.SendMessages, after(time.Second, resultsByBody(nil)))
		const latency = time.Millisecond            // of the virtual network
		for _, size := range []int{1, 3, 2, 1, 2} { // no burst waits for the responses to the earlier ones
			began := time.Now()
			Burst(t, p, func() {
				for _, m := range numberedMessages(size) {
					p.SendAsync(t.Context(), m, nil)
				}
			})
			time.Sleep(10 * latency)
			requests := s.brokers["a"].requests(protocol.SendMessages)
			if size == 1 {
				requests = s.brokers["a"].requests(protocol.SendMessageV2)
			}
			if took := requests[len(requests)-1].Arrived.Sub(began); took != latency {
				t.Errorf("a burst of %d has arrived after %s", size, took)
			}
		}
		if sent := s.brokers["a"].sentBodies(); sent != "[[0] [0 1 2] [0 1] [0] [0 1]]" {
			t.Errorf("requests: %s", sent)
		}
	})
}

func TestContextEndsOneMergedMessage(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		p := mergingProducer(t, s)
		s.all(protocol.SendMessages, after(2*time.Second, resultsByBody(nil)))
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		var got [2]sendOutcome
		Burst(t, p, func() {
			for i, ctx := range []context.Context{short, t.Context()} {
				p.SendAsync(ctx, hello(), func(r SendResult, err error) { got[i] = sendOutcome{r, err, time.Since(began)} })
			}
		})
		flush(t, p)
		failed, _ := errors.AsType[*Error](got[0].err)
		if !errors.Is(got[0].err, context.DeadlineExceeded) || !failed.MaybeStored || got[0].took != time.Second {
			t.Errorf("the message whose context has ended: %+v", got[0])
		}
		if got[1].OffsetID != "merged" || got[1].took.Round(time.Second) != 2*time.Second {
			t.Errorf("the other message: %+v", got[1])
		}
	})
}

// A message with a sharding key waits for its broker, while others in the same request move on after TryTimeout.
func TestMergedMessagesKeepTheirDeadlines(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a", "b")
		p := mergingProducer(t, s, TryTimeout(time.Second), FaultTolerance(nil))
		s.all(protocol.SendMessages, after(2*time.Second, resultsByBody(nil)))
		messages := numberedMessages(12)
		for i, m := range messages[:8] {
			m.ShardingKey = fmt.Sprint(i) // one key for each queue
		}
		for i, o := range sendBurst(t, p, messages...) {
			want := time.Second
			if i < 8 {
				want = 2 * time.Second
			}
			if o.err != nil || o.took.Round(time.Second) != want {
				t.Errorf("message %d: %+v, want a result after %s", i, o, want)
			}
		}
	})
}

func TestBurstsStayAtOneQueueAndLoadStaysEven(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a", "b")
		for _, sizes := range [][]int{{16}, {40, 2, 3, 1}, {2}, {7}} {
			p := mergingProducer(t, s)
			total := map[Queue]int{}
			for round := range 100 {
				burst := map[Queue]int{}
				for _, o := range sendBurst(t, p, numberedMessages(sizes[round%len(sizes)])...) {
					burst[o.Queue]++
					total[o.Queue]++
				}
				if len(burst) > 1 {
					t.Fatalf("a burst went to %v", burst)
				}
			}
			counts := slices.Sorted(maps.Values(total))
			if len(counts) != 8 || counts[7]-counts[0] > 2*slices.Max(sizes) {
				t.Errorf("bursts of %v: messages by queue: %v", sizes, counts)
			}
		}
	})
}

func TestMergingKeepsQueuesOfKeysAndOrder(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		p := mergingProducer(t, s, CompressOver(1<<20))
		messages := numberedMessages(10)
		for i, m := range messages {
			m.ShardingKey = fmt.Sprint("key", i%3)
		}
		messages[2].Body = append(messages[2].Body, make([]byte, multisend.BaseBytes)...)
		messages[5].NoWait = true
		messages[6].NoWait = true
		messages[7].Properties = map[string]string{"note": message.PropMultiDispatch}
		for i, o := range sendBurst(t, p, messages...) {
			if o.err != nil || o.Queue.ID != message.QueueOfKey(messages[i].ShardingKey, 4) {
				t.Errorf("message %d: %+v", i, o)
			}
		}
		if sent := s.brokers["a"].sentBodies(); sent != "[[0 1] [2] [3 4] [5 6] [7] [8 9]]" {
			t.Errorf("requests: %s", sent)
		}
	})
}

func TestLongBurstIsSplit(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		sendBurst(t, mergingProducer(t, s), numberedMessages(1024)...)
		requests := s.brokers["a"].requests(protocol.SendMessages)
		received := 0
		for _, x := range requests {
			received += len(partsOf(x)) // none if the request exceeds a limit
		}
		if received != 1024 || len(requests) > 3 {
			t.Errorf("%d messages in %d requests", received, len(requests))
		}
	})
}

func TestNoMergingWithoutAnOffer(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		change func(*scripted, *Producer)
		want   string
	}{
		"an earlier release behind the same connection": {
			func(s *scripted, _ *Producer) { s.all(protocol.SendMessages, code(protocol.RequestCodeNotSupported)) },
			"[[0 1 2] [0] [1] [2] [0] [1] [2]]",
		},
		"an earlier release behind a new connection": {
			func(s *scripted, p *Producer) {
				addr := s.brokers["a"].addr
				p.s.conns.Retire(addr, p.s.conns.Current(addr))
				p.s.sendHeartbeats(context.Background())
			},
			"[[0] [1] [2] [0] [1] [2]]",
		},
	} {
		virtual.Run(t, situation, func(t *testing.T) {
			s := newScripted(t, "a")
			p := mergingProducer(t, s, SendRetries(0))
			s.all(protocol.SendMessageV2, stored(protocol.Success))
			row.change(s, p)
			for range 2 {
				for _, o := range sendBurst(t, p, numberedMessages(3)...) {
					if o.err != nil || o.Offset != 7 {
						t.Errorf("outcome %+v", o)
					}
				}
			}
			if sent := s.brokers["a"].sentBodies(); sent != row.want {
				t.Errorf("requests: %s, want %s", sent, row.want)
			}
			// After an upgrade, the next response renews the offer.
			s.all(protocol.SendMessageV2, storedWithOffer)
			s.all(protocol.SendMessages, resultsByBody(nil))
			sendBurst(t, p, hello())
			if o := sendBurst(t, p, hello(), hello())[0]; o.OffsetID != "merged" {
				t.Errorf("after the upgrade: %+v", o)
			}
		})
	}
}

func TestBurstInClusterWithEarlierRelease(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "new", "old")
		s.brokers["new"].on(protocol.SendMessageV2, storedWithOffer)
		s.all(protocol.SendMessages, resultsByBody(nil))
		p := connectedProducer(t, s)
		sendBurst(t, p, numberedMessages(8)...)
		// The old broker gets its share of the messages, give or take one burst for each queue of the other broker.
		for range 200 {
			sendBurst(t, p, numberedMessages(8)...)
		}
		singles := len(s.brokers["old"].requests(protocol.SendMessageV2))
		if singles < 804-16 || singles > 804+16 || len(s.brokers["old"].requests(protocol.SendMessages)) > 0 {
			t.Errorf("the old broker got %d of 1608 messages singly: %s", singles, s.brokers["old"].sentBodies())
		}
		if merged := len(s.brokers["new"].requests(protocol.SendMessages)); merged < 50 {
			t.Errorf("the new broker got only %d merged requests", merged)
		}
	})
}

func TestConcurrentSendsAreMerged(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		p := mergingProducer(t, s)
		s.all(protocol.SendMessageV2, after(time.Second, storedWithOffer))
		s.all(protocol.SendMessages, resultsByBody(map[string]int32{"9": protocol.MessageIllegal}))
		var sends sync.WaitGroup
		messages := numberedMessages(10)
		send := func(from, to int) {
			for i := from; i < to; i++ {
				sends.Go(func() {
					r, err := p.Send(t.Context(), messages[i])
					if r.Stored() != (i != 9) || errors.Is(err, CodeMessageIllegal) != (i == 9) {
						t.Errorf("message %d: %+v, %v", i, r, err)
					}
				})
				synctest.Wait()
			}
		}
		send(0, 7)
		if p.mergesSend(7) || !p.mergesSend(8) {
			t.Error("an idle merger must take sends from the eighth concurrent call on")
		}
		Burst(t, p, func() { send(7, 10) })
		sends.Wait()
		if sent := s.brokers["a"].sentBodies(); sent != "[[0] [1] [2] [3] [4] [5] [6] [7 8 9]]" {
			t.Errorf("requests: %s", sent)
		}
	})
}

func TestSendDoesNotOvertakeWaitingMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newScripted(t, "a")
		p := mergingProducer(t, s)
		messages := numberedMessages(2)
		sent := make(chan error, 1)
		Burst(t, p, func() {
			p.SendAsync(t.Context(), messages[0], nil)
			go func() {
				_, err := p.Send(t.Context(), messages[1])
				sent <- err
			}()
			synctest.Wait()
		})
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
		if got := s.brokers["a"].sentBodies(); got != "[[0 1]]" {
			t.Fatalf("requests: %s", got)
		}
	})
}

func TestUnmergedSendsDoNotOvertakeWaitingMessages(t *testing.T) {
	t.Parallel()
	// Only the order of the requests matters here, not their results.
	for method, send := range map[string]func(context.Context, *Producer){
		"SendTo":     func(ctx context.Context, p *Producer) { _, _ = p.SendTo(ctx, Queue{Broker: "a"}, hello()) },
		"SendOneway": func(ctx context.Context, p *Producer) { _ = p.SendOneway(ctx, hello()) },
		"SendBatch":  func(ctx context.Context, p *Producer) { _, _ = p.SendBatch(ctx, numberedMessages(2)) },
		"Request":    func(ctx context.Context, p *Producer) { _, _ = p.Request(ctx, hello()) },
	} {
		virtual.Run(t, method, func(t *testing.T) {
			s := newScripted(t, "a")
			p := mergingProducer(t, s, SendRetries(0))
			var sends sync.WaitGroup
			Burst(t, p, func() {
				p.SendAsync(t.Context(), &Message{Topic: "T", Body: []byte("earlier")}, nil)
				sends.Go(func() { send(t.Context(), p) })
				time.Sleep(100 * time.Millisecond)
			})
			sends.Wait()
			time.Sleep(time.Second) // SendOneway returns before its message arrives

			b := s.brokers["a"]
			b.mu.Lock()
			defer b.mu.Unlock()
			var bodies []string
			for _, x := range b.seen {
				if isSend(x) {
					bodies = append(bodies, string(x.Request.Body))
				}
			}
			if len(bodies) != 2 || bodies[0] != "earlier" {
				t.Errorf("requests: %q", bodies)
			}
		})
	}
}

// A send may begin to wait while the merger writes its last messages. The merger's next round is then empty.
func TestEmptyRoundOfTheMergerEndsTheWait(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		m := merger{running: true}
		m.offered.Store(true)
		time.AfterFunc(time.Second, m.run)
		m.awaitWritten()
		if m.busy() {
			t.Error("the wait has ended before the merger's round")
		}
	})
}

func TestOutboxesAreLimited(t *testing.T) {
	var m merger
	var offer remoting.Command
	offer.Fields.Add(multisend.FieldOffer, "61440")
	for i := range maxOutboxes + 1 {
		m.noteOffer(fmt.Sprint("topic", i), Queue{Broker: "a"}, new(remoting.Conn), &offer)
	}
	if len(m.outboxes) != 1 {
		t.Fatalf("%d outboxes, want only that of the last topic", len(m.outboxes))
	}
}
