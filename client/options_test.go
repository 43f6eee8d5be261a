// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestErrorNamesAllInvalidOptions(t *testing.T) {
	t.Parallel()
	handler := func(context.Context, *Received) error { return nil }
	for _, test := range []struct {
		situation string
		make      func() error
		parts     []string
	}{
		{"a producer without a name server", func() error { return second(NewProducer()) }, []string{"no name server"}},
		{"credentials without a secret key", func() error {
			return second(NewProducer(NameServers("h"), SignWith(Credentials{AccessKey: "ak"})))
		}, []string{"SignWith: the credentials need both"}},
		{"a producer with much wrong", func() error {
			return second(NewProducer(NameServers("a:b"), ProducerGroup("p g"), SendTimeout(0), TryTimeout(-1), Linger(-1, 1), SendRetries(-1), MaxMessageBytes(0),
				NewTopicQueues(0), MaxInFlight(0), RouteRefresh(0), HeartbeatInterval(-1), CallTimeout(0)))
		}, []string{`"a:b"`, "p g", "SendTimeout", "TryTimeout", "Linger: -1ns", "SendRetries", "MaxMessageBytes", "NewTopicQueues", "MaxInFlight", "RouteRefresh", "HeartbeatInterval", "CallTimeout"}},
		{"batches without space", func() error { return second(NewProducer(NameServers("h"), Linger(time.Second, 0))) }, []string{"Linger: 0 is not between 1"}},
		{"a reader with much wrong", func() error {
			return second(NewReader("a.b", NameServers("h"), PullBatch(0), PullHold(0), ReadGroup(""), ReadQueues(Queue{Topic: "U"}), ReadFilter(Tags("||"))))
		}, []string{"a.b", "PullBatch", "PullHold", "group is blank", "U@:0", `tag expression "||"`}},
		{"a consumer without topics", func() error { return second(NewConsumer("G", NameServers("h"))) }, []string{"no subscription"}},
		{"a consumer without a handler", func() error {
			return second(NewConsumer("G", NameServers("h"), Subscribe("T", Filter{}, nil)))
		}, []string{"topic T has no handler"}},
		{"a consumer of the system's group", func() error {
			return second(NewConsumer("DEFAULT_CONSUMER", NameServers("h"), Subscribe("T", Filter{}, handler)))
		}, []string{"choose another name"}},
		{"a consumer with much wrong", func() error {
			return second(NewConsumer(strings.Repeat("g", 121), NameServers("h"), Subscribe("a.b", Tags("||"), handler), Subscribe("a.b", Filter{}, handler),
				Concurrency(0), MaxAttempts(-2), CachedMessages(0), CachedBytes(1, 1), CachedSpan(0), Orderly(-1), CommitInterval(0), RebalanceInterval(0), HandlerTimeout(0)))
		}, []string{"longer than group max length", "a.b", `tag expression "||"`, "two subscriptions", "Concurrency", "MaxAttempts", "CachedMessages", "CachedBytes:", "CachedBytes in total", "CachedSpan", "Orderly", "CommitInterval", "RebalanceInterval", "HandlerTimeout"}},
	} {
		t.Run(test.situation, func(t *testing.T) {
			err := test.make()
			if err == nil {
				t.Fatal("no error")
			}
			for _, part := range test.parts {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("%q is not in: %v", part, err)
				}
			}
		})
	}
}

func TestOptionTypes(t *testing.T) {
	t.Parallel()
	if _, ok := any(ProducerGroup("G")).(ConsumerOption); ok {
		t.Error("an option of producers is one of consumers")
	}
	if _, ok := any(Concurrency(1)).(ReaderOption); ok {
		t.Error("an option of consumers is one of readers")
	}
	if _, ok := any(StartAt(Latest())).(ProducerOption); ok {
		t.Error("an option of those who read is one of producers")
	}
}

func TestNilLoggerLogsNothing(t *testing.T) {
	t.Parallel()
	s := newScripted(t, "a")
	s.all(protocol.HeartBeat, code(protocol.SystemError)) // logged
	p := s.producer(Logger(nil), HeartbeatInterval(time.Millisecond))
	if _, err := p.Send(t.Context(), hello()); err != nil {
		t.Error(err)
	}
	testrun.Eventually(t, "heartbeats", func() bool { return len(s.brokers["a"].requests(protocol.HeartBeat)) > 1 })
}

func TestClientIDsDiffer(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	var c clusterConfig
	for range 1000 {
		seen[c.clientID()] = true
	}
	if len(seen) != 1000 {
		t.Errorf("%d ids, want 1000", len(seen))
	}
	c = clusterConfig{clientIP: "10.0.0.1", instance: "i", unit: "u"}
	if got := c.clientID(); got != "10.0.0.1@i@u" {
		t.Errorf("client id %q", got)
	}
}

func TestErrorText(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		err  error
		code Code
		text string
	}{
		{nil, 0, ""},
		{errors.New("x"), CodeClient, "x"},
		{invalid("send", errors.New("no message")), CodeClient, "send: no message"},
		{&Error{Code: CodeTopicNotExist, Op: "pull", Addr: "a:1", Remark: "apply first"}, CodeTopicNotExist, "pull at a:1: TOPIC_NOT_EXIST (17): apply first"},
		{&Error{Code: CodeNoRoute, Op: "find", Err: errors.New("gone")}, CodeNoRoute, "find: no route: gone"},
		{&Error{Code: CodeNoBroker, Op: "send"}, CodeNoBroker, "send: no such broker"},
		{wrap("send", "a:1", fmt.Errorf("a:1: %w", remoting.ErrTimeout)), CodeTimeout, "send at a:1: no response in time"},
		{wrap("send", "a:1", fmt.Errorf("a:1: %w", remoting.ErrClosed)), CodeConnect, "send at a:1: no connection: connection closed"},
		{wrap("send", "a:1", context.DeadlineExceeded), CodeTimeout, "send at a:1: no response in time: context deadline exceeded"},
		{wrap("send", "", context.Canceled), CodeClient, "send: context canceled"},
		{wrap("ask", "", route.ErrNoNameServer), CodeNoNameServer, "ask: no name server: no name server can be used"},
		{wrap("send", "a:1", errors.New("reset")), CodeConnect, "send at a:1: no connection: reset"},
		{invalid("close", errors.Join(errors.New("one"), wrap("commit", "", context.DeadlineExceeded))), CodeTimeout,
			"close: one\ncommit: no response in time: context deadline exceeded"},
		{&Error{Code: CodeTimeout, Op: "send", MaybeStored: true}, CodeTimeout, "send: no response in time (the message may be stored)"},
		{RetryAfter(3*time.Second, nil), CodeClient, "again after 3s"},
		{DeadLetter(nil), CodeClient, "dead letter"},
		{DeadLetter(errors.New("never")), CodeClient, "never"},
		{BatchError{nil, errors.New("one"), errors.New("two")}, CodeClient, "one\ntwo"},
	} {
		if CodeOf(test.err) != test.code {
			t.Errorf("%v: code %v, want %v", test.err, CodeOf(test.err), test.code)
		}
		if test.err != nil && test.err.Error() != test.text {
			t.Errorf("text %q, want %q", test.err, test.text)
		}
	}
}

func TestStartString(t *testing.T) {
	t.Parallel()
	for want, s := range map[string]Start{
		"beginning": Beginning(), "latest": Latest(), "offset 7": AtOffset(7), "committed": Committed(),
		"time 2026-01-31T08:00:00Z": AtTime(time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC)),
	} {
		if s.String() != want {
			t.Errorf("%q, want %q", s, want)
		}
	}
}
