// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"errors"
	"math"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

// sender is a waiter that keeps everything that it is told.
type sender struct {
	mu      sync.Mutex
	results []Appended
}

func (s *sender) Appended(a *Appended) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.results = append(s.results, *a)
}

func (*sender) Flush() {}

func (s *sender) statuses() (list []Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.results {
		list = append(list, a.Status)
	}
	return list
}

// releasingLog is a log in virtual time with one queue.
type releasingLog struct {
	*testLog
	t     *testing.T
	disk  *faultfs.Disk
	queue Counter
}

// eachReleasingLog runs a test with async and with sync flush.
func eachReleasingLog(t *testing.T, name string, policy Release, test func(*releasingLog)) {
	t.Run(name, func(t *testing.T) {
		eachFlush(t, func(t *testing.T, syncFlush bool) {
			synctest.Test(t, func(t *testing.T) {
				l := &releasingLog{t: t, disk: faultfs.NewDisk()}
				l.testLog = newLog(t, l.disk, func(c *Config) { c.Sync = syncFlush })
				l.Start(0)
				l.SetRelease(policy)
				test(l)
			})
		})
	})
}

// send appends a message, and returns when it is as durable as configured.
func (l *releasingLog) send(noWait bool) *sender {
	l.t.Helper()
	s := new(sender)
	if _, err := l.Append(&l.queue, []Draft{draft("0123456789")}, s, noWait); err != nil {
		l.t.Fatal(err)
	}
	l.Commit()
	l.Drain()
	return s
}

// expect checks up to which offset the log is readable, and what a sender has been told.
func (l *releasingLog) expect(situation string, readable int64, s *sender, told ...Status) {
	l.t.Helper()
	synctest.Wait()
	if got := s.statuses(); l.Confirmed() != readable || !slices.Equal(got, told) {
		l.t.Errorf("%s: readable up to %d, statuses %v; want %d, %v", situation, l.Confirmed(), got, readable, told)
	}
}

func TestWhenAMessageIsReleased(t *testing.T) {
	t.Parallel()
	waits := Release{Wait: true}
	limited := Release{Wait: true, Timeout: time.Second}
	keeps := Release{Wait: true, Keep: true, Timeout: time.Second}
	nothing := func(*releasingLog) {}
	confirm := func(l *releasingLog) { l.Confirm(l.Max()) }
	closeLog := func(l *releasingLog) { _ = l.Close() }
	sleep := func(d time.Duration) func(*releasingLog) { return func(*releasingLog) { time.Sleep(d) } }
	change := func(policy Release) func(*releasingLog) { return func(l *releasingLog) { l.SetRelease(policy) } }
	for _, row := range []struct {
		situation string
		policy    Release
		event     func(*releasingLog)
		readable  bool
		told      []Status
	}{
		{"no followers", Release{}, nothing, true, []Status{OK}},
		{"too few followers", Release{Few: true}, nothing, true, []Status{SlaveNotAvailable}},
		{"no confirmation", waits, sleep(time.Minute), false, nil},
		{"a confirmation", waits, confirm, true, []Status{OK}},
		{"a confirmation by too few", Release{Wait: true, Few: true}, confirm, true, []Status{SlaveNotAvailable}},
		{"one byte is missing", waits, func(l *releasingLog) { l.Confirm(l.Max() - 1) }, false, nil},
		{"ReleaseTo", keeps, func(l *releasingLog) { l.ReleaseTo(l.Max()) }, true, []Status{OK}},
		{"ConfirmWith", waits, func(l *releasingLog) {
			l.ConfirmWith(func() int64 { return math.MaxInt64 })
		}, true, []Status{OK}},
		{"ConfirmWith a lower offset", waits, func(l *releasingLog) { l.ConfirmWith(func() int64 { return 1 }) }, false, nil},
		{"before the timeout", limited, sleep(time.Second - 1), false, nil},
		{"at the timeout", limited, sleep(time.Second), true, []Status{FlushSlaveTimeout}},
		{"kept before the timeout", keeps, sleep(time.Second - 1), false, nil},
		{"kept at the timeout", keeps, sleep(time.Second), false, []Status{FlushSlaveTimeout}},
		{"kept without a timeout", Release{Wait: true, Keep: true}, sleep(time.Minute), false, nil},
		{"kept after the timeout is turned off", keeps, func(l *releasingLog) {
			l.SetRelease(Release{Wait: true, Keep: true})
			time.Sleep(time.Minute)
		}, false, nil},
		{"confirmed after the timeout", keeps, func(l *releasingLog) {
			time.Sleep(time.Minute)
			confirm(l)
		}, true, []Status{FlushSlaveTimeout}},
		{"the log is closed", waits, closeLog, true, []Status{FlushSlaveTimeout}},
		{"kept when the log is closed", keeps, closeLog, false, []Status{ServiceNotAvailable}},
		{"the followers are not needed any more", waits, change(Release{}), true, []Status{OK}},
		{"Keep without Wait", keeps, change(Release{Keep: true}), true, []Status{OK}},
		{"no longer the master", keeps,
			change(Release{Wait: true, Keep: true, Timeout: time.Hour, Failed: errors.New("deposed")}),
			false, []Status{ServiceNotAvailable}},
		{"FailWaiting", keeps, func(l *releasingLog) {
			l.FailWaiting(ServiceNotAvailable, errors.New("isolated"))
			time.Sleep(time.Minute)
		}, false, []Status{ServiceNotAvailable}},
	} {
		eachReleasingLog(t, row.situation, row.policy, func(l *releasingLog) {
			s := l.send(false)
			readable := int64(0)
			if row.readable {
				readable = l.Max()
			}
			row.event(l)
			l.expect("after the event", readable, s, row.told...)
		})
	}
}

func TestEachMessageHasItsOwnTimeout(t *testing.T) {
	t.Parallel()
	eachReleasingLog(t, "kept", Release{Wait: true, Keep: true, Timeout: 2 * time.Second}, func(l *releasingLog) {
		first := l.send(false)
		time.Sleep(time.Second)
		second := l.send(false)
		l.expect("a sender that does not wait", 0, l.send(true), OK)
		time.Sleep(time.Second)
		l.expect("the first message", 0, first, FlushSlaveTimeout)
		l.expect("the second message", 0, second)
		time.Sleep(time.Second)
		l.expect("the second message, later", 0, second, FlushSlaveTimeout)
	})
}

func TestCutRemovesOnlyUnreleasedMessages(t *testing.T) {
	t.Parallel()
	keeps := Release{Wait: true, Keep: true}
	eachReleasingLog(t, "within the unreleased part", keeps, func(l *releasingLog) {
		l.send(false)
		size := l.Max()
		l.Confirm(size)
		kept := l.send(false)
		l.send(true)
		l.Confirm(3*size - 1) // releases the second message, and is beyond the cut
		for _, off := range []int64{0, size, 3*size + 1} {
			if err := l.Cut(off); !errors.Is(err, ErrPosition) {
				l.t.Errorf("a cut at %d: %v", off, err)
			}
		}
		if err := l.Cut(2 * size); err != nil || l.Max() != 2*size {
			l.t.Fatalf("the log ends at %d after the cut, want %d; %v", l.Max(), 2*size, err)
		}
		l.expect("the message before the cut", 2*size, kept, OK)

		rest := make([]byte, size)
		if _, err := l.Files().ReadAt(rest, 2*size); err != nil || slices.Max(rest) != 0 {
			l.t.Errorf("the file has %q behind the cut; %v", rest, err)
		}

		next := new(sender) // shorter than the message that it replaces, so the old confirmation would cover it
		if _, err := l.Append(&l.queue, []Draft{draft("0")}, next, false); err != nil {
			l.t.Fatal(err)
		}
		l.Drain()
		l.expect("a new message", 2*size, next)
		l.Confirm(l.Max())
		l.expect("the confirmed new message", l.Max(), next, OK)
		if got := next.results[0]; got.QueueOffset != 2 || got.PhysicalOffset != 2*size {
			l.t.Errorf("the new message has the offsets %d and %d", got.QueueOffset, got.PhysicalOffset)
		}
	})

	eachReleasingLog(t, "within a group", keeps, func(l *releasingLog) {
		l.send(true)
		size := l.Max()
		if _, err := l.Append(&l.queue, slices.Repeat([]Draft{draft("0123456789")}, 2), new(sender), true); err != nil {
			l.t.Fatal(err)
		}
		if !l.cfg.Sync && l.Cut(size) == nil { // with sync flush, the log may have written the records already
			l.t.Error("the log is cut while records wait to be written")
		}
		l.Drain()
		if err := l.Cut(2 * size); err != nil {
			l.t.Fatal(err)
		}
		l.ReleaseTo(2 * size)
		if l.Confirmed() != 2*size || !slices.Equal(l.dispatched, []int64{0, size}) {
			l.t.Errorf("readable up to %d, with records at %v", l.Confirmed(), l.dispatched)
		}
	})

	for name, fails := range map[string]func(faultfs.Op) bool{
		"every change fails": func(faultfs.Op) bool { return true },
		"syncs fail":         faultfs.Op.Syncs,
		"only syncs succeed": func(op faultfs.Op) bool { return !op.Syncs() },
	} {
		eachReleasingLog(t, name, keeps, func(l *releasingLog) {
			l.send(true)
			size := l.Max()
			l.send(true)
			synctest.Wait()
			l.disk.FailWrites(func(op faultfs.Op) error {
				if fails(op) {
					return errors.New("planned failure")
				}
				return nil
			})
			first := l.Cut(size)
			l.disk.FailWrites(nil)
			again := l.Cut(size)
			_, appending := l.Append(&l.queue, []Draft{draft("0")}, new(sender), false)
			if first == nil || again == nil || appending == nil {
				l.t.Errorf("the old record may still be on disk, but the errors are %v, %v and %v", first, again, appending)
			}
		})
	}
}
