// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const holdFlag = protocol.PullSuspend | protocol.PullSubscription

// long is a hold that ends after every test has given up. A pull that is held for so long is answered in time only if something
// else resumes it.
const long = 5 * testTimeout

// held sends a pull that is held. The channel returns the answer and its time, or nothing after testTimeout.
func (r *running) held(topic, group string, offset int64, hold time.Duration, more ext) <-chan timedAnswer {
	r.Helper()
	e := pullExt(topic, group, offset, ext{"sysFlag": holdFlag, "suspendTimeoutMillis": hold.Milliseconds()})
	maps.Copy(e, more)
	got := make(chan timedAnswer, 1)
	r.dial(nil).Go(&remoting.Command{Code: protocol.PullMessage, Fields: e.fields()}, testTimeout, func(a *remoting.Command, err error) {
		if err != nil {
			a = &remoting.Command{Code: -1, Remark: err.Error()}
		}
		got <- timedAnswer{answer{a, r}, time.Now()}
		close(got)
	})
	return got
}

type timedAnswer struct {
	answer
	at time.Time
}

func (r *running) nowHeld(n int) {
	r.Helper()
	r.until(fmt.Sprintf("%d held pulls", n), func() bool { return r.Probe().PendingPulls.Held() == n })
}

func TestNotHeld(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, group := r.topic(), r.group()
	r.fill(topic, 1, "TAGS=A")
	for _, tt := range []struct {
		situation string
		offset    int64
		more      ext
		code      int32
	}{
		{"without the flag", 1, ext{"sysFlag": protocol.PullSubscription}, protocol.PullNotFound},
		{"offset above the end", 9, nil, protocol.PullOffsetMoved},
		{"messages, but none wanted", 0, ext{"subscription": "B"}, protocol.PullRetryImmediately},
	} {
		if a := <-r.held(topic, group, tt.offset, long, tt.more); a.Code != tt.code {
			t.Errorf("%s: %d %s, want %d at once", tt.situation, a.Code, a.Remark, tt.code)
		}
	}
}

func TestOneMessageAnswersAllThatWait(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.topic()
	r.fill(topic, 1, "")
	var waiting []<-chan timedAnswer
	for range 20 {
		waiting = append(waiting, r.held(topic, r.group(), 1, long, nil))
	}
	r.nowHeld(20)
	r.send(topic, "new", nil)
	for _, w := range waiting {
		if a := <-w; a.Code != protocol.Success || a.bodies() != "new" {
			t.Errorf("answer %s %q", status(a.answer), a.bodies())
		}
	}
	r.nowHeld(0)
}

// A message sent between the read that found nothing and the hold must resume the pull: many pulls and sends race.
func TestNoMessageIsMissedBetweenReadAndHold(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, group := r.topic(), r.group()
	for i := range 100 {
		got := r.held(topic, group, int64(i), long, nil)
		r.send(topic, "x", nil) // not waiting for the pull to be held
		if a := <-got; a.Code != protocol.Success {
			t.Fatalf("pull %d: %d %s", i, a.Code, a.Remark)
		}
	}
}

func TestShortPolling(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Pull.LongPolling, c.Pull.ShortPolling = false, 300*time.Millisecond })
	topic, group := r.topic(), r.group()
	begin := time.Now()
	a := <-r.held(topic, group, 0, long, nil)
	if took := time.Since(begin); a.Code != protocol.PullNotFound || took < 300*time.Millisecond {
		t.Errorf("answer %d %s after %v", a.Code, a.Remark, took)
	}
}

func TestCommitOfAHeldPullIsStoredAtOnce(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, group := r.topic(), r.group()
	r.fill(topic, 3, "")
	r.held(topic, group, 3, long, ext{"sysFlag": holdFlag | protocol.PullCommit, "commitOffset": 3})
	r.nowHeld(1)
	if at, ok := r.Probe().Offsets.Query(topic, group, 0); !ok || at != 3 {
		t.Errorf("committed %d %t, want 3", at, ok)
	}
}

func TestTooManyHeldPulls(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Pools.PullCapacity = 3 })
	topic, group := r.topic(), r.group()
	for range 3 {
		r.held(topic, group, 0, long, nil)
	}
	r.nowHeld(3)
	if a := <-r.held(topic, group, 0, long, nil); a.Code != protocol.SystemBusy {
		t.Errorf("one more: %d %s, want %d", a.Code, a.Remark, protocol.SystemBusy)
	}
}

// A resumed pull is refused if its topic was deleted.
func TestTopicDeletedWhileAPullIsHeld(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, group := r.topic(), r.group()
	got := r.held(topic, group, 0, long, nil)
	r.nowHeld(1)
	if _, err := r.Probe().Topics.Delete(topic); err != nil {
		t.Fatal(err)
	}
	r.Probe().PendingPulls.Arrived(topic, 0, 1, 0)
	if a := <-got; a.Code != protocol.TopicNotExist {
		t.Errorf("answer %d %s, want %d", a.Code, a.Remark, protocol.TopicNotExist)
	}
}

// A pull that was held when its group was deleted must not create the group again.
func TestGroupDeletedWhileAPullIsHeld(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, group := r.topic(), r.group()
	r.fill(topic, 1, "")
	got := r.held(topic, group, 1, long, nil)
	r.nowHeld(1)
	r.success(protocol.DeleteSubscriptionGroup, ext{"groupName": group, "cleanOffset": true})
	r.send(topic, "new", nil)
	if a := <-got; a.Code != protocol.SubscriptionGroupNotExist {
		t.Errorf("answered %d %s", a.Code, a.Remark)
	}
	if r.Probe().Groups.Get(group) != nil {
		t.Error("the group is back")
	}
}

// While the broker stops, pulls are answered at once, with all offsets.
func TestNoPullIsHeldDuringShutdown(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, group := r.topic(), r.group()
	r.fill(topic, 1, "")
	r.Probe().PendingPulls.Close()
	if s := status((<-r.held(topic, group, 1, long, nil)).answer); s != "19OFFSET_OVERFLOW_ONE 1 0 1" {
		t.Errorf("answer %s", s)
	}
}
