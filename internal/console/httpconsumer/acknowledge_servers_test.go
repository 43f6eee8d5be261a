// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package httpconsumer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func readsEveryTopic(string) bool { return true }

func (r *rig) setBrokerPermission(permission int32) {
	r.Helper()
	r.ask(&remoting.Command{Code: protocol.UpdateBrokerConfig, Body: fmt.Append(nil, "brokerPermission=", permission)})
}

// receiveAs returns the result of a receive that does not wait.
func (r *rig) receiveAs(s *Service, sub Subscription) ([]Message, error) {
	return s.Receive(r.Context(), sub, Program{}, Request{Max: 10}, new(metered.FromContext(r.Context()).Reservation()))
}

func TestAcknowledgeNeedsTheRightToRead(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.send(0, "first second")
		done := r.gets(r.a, "first#1")
		failed := r.gets(r.a, "second#1")

		readsOthers := func(topic string) bool { return topic != "T" }
		unknown, err := r.b.Acknowledge(t.Context(), Outcome{Group: "G", Done: done, Failed: failed, MayRead: readsOthers})
		if err != nil || !slices.Equal(unknown, slices.Concat(done, failed)) {
			t.Fatalf("%d receipts are unknown, want both; %v", len(unknown), err)
		}
		r.answer(r.b, slices.Concat(done, failed), nil, 0) // the refused request has ended neither delivery
	})
}

func TestMessageSurvivesFailedSendBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.send(0, "precious")
		receipts := r.gets(r.a, "precious#1")
		r.setBrokerPermission(protocol.PermRead) // the broker now refuses to store the retry
		r.answer(r.a, nil, receipts, 0)
		r.setBrokerPermission(protocol.PermReadWrite)
		if _, err := messageadmin.InQueue(t.Context(), r.a.admin, r.broker, protocol.RetryPrefix+"G", 0, 0); err == nil {
			t.Fatal("the message was sent back, so the test shows nothing")
		}
		r.gets(r.a, "precious#2")
	})
}

func TestFailedMessageReturnsOnlyOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.send(0, "once")
		r.answer(r.a, nil, r.gets(r.a, "once#1"), 0)
		r.answer(r.a, r.gets(r.a, "once#2"), nil, 0)
		time.Sleep(ackTime)
		r.getsNothing(r.a)
	})
}

func TestEachReceiptOfARequestHasItsOwnResult(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.send(0, "a b c d e f g h i j")
		receipts, err := r.receiveAs(r.a, Subscription{Group: "G", Topic: "T"})
		if err != nil || len(receipts) != 10 {
			t.Fatalf("%d messages: %v", len(receipts), err)
		}
		var done []string
		for _, m := range receipts {
			done = append(done, m.Receipt)
		}
		r.answer(r.a, done[8:9], nil, 0)
		unknown, err := r.a.Acknowledge(t.Context(), Outcome{Group: "G", Done: append(done, done[2]), MayRead: readsEveryTopic})
		if err != nil || !slices.Equal(unknown, []string{done[8], done[2]}) {
			t.Errorf("unknown are %q: %v", unknown, err)
		}
		time.Sleep(ackTime)
		r.getsNothing(r.a)
	})
}

func TestOldReceiptSendsNothingBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.send(0, "done")
		receipts := r.gets(r.a, "done#1")
		r.answer(r.a, receipts, nil, 0)
		r.answer(r.a, nil, receipts, 1)
		time.Sleep(ackTime)
		r.getsNothing(r.a)
	})
}

func TestReceiptCountsOnlyWhereItWasIssued(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.send(0, "mine")
		receipts := r.gets(r.a, "mine#1")
		otherTopic, _ := parseReceipt(receipts[0])
		otherTopic.topic = "missing"
		otherBroker, _ := parseReceipt(receipts[0])
		otherBroker.handle.Broker = "broker-z"
		otherQueue, _ := parseReceipt(receipts[0])
		otherQueue.handle.QueueID = 99
		r.answer(r.a, []string{otherTopic.String(), otherBroker.String(), otherQueue.String()}, nil, 3)

		unknown, err := r.a.Acknowledge(t.Context(), Outcome{Group: "other", Done: receipts, MayRead: readsEveryTopic})
		if err != nil || len(unknown) != 1 {
			t.Errorf("another group: %d unknown receipts, want 1; %v", len(unknown), err)
		}
		r.answer(r.a, receipts, nil, 0)
	})
}

// If the cluster cannot be asked, the program must repeat its request. So the receipts must not be called unknown.
func TestAcknowledgeReportsUnreachableServers(t *testing.T) {
	t.Parallel()
	for _, unreachable := range []string{"broker", "name server"} {
		virtual.Run(t, unreachable, func(t *testing.T) {
			r := start(t, false)
			r.send(0, "held")
			receipts := r.gets(r.a, "held#1")
			s := r.withoutAddress(map[string]string{"broker": r.broker.Addr, "name server": r.nameServer}[unreachable])
			for _, outcome := range []Outcome{{Done: receipts}, {Failed: receipts}} {
				outcome.Group = "G"
				outcome.MayRead = readsEveryTopic
				if unknown, err := s.Acknowledge(t.Context(), outcome); err == nil {
					t.Errorf("no error, and %d unknown receipts", len(unknown))
				}
			}
			r.answer(r.a, receipts, nil, 0)
		})
	}
}

// withoutAddress returns a further server, which cannot connect to one address.
func (r *rig) withoutAddress(blocked string) *Service {
	dial := testport.Dialer(r.T)
	conn, err := admin.New(admin.Config{
		NameServers: []string{r.nameServer},
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			if addr == blocked {
				return nil, errors.New("no route to host")
			}
			return dial(ctx, addr)
		},
	})
	r.must(err)
	r.Cleanup(func() { _ = conn.Close() })
	return New(conn, r.servers)
}

func TestOrderedMessageKeepsItsPlaceAfterFailure(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.send(0, "first second")
		r.answer(r.a, nil, r.gets(r.a, "first#1"), 0)
		if got := r.receive(r.a, 0); len(got) > 0 {
			t.Fatalf("%s arrives without a pause", got[0].Body)
		}
		r.answer(r.a, r.gets(r.a, "first#2"), nil, 0)
		r.gets(r.a, "second#1")
	})
}

// While the group has a pull consumer, the server pulls too, and its receipts are those of its own handlers.
func TestOutcomesOfPulledMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		c := r.pull(func(string) error { return nil })
		r.getsNothing(r.a)
		r.must(c.Close())
		next := func(want string) []string {
			t.Helper()
			r.a.members["G"].keepPulling()
			receipts := r.gets(r.a, want)
			if _, popped := parseReceipt(receipts[0]); popped {
				t.Fatalf("%s was popped, so the test shows nothing", want)
			}
			return receipts
		}

		r.send(0, "pulled")
		first := next("pulled#1")
		r.answer(r.b, first, nil, 1) // only the server that has pulled the message knows the receipt
		r.answer(r.a, []string{"nonsense"}, first, 1)
		r.answer(r.a, first, nil, 1)
		failed := time.Now()
		forgotten := next("pulled#2")
		if waited := time.Since(failed); waited >= ackTime {
			t.Errorf("the failed message returns after %s, as if nobody had answered", waited)
		}
		time.Sleep(ackTime + time.Second)
		r.answer(r.a, forgotten, nil, 1)
		r.answer(r.a, next("pulled#3"), nil, 0)
		time.Sleep(ackTime)
		r.getsNothing(r.a)
		if _, err := messageadmin.InQueue(t.Context(), r.a.admin, r.broker, protocol.DeadLetterTopic("G"), 0, 0); err == nil {
			t.Error("the acknowledged message has become a dead letter")
		}
	})
}

func TestPulledMessagesOfAnOrderlyGroupStayInOrder(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.getsNothing(r.a)
		r.a.members["G"].keepPulling()
		r.send(0, "first second")
		held := r.gets(r.a, "first#1")
		r.getsNothing(r.a)
		r.answer(r.a, held, nil, 0)
		r.gets(r.a, "second#1")
	})
}

func TestSubscriptionLastsWhileItIsUsed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.receive(r.a, idleTime+time.Minute)
		other := Subscription{Group: "G", Topic: "T", Tag: "urgent"}
		if _, err := r.receiveAs(r.a, other); err == nil {
			t.Error("the subscription has expired during a receive")
		}
		time.Sleep(idleTime + time.Second)
		if _, err := r.receiveAs(r.a, other); err != nil {
			t.Errorf("the subscription does not expire after the receive: %v", err)
		}
	})
}

// keepPulling delays the return to POP, as a pull consumer in the group would.
func (m *member) keepPulling() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pullUntil = time.Now().Add(time.Hour)
}

func TestGroupHasOneSubscriptionAtATime(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.getsNothing(r.a)
		tagged := Subscription{Group: "G", Topic: "T", Tag: "urgent"}
		_, err := r.receiveAs(r.a, tagged)
		if _, conflict := errors.AsType[*ConflictError](err); !conflict {
			t.Errorf("a second subscription: %v, want a conflict", err)
		}
		if _, err := r.receiveAs(r.a, Subscription{Group: "no blanks", Topic: "T"}); !errors.Is(err, admin.ErrInvalid) {
			t.Errorf("an invalid group: %v", err)
		}

		time.Sleep(idleTime + time.Second)
		if _, err := r.receiveAs(r.a, tagged); err != nil {
			t.Errorf("after the first subscription has expired: %v", err)
		}
		r.a.Close()
		if _, err := r.receiveAs(r.a, tagged); !errors.Is(err, client.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}
