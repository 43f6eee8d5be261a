// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statelog

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// memoryLog is a log whose records are 10 bytes long.
type memoryLog struct {
	mu       sync.Mutex
	records  []message.Record
	waiting  []store.Waiter
	released int64
	full     bool
}

func (l *memoryLog) AppendState(content []byte, _ netip.AddrPort, w store.Waiter) {
	l.mu.Lock()
	full := l.full
	if !full {
		l.records = append(l.records, message.Record{
			PhysicalOffset: int64(len(l.records)) * 10, SysFlag: message.TransactionRollback, Topic: []byte(store.StateTopic), Body: content,
		})
		l.waiting = append(l.waiting, w)
	}
	l.mu.Unlock()
	if full {
		w.Appended(&store.Appended{Status: store.ServiceNotAvailable, Err: errors.New("disk full")})
		w.Flush()
	}
}

func (l *memoryLog) Commit() {}

// release notifies the waiters of all records.
func (l *memoryLog) release(s store.Status) {
	l.mu.Lock()
	waiting := l.waiting
	l.waiting, l.released = nil, int64(len(l.records))*10
	l.mu.Unlock()
	for _, w := range waiting {
		w.Appended(&store.Appended{Status: s})
		w.Flush()
	}
}

func (l *memoryLog) Released() int64 { return l.released }

func (l *memoryLog) EachRecord(from int64, use func(*message.Record) bool) error {
	for i := range l.records {
		if r := &l.records[i]; r.PhysicalOffset >= from && !use(r) {
			break
		}
	}
	return nil
}

func (l *memoryLog) contents() string {
	var all []string
	for i := range l.records {
		all = append(all, strings.ReplaceAll(string(l.records[i].Body), "\n", ":"))
	}
	return strings.Join(all, " ")
}

func TestRecorder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &memoryLog{}
		r := NewRecorder(l, netip.AddrPort{})
		term := NewTerm(TermDeps{Recorder: r})
		term.Begin()
		term.Write(Topic, []byte("a"))
		if err := r.Wait(); err != nil || len(l.records) > 0 {
			t.Fatalf("before Start: %v, %s", err, l.contents())
		}
		r.Start()
		<-r.Started()
		wait := func(s store.Status) error {
			done := make(chan error, 1)
			go func() { done <- r.Wait() }()
			synctest.Wait()
			if len(done) > 0 && len(l.waiting) > 0 {
				t.Error("Wait returned before the record was committed")
			}
			l.release(s)
			return <-done
		}
		r.append(Topic, []byte("b"))
		if err := wait(store.OK); err != nil {
			t.Error(err)
		}
		r.append(Topic, []byte("c"))
		if err := wait(store.FlushSlaveTimeout); err == nil {
			t.Error("no error although the slaves did not confirm the record")
		}
		l.full = true
		r.append(Group, []byte("lost"))
		if err := wait(store.OK); err == nil {
			t.Error("no error although the record was not written")
		}
		l.full = false
		r.append(Group, []byte("d"))
		if err := wait(store.OK); err != nil {
			t.Error(err)
		}
		if want := "topic:b topic:c reload: group:d"; l.contents() != want {
			t.Errorf("the log has %s, want %s", l.contents(), want)
		}
	})
}

// A slave copies the tables, which contain everything below some offset, while records arrive. Then it becomes the master.
func TestApplier(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &memoryLog{}
		r := NewRecorder(l, netip.AddrPort{})
		r.Start()
		var mu sync.Mutex
		var applied []string
		a := NewApplier(l, func(_ string, change []byte, _ int64) error {
			mu.Lock()
			defer mu.Unlock()
			applied = append(applied, string(change))
			return nil
		}, func(f *Failure) { t.Error(f) })
		arrive := func(changes ...string) {
			for _, change := range changes {
				r.append(Topic, []byte(change))
				a.Add(l.records[len(l.records)-1].Body, l.records[len(l.records)-1].PhysicalOffset)
			}
			l.release(store.OK)
			synctest.Wait()
		}
		check := func(want string) {
			t.Helper()
			mu.Lock()
			defer mu.Unlock()
			if got := strings.Join(applied, ""); got != want {
				t.Errorf("applied %q, want %q", got, want)
			}
		}
		arrive("0")
		a.Start()
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- a.Run(ctx) }()
		arrive("1", "2")
		check("12")
		a.Hold()
		arrive("3", "4", "5")
		check("12")
		if at := a.Applied(); at != 30 {
			t.Errorf("applied up to %d, want 30", at)
		}
		a.Continue(40) // the tables have 3
		synctest.Wait()
		check("1245")
		if at := a.Applied(); at != 60 {
			t.Errorf("applied up to %d, want 60", at)
		}
		a.Hold()
		arrive("6")
		cancel()
		<-ended
		r.append(Topic, []byte("7")) // not committed
		if err := a.Finish(); err != nil {
			t.Error(err)
		}
		check("124567")
		arrive("8") // its own change
		check("124567")
	})
}

// A slave has copied the tables of a master whose log was longer. The next master continues the log at an earlier position.
func TestApplierFollowsNextMaster(t *testing.T) {
	t.Parallel()
	applied := ""
	a := NewApplier(&memoryLog{}, func(_ string, change []byte, _ int64) error {
		applied += string(change)
		return nil
	}, func(f *Failure) { t.Error(f) })
	a.Start()
	a.Continue(100)
	a.Add(Encode(Topic, []byte("1")), 40)
	a.Cut(50)
	a.Add(Encode(Topic, []byte("2")), 50)
	a.applyQueue(false)
	if applied != "2" {
		t.Errorf("applied %q, want the record of the next master", applied)
	}
}
