// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestDeprecatedDeliveryFields(t *testing.T) {
	t.Parallel()
	at := time.UnixMilli(1_900_000_000_000)
	cfg := defaultProducer()
	for _, row := range []struct {
		m     Message
		fault string
	}{
		{m: Message{DelayLevel: 3}},
		{m: Message{DeliverAt: at, NoWait: true}},
		{m: Message{DelayLevel: -1}, fault: "below zero"},
		{m: Message{DelayLevel: 3, DeliverAt: at}, fault: "only one"},
		{m: Message{DeliverAt: at, Delivery: Level(1)}, fault: "only one"},
	} {
		m := &row.m
		m.Topic, m.Body, m.Tag, m.Properties = "T", []byte("x"), "A", map[string]string{"own": "1"}
		_, err := cfg.outgoing(m, time.Now())
		if (err == nil) != (row.fault == "") || err != nil && !strings.Contains(err.Error(), row.fault) {
			t.Errorf("%+v: %v, want %q", m, err, row.fault)
		}
		if err != nil {
			continue
		}
		if cfg.checkBatched(m) == nil {
			t.Errorf("%+v is accepted in a batch", m)
		}
		r := NewReceived(m)
		if r.DelayLevel != m.DelayLevel || !r.DeliverAt.Equal(m.DeliverAt) || r.NoWait != m.NoWait || r.System["TAGS"] != "A" || r.System["own"] != "" {
			t.Errorf("%+v is received as %+v", m, r)
		}
	}
}

func TestAttemptsCountsFailures(t *testing.T) {
	t.Parallel()
	failed := &task{m: NewReceived(&Message{Topic: "T"})}
	first := failed.m
	failed.failedOnce()
	if first.Attempts != 0 || failed.m.Attempts != 1 {
		t.Errorf("Attempts is %d at first, and %d after a failure", first.Attempts, failed.m.Attempts)
	}
}

func TestRetryErrorSetsTheLevel(t *testing.T) {
	t.Parallel()
	cause := errors.New("busy")
	for level, want := range map[int]int{-5: -1, 0: 0, 1: 1, 20: 20} {
		err := fmt.Errorf("handle: %w", &RetryError{DelayLevel: level, Err: cause})
		if got := retryLevel(err); got != want || reasonOf(err) != "handle: busy" || !errors.Is(err, cause) {
			t.Errorf("level %d: %d with reason %q", level, got, reasonOf(err))
		}
	}
	if reason := reasonOf(&RetryError{DelayLevel: 2}); reason != "" {
		t.Errorf("the reason without a cause is %q", reason)
	}
}

func TestSendStatus(t *testing.T) {
	t.Parallel()
	s := newScripted(t, "a")
	p := s.producer()
	for answer, want := range map[int32]string{
		protocol.Success: "SEND_OK", protocol.FlushDiskTimeout: "FLUSH_DISK_TIMEOUT", protocol.FlushSlaveTimeout: "FLUSH_SLAVE_TIMEOUT", protocol.SlaveNotAvailable: "SLAVE_NOT_AVAILABLE",
	} {
		s.all(protocol.SendMessageV2, stored(answer))
		res, err := p.Send(t.Context(), &Message{Topic: "T", Body: []byte("x")})
		if res.Status.String() != want || (res.Status == Stored) != (err == nil) {
			t.Errorf("code %d: %s, %v", answer, res.Status, err)
		}
	}
	if got := CodeTimeout.String(); got != CodeTimeout.Error() {
		t.Errorf("the code is printed as %q", got)
	}
}

func TestDeprecatedProducerOptions(t *testing.T) {
	t.Parallel()
	m := &Message{Topic: "T", Body: []byte("x")}
	s := newScripted(t, "a")
	s.all(protocol.SendMessageV2, code(protocol.SystemError))
	p := s.producer(SendRetries(1), AsyncSendRetries(4), FaultTolerance(nil), AvoidSlowBrokers())
	if _, err := p.Send(t.Context(), m); err == nil || len(s.tried()) != 2 {
		t.Errorf("Send: %v after %d attempts, want 2", err, len(s.tried()))
	}
	failed := make(chan error)
	p.SendAsync(t.Context(), m, func(_ SendResult, err error) { failed <- err })
	if err := <-failed; err == nil || len(s.tried()) != 2+5 {
		t.Errorf("SendAsync: %v after %d attempts, want 5", err, len(s.tried())-2)
	}
	if f, ok := p.cfg.faults.(*faults); !ok || len(f.until) != 1 {
		t.Error("the broker that has failed is not avoided")
	}
	if _, err := NewProducer(NameServers(s.ns.addr), AsyncSendRetries(-1)); err == nil {
		t.Error("AsyncSendRetries(-1) is accepted")
	}

	s = newScripted(t, "a", "b")
	s.all(protocol.SendMessageV2, once(stored(protocol.FlushDiskTimeout), stored(protocol.Success)))
	if res, err := s.producer(RetryNotStored()).Send(t.Context(), m); err != nil || res.Status != Stored || len(s.tried()) != 2 {
		t.Errorf("RetryNotStored: %+v, %v at %v", res, err, s.tried())
	}
}

func TestMaxAttemptsOfMinusOneIsTheDefault(t *testing.T) {
	t.Parallel()
	cfg := consumerConfig{maxAttempts: 5}
	MaxAttempts(-1).applyConsumer(&cfg)
	if cfg.maxAttempts != 0 {
		t.Errorf("maxAttempts is %d", cfg.maxAttempts)
	}
}
