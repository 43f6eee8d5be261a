// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

func eachFlush(t *testing.T, test func(t *testing.T, sync bool)) {
	t.Run("async", func(t *testing.T) { test(t, false) })
	t.Run("sync", func(t *testing.T) { test(t, true) })
}

// Messages that wait for followers count towards the limit of pending bytes.
func TestWaitingGroupsAreLimited(t *testing.T) {
	t.Parallel()
	eachFlush(t, func(t *testing.T, sync bool) {
		written := make(chan struct{}, 100)
		l := newLog(t, faultfs.NewDisk(), func(c *Config) {
			c.Sync, c.PendingBytes = sync, 2000
			c.Written = func(int64, int64) { written <- struct{}{} }
		})
		l.Start(0)
		l.SetRelease(Release{Wait: true})
		var a answers
		c := &Counter{}
		accepted := int32(0)
		for range 100 {
			status, err := l.Append(c, []Draft{draft("0123456789")}, answer{&a, "m"}, false)
			if err != nil {
				if status != Busy || !errors.Is(err, ErrSlavesBusy) {
					t.Fatal(status, err)
				}
				break
			}
			accepted++
			l.Commit()
			<-written
		}
		if accepted < 10 || accepted == 100 {
			t.Errorf("%d messages of 100 bytes were accepted, the limit is 2000 bytes", accepted)
		}
		if n := a.n.Load(); n > 0 || l.Confirmed() > 0 {
			t.Errorf("%d senders were notified, %d bytes are visible", n, l.Confirmed())
		}
		l.Confirm(l.Max())
		a.wait(t, accepted)
		if _, err := l.Append(c, []Draft{draft("0123456789")}, answer{&a, "m"}, false); err != nil {
			t.Errorf("after the followers have everything: %v", err)
		}
		l.Confirm(1 << 20)
	})
}

// When no message will be confirmed any longer, nobody waits: neither senders whose messages are in the log, nor later ones.
func TestNobodyWaitsForFollowersThatWillNotConfirm(t *testing.T) {
	t.Parallel()
	eachFlush(t, func(t *testing.T, sync bool) {
		l := newLog(t, faultfs.NewDisk(), func(c *Config) { c.Sync = sync })
		l.Start(0)
		l.SetRelease(Release{Wait: true, Keep: true, Timeout: time.Hour})
		c := &Counter{}
		send := func() *result {
			t.Helper()
			r := &result{end: make(chan struct{}, 1)}
			if _, err := l.Append(c, []Draft{draft("0123456789")}, r, false); err != nil {
				t.Fatal(err)
			}
			l.Commit()
			return r
		}
		before := send()
		l.SetRelease(Release{Wait: true, Keep: true, Failed: errors.New("no longer the master")})
		for _, r := range []*result{before, send(), send()} {
			<-r.end
			if r.status != ServiceNotAvailable {
				t.Errorf("status %v", r.status)
			}
		}
		if l.Confirmed() > 0 {
			t.Error("unconfirmed messages are visible")
		}
	})
}

// result is a waiter that counts its calls.
type result struct {
	calls  atomic.Int32
	status Status
	end    chan struct{}
}

func (r *result) Appended(a *Appended) { r.status = a.Status; r.calls.Add(1) }
func (r *result) Flush()               { r.end <- struct{}{} }

// While policies change, followers confirm and senders append, all at the same time, groups are dispatched in order, by one
// goroutine at a time, and each sender is notified once.
func TestReleaseConcurrently(t *testing.T) {
	t.Parallel()
	eachFlush(t, func(t *testing.T, sync_ bool) {
		var dispatching atomic.Int32
		var ends []int64
		l := newLog(t, faultfs.NewDisk(), func(c *Config) {
			c.Sync = sync_
			c.Dispatch = func(entries []Entry, end int64) {
				if dispatching.Add(1) > 1 {
					t.Error("two groups are dispatched at the same time")
				}
				for i := range entries {
					ends = append(ends, entries[i].PhysicalOffset)
				}
				dispatching.Add(-1)
			}
		})
		l.Start(0)
		const senders, each = 4, 150
		var sending, others sync.WaitGroup
		stop := make(chan struct{})
		repeat := func(seed uint64, do func(rng *rand.Rand)) {
			others.Go(func() {
				rng := rand.New(rand.NewPCG(seed, 0))
				for {
					select {
					case <-stop:
						return
					case <-time.After(time.Duration(rng.IntN(200)) * time.Microsecond):
						do(rng)
					}
				}
			})
		}
		for seed := range uint64(2) {
			repeat(seed, func(rng *rand.Rand) { l.Confirm(l.Max() - int64(rng.IntN(300))) })
		}
		repeat(2, func(*rand.Rand) { l.Confirm(l.Max()) })
		policies := []Release{{}, {Wait: true}, {Few: true}, {Wait: true, Few: true}, {Wait: true, Timeout: time.Millisecond}}
		repeat(3, func(rng *rand.Rand) { l.SetRelease(policies[rng.IntN(len(policies))]) })
		for range senders {
			sending.Go(func() {
				c := &Counter{}
				r := &result{end: make(chan struct{}, 1)}
				for i := range int32(each) {
					if _, err := l.Append(c, []Draft{draft("x")}, r, i%5 == 0); err != nil {
						t.Error(err)
						return
					}
					l.Commit()
					<-r.end
					if n := r.calls.Load(); n != i+1 || !r.status.Stored() {
						t.Errorf("append %d: %d results, the last is %v", i, n, r.status)
					}
				}
			})
		}
		sending.Wait()
		close(stop)
		others.Wait()
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		if len(ends) != senders*each || !slices.IsSorted(ends) {
			t.Errorf("%d of %d records are dispatched, in order: %v", len(ends), senders*each, slices.IsSorted(ends))
		}
	})
}
