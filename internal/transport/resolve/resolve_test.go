// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package resolve

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// world is a DNS server with one name, and a network.
type world struct {
	mu      sync.Mutex
	addrs   []string      // of the name; none: it does not exist
	delay   time.Duration // of each answer
	lookups int
	silent  string   // address at which attempts to connect time out
	dialled []string // addresses
}

func (w *world) set(delay time.Duration, addrs ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delay, w.addrs = delay, addrs
}

func (w *world) lookup(_ context.Context, host string) (ips []netip.Addr, err error) {
	w.mu.Lock()
	w.lookups++
	delay, addrs := w.delay, w.addrs
	w.mu.Unlock()
	time.Sleep(delay)
	for _, a := range addrs {
		ips = append(ips, netip.MustParseAddr(a))
	}
	if ips == nil {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return ips, nil
}

func (w *world) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	w.dialled = append(w.dialled, addr)
	switch {
	case addr == w.silent:
		<-ctx.Done()
		return nil, ctx.Err()
	case strings.HasSuffix(addr, ":1"):
		return nil, syscall.ECONNREFUSED
	}
	conn, _ := net.Pipe()
	return conn, nil
}

// inWorld runs a test with virtual time. Its dial has a limit of a second.
func inWorld(t *testing.T, test func(t *testing.T, w *world, dial func(addr string) (net.Conn, error))) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := new(world)
		c := New(w.lookup)
		test(t, w, func(addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return c.Dial(ctx, w, addr)
		})
		time.Sleep(time.Minute) // look-ups end
	})
}

func TestLookupOutlastsTheDial(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world, dial func(string) (net.Conn, error)) {
		w.set(5500*time.Millisecond, "192.0.2.1")
		for range 5 {
			if _, err := dial("a:9876"); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "no DNS server has answered") {
				t.Fatalf("before the answer: %v", err)
			}
		}
		if _, err := dial("a:9876"); err != nil || w.lookups != 1 {
			t.Fatalf("%d look-ups, error %v", w.lookups, err)
		}
		time.Sleep(time.Hour)
		began := time.Now()
		if _, err := dial("a:9876"); err != nil || time.Since(began) > promptAnswer {
			t.Errorf("with a last good address: error %v after %v", err, time.Since(began))
		}
	})
}

func TestAbsentServerCausesFewLookups(t *testing.T) {
	for what, addrs := range map[string][]string{"the name does not exist": nil, "the port refuses": {"192.0.2.1"}} {
		t.Run(what, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world, dial func(string) (net.Conn, error)) {
				w.set(0, addrs...)
				for range 6000 {
					if _, err := dial("a:1"); err == nil || addrs != nil && !errors.Is(err, syscall.ECONNREFUSED) {
						t.Fatalf("error %v", err)
					}
					time.Sleep(10 * time.Millisecond)
				}
				if w.lookups > 20 {
					t.Errorf("%d look-ups in a minute", w.lookups)
				}
				w.set(0, "192.0.2.2")
				time.Sleep(maxPause)
				if _, err := dial("a:9876"); err != nil || w.dialled[len(w.dialled)-1] != "192.0.2.2:9876" {
					t.Errorf("after its return: error %v", err)
				}
			})
		})
	}
}

func TestUnconfirmedConnections(t *testing.T) {
	for answer, wantClosed := range map[string]bool{"192.0.2.1": false, "192.0.2.2": true} {
		t.Run(answer, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world, dial func(string) (net.Conn, error)) {
				w.set(0, "192.0.2.1")
				if _, err := dial("a:9876"); err != nil {
					t.Fatal(err)
				}
				w.set(0)
				time.Sleep(time.Minute)
				conn, err := dial("a:9876")
				if err != nil {
					t.Fatalf("the last good address is not used: %v", err)
				}
				time.Sleep(time.Minute)
				w.set(0, answer)
				_ = conn.SetReadDeadline(time.Now().Add(2 * maxPause))
				if _, err := conn.Read(make([]byte, 1)); errors.Is(err, io.ErrClosedPipe) != wantClosed {
					t.Errorf("read: %v", err)
				}
			})
		})
	}
}

func TestAddressThatWorksIsTriedFirst(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world, dial func(string) (net.Conn, error)) {
		w.set(0, "2001:db8::1", "::ffff:192.0.2.1")
		w.silent = "[2001:db8::1]:9876"
		for _, addr := range []string{"a:9876", "a:9876", "192.0.2.9:9876"} {
			if _, err := dial(addr); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}
		if want := []string{w.silent, "192.0.2.1:9876", "192.0.2.1:9876", "192.0.2.9:9876"}; !slices.Equal(w.dialled, want) || w.lookups != 2 {
			t.Errorf("%d look-ups, dialled %v", w.lookups, w.dialled)
		}
	})
}

func TestClosedConnectionIsNoticed(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	before := connection{Conn: conn}.closed()
	_ = conn.Close()
	if after := (connection{Conn: conn}).closed(); before || !after {
		t.Errorf("closed: %t before Close, %t after it", before, after)
	}
}
