// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package registration

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// A name server restarts. The broker registers soon after its return, however the connection broke: until then, routes lack the broker.
func TestPausesBetweenAttempts(t *testing.T) {
	t.Parallel()
	reset := errors.New("connection reset by peer")
	const ms = time.Millisecond
	for _, tt := range []struct {
		name   string
		errs   []error // of the attempts to connect
		pauses []time.Duration
	}{
		{"its port is closed", []error{syscall.ECONNREFUSED}, []time.Duration{20 * ms, 40 * ms, 50 * ms, 50 * ms}},
		{"a connection breaks before its port is closed", []error{reset, syscall.ECONNREFUSED}, []time.Duration{20 * ms, 40 * ms, 50 * ms, 50 * ms}},
		{"it cannot be reached", []error{syscall.EHOSTUNREACH}, []time.Duration{20 * ms, 40 * ms, 80 * ms, 160 * ms, 320 * ms, 500 * ms, 500 * ms}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				var attempts []time.Time
				client := remoting.NewClient(nil, func(context.Context, string) (net.Conn, error) {
					attempts = append(attempts, time.Now())
					if len(attempts) > len(tt.pauses) {
						cancel()
					}
					return nil, tt.errs[min(len(attempts), len(tt.errs))-1]
				}, remoting.DefaultConfig())
				defer client.Close()
				r := New(Options{
					Logger: slog.New(slog.DiscardHandler), Client: client,
					Config: func() *Config { return &Config{Addrs: []string{"127.0.0.1:9876"}} }, Broker: func() Broker { return Broker{} },
				})
				if err := r.Run(ctx); err != nil {
					t.Error(err)
				}
				var pauses []time.Duration
				for i := range tt.pauses {
					pauses = append(pauses, attempts[i+1].Sub(attempts[i]))
				}
				if !slices.Equal(pauses, tt.pauses) {
					t.Errorf("pauses %v, want %v", pauses, tt.pauses)
				}
			})
		})
	}
}

// requests reports requests, which are answered with success.
type requests chan struct{}

func (n requests) ServeCommand(x *remoting.Exchange) {
	x.ReplyTo().Queue(&remoting.Command{})
	select {
	case n <- struct{}{}:
	default:
	}
}

// The process of a name server ends when it has just answered a registration, and another one is started at its address. The broker
// registers with that at once, and not when the next registration is due.
func TestNameServerIsReplaced(t *testing.T) {
	t.Parallel()
	topics, err := topic.Open(topic.Options{
		Path: filepath.Join(t.TempDir(), "topics.json"), Logger: slog.New(slog.DiscardHandler), Cluster: "DefaultCluster", Broker: "broker-a",
		AutoCreate: func() bool { return true }, AllowMixed: func() bool { return false },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { topics.Close() })
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	serve := func(l net.Listener) (*remoting.Server, requests) {
		n := make(requests, 1)
		s := remoting.NewServer(n, remoting.DefaultConfig())
		running.Go(func() { _ = s.Serve(l) })
		t.Cleanup(func() { _ = s.Close() })
		return s, n
	}
	l := testport.Listen(t)
	addr := l.Addr().String()
	first, _ := serve(l)
	client := remoting.NewClient(nil, nil, remoting.DefaultConfig())
	defer client.Close()
	second := make(chan requests, 1)
	var replace sync.Once
	r := New(Options{
		Logger: slog.New(slog.DiscardHandler), Client: client, Topics: topics,
		Config: func() *Config {
			return &Config{Addrs: []string{addr}, Period: maxPeriod, Timeout: maxPeriod, ForceRegister: true}
		},
		Broker: func() Broker { return Broker{Cluster: "DefaultCluster", Name: "broker-a", Addr: "127.0.0.1:10911"} },
		Registered: func(string, string) {
			replace.Do(func() {
				conn := client.Current(addr)
				_ = first.Close()
				<-conn.Done()
				_, n := serve(testport.ListenAt(t, addr))
				second <- n
			})
		},
	})
	running.Go(func() { _ = r.Run(t.Context()) })
	defer r.Stop()
	n := <-second
	select {
	case <-n:
	case <-time.After(maxPeriod / 2):
		t.Error("the broker does not register with the new process")
	}
}
