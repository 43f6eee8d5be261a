// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"bytes"
	"context"
	stdlog "log"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// If a broker cannot be reached, there is one warning and not one for each of its queues.
func TestUnreachableBrokerIsLoggedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		s := &session{ctx: t.Context(), cfg: clusterConfig{logger: slog.New(slog.NewTextHandler(&log, nil))}}
		for queue := range 8 {
			s.logFailure("pull failed", &Error{Code: CodeConnect, Addr: "a:1"}, "queue", queue)
			s.logFailure("pull failed", &Error{Code: CodeSystemError, Addr: "a:1"}, "queue", queue)
		}
		s.logFailure("pull failed", &Error{Code: CodeConnect, Addr: "b:1"})
		if n := strings.Count(log.String(), "no connection"); n != 2 {
			t.Errorf("%d warnings about connections, want one for each broker:\n%s", n, log.String())
		}
		if n := strings.Count(log.String(), "SYSTEM_ERROR"); n != 8 {
			t.Errorf("%d warnings about responses, want 8", n)
		}
	})
}

// A heartbeat after UNREGISTER_CLIENT would make the client a member again, until the broker notices that the connection is closed.
func TestNoHeartbeatAfterUnregistering(t *testing.T) {
	t.Parallel()
	s := newScripted(t, "a")
	c := s.consumer(func(context.Context, *Received) error { return nil })
	broker := s.brokers["a"]
	before := make(chan int, 1)
	broker.on(protocol.UnregisterClient, func(x *remoting.Exchange) {
		before <- len(broker.requests(protocol.HeartBeat))
		c.s.requestHeartbeat() // as after a change of a route
		after(100*time.Millisecond, code(protocol.Success))(x)
	})
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if n := <-before; len(broker.requests(protocol.HeartBeat)) != n {
		t.Error("a heartbeat was sent after the client had unregistered")
	}
}

// This test replaces the default logger, so it does not run in parallel.
func TestRefusedConsumerLogsWithoutALogger(t *testing.T) {
	var log bytes.Buffer
	defer stdlog.SetOutput(stdlog.Writer()) // SetDefault redirects package log too.
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
	s := newScripted(t, "a", "b")
	for _, b := range s.brokers {
		b.on(protocol.HeartBeat, code(protocol.NoPermission))
	}
	c := s.consumer(func(context.Context, *Received) error { return nil })
	c.s.sendHeartbeats(t.Context())
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if strings.Count(log.String(), "refuses the consumer") != 1 || !strings.Contains(log.String(), "NO_PERMISSION") {
		t.Errorf("want one error with the broker's response:\n%s", &log)
	}
}
