// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const hostA, hostB = "127.77.0.1", "127.77.0.2"

func orPanic[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// connected returns the ends of a connection from hostA to a host, which leads to hostB.
func connected(t *testing.T, site *Site, host string) (near, far net.Conn) {
	l := orPanic(site.Process(hostB).Listen(t.Context(), "tcp", ":0"))
	_, port, _ := net.SplitHostPort(l.Addr().String())
	near = orPanic(site.Process(hostA).Dial(t.Context(), host+":"+port))
	return near, orPanic(l.Accept())
}

func takes(t *testing.T, what string, want time.Duration, f func()) {
	t.Helper()
	began := time.Now()
	f()
	if took := time.Since(began); (took - want).Abs() > want/20 {
		t.Errorf("%s takes %s, want %s", what, took, want)
	}
}

func TestConnectionsShareASlowLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		site := NewSite()
		restore := site.Slow(From(hostA), Link{Delay: 100 * time.Millisecond, BytesPerSecond: 100_000})
		transfer := func(bytes int) {
			near, far := connected(t, site, hostB)
			go func() { orPanic(near.Write(make([]byte, bytes))) }()
			orPanic(io.ReadFull(far, make([]byte, bytes)))
		}
		takes(t, "one transfer", 10*time.Second, func() { transfer(1e6) })
		go transfer(1e6)
		takes(t, "a heartbeat beside a transfer", 100*time.Millisecond, func() { transfer(10) })
		takes(t, "one of two transfers", 20*time.Second, func() { transfer(1e6) })

		near, _ := connected(t, site, hostB)
		_ = near.SetDeadline(time.Now().Add(time.Second))
		if n, err := near.Write(make([]byte, 1e6)); n == 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a write beyond its deadline returns %d, %v", n, err)
		}
		restore()
		takes(t, "a transfer after the repair", 2*Latency, func() { transfer(1e6) })
	})
}

// transit returns the time that one byte takes from one end of a connection to the other.
func transit(from, to net.Conn) time.Duration {
	began := time.Now()
	orPanic(from.Write([]byte{1}))
	orPanic(to.Read(make([]byte, 1)))
	return time.Since(began)
}

func TestLostPacketsArriveLateAndInOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		site := NewSite()
		near, far := connected(t, site, hostB)
		site.Slow(Between(hostA, hostB), Link{Loss: 0.2})
		counts := map[time.Duration]int{} // The key is the time that retransmissions have added.
		for range 1000 {
			counts[transit(near, far)-Latency]++
		}
		for added, want := range map[time.Duration]int{0: 800, firstRetransmission: 160, 3 * firstRetransmission: 32} {
			if got := counts[added]; got < want*2/3 || got > want*4/3 {
				t.Errorf("%d packets are %s late, want about %d", got, added, want)
			}
		}

		const text = "a lost packet holds back the packets behind it"
		for _, b := range []byte(text) {
			orPanic(far.Write([]byte{b}))
		}
		got := make([]byte, len(text))
		orPanic(io.ReadFull(near, got))
		if string(got) != text {
			t.Errorf("the peer reads %q", got)
		}

		began := time.Now()
		for range 100 {
			connected(t, site, hostB)
		}
		if took := time.Since(began); took < 30*time.Second || took > 90*time.Second {
			t.Errorf("100 handshakes take %s, want about 56 s", took)
		}
	})
}

func TestLinkFlaps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		site := NewSite()
		near, far := connected(t, site, hostB)
		stop := site.Flap(Between(hostB, hostA), 2*time.Second, 3*time.Second)
		synctest.Wait()
		takes(t, "a packet in the first cut", 2*time.Second, func() { transit(near, far) })
		takes(t, "a packet between two cuts", Latency, func() { transit(near, far) })
		time.Sleep(4 * time.Second)
		takes(t, "a packet in the second cut", time.Second, func() { transit(far, near) })
		time.Sleep(4 * time.Second)
		stop()
		takes(t, "a packet after the end", Latency, func() { transit(near, far) })
	})
}

func TestOpenConnectionsAreCounted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		site := NewSite()
		connected(t, site, hostB)
		_, far := connected(t, site, hostB)
		_ = far.Close()
		if a, b := site.Connections(From(hostA)), site.Connections(From(hostB)); a != 1 || b != 0 {
			t.Errorf("the hosts have dialed %d and %d open connections, want 1 and 0", a, b)
		}
	})
}

func TestNamesResolveLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		site := NewSite()
		site.SetName("b.invalid", hostB)
		site.SetLookupTime(5 * time.Second)
		takes(t, "connecting", 5*time.Second, func() { connected(t, site, "b.invalid") })
	})
}

func TestDiskIsSlowAndHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := NewSite().NewMachine(hostA)
		m.Start()
		file := openOn(m)
		sync := func(want error) func() {
			return func() {
				if err := file.Sync(); !errors.Is(err, want) {
					t.Errorf("the sync returns %v, want %v", err, want)
				}
			}
		}
		hang := func(faultfs.Op) time.Duration { return faultfs.Forever }
		m.Disk.Delay(func(faultfs.Op) time.Duration { return time.Second })
		takes(t, "a slow sync", time.Second, sync(nil))
		m.Disk.Delay(hang)
		time.AfterFunc(time.Hour, func() { m.Disk.Delay(nil) })
		takes(t, "a sync until the repair", time.Hour, sync(nil))
		m.Disk.Delay(hang)
		time.AfterFunc(time.Minute, m.Kill)
		takes(t, "a sync until the kill", time.Minute, sync(faultfs.ErrPowerCut))
	})
}

func openOn(m *Machine) vfs.File {
	return orPanic(m.Disk.Open(orPanic("/data/file", m.Disk.MkdirAll("/data")), os.O_RDWR|os.O_CREATE))
}

func TestSpaceAndDescriptorsRunOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := NewSite().NewMachine(hostA)
		env, file := m.Start(), openOn(m)
		m.Disk.Fill(1e6, 88)
		_, err := file.WriteAt(make([]byte, 130_000), 0)
		if level := orPanic(m.Disk.Usage("/data")).Ratio(); level != 0.88 || !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("the level is %v, and a write of 13 %% returns %v", level, err)
		}
		restore := m.ExhaustDescriptors()
		_, openErr := m.Disk.Open("/data/file", os.O_RDONLY)
		if _, err := env.Dial(t.Context(), hostB+":1"); !errors.Is(err, syscall.EMFILE) || !errors.Is(openErr, syscall.EMFILE) {
			t.Errorf("dial returns %v, and open %v", err, openErr)
		}
		restore()
		openOn(m)
	})
}
