// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"bytes"
	"errors"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/testterm"
)

// slowLog is a statelog.Log whose POP records wait until the test ends them.
type slowLog struct {
	mu      sync.Mutex
	records []slowRecord
}

type slowRecord struct {
	changes []byte
	waiter  store.Waiter
}

func (*slowLog) Commit() {}

func (l *slowLog) AppendState(content []byte, _ netip.AddrPort, w store.Waiter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if changes, ok := bytes.CutPrefix(content, statelog.Encode(statelog.POP, nil)); ok {
		l.records = append(l.records, slowRecord{changes, w})
	}
}

// written returns the records once all goroutines wait.
func (l *slowLog) written() []slowRecord {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.records
}

func (r slowRecord) end(status store.Status) {
	r.waiter.Appended(&store.Appended{Status: status, Err: errors.New("planned result")})
	r.waiter.Flush()
	synctest.Wait()
}

var journalQueue = key{name{"g", "t"}, 0}

func newSlowJournal(t *testing.T) (*Service, *slowLog) {
	log := new(slowLog)
	s := &Service{table: newTable(), leading: true}
	s.d = Deps{Term: testterm.WithLog(t, nil, log).Term}
	s.started.Store(true)
	s.table.start(journalQueue, 0)
	return s, log
}

// popOne leases the message at the cursor, and returns the channel that gets the result of the commit.
func popOne(s *Service) chanWaiter {
	done := make(chanWaiter, 1)
	s.mu.Lock()
	q := s.table.get(journalQueue)
	s.table.do(q, change{op: opLease, offset: q.cursor, popTime: 1, visibleAt: never - 1})
	s.table.do(q, atOffset(opCursor, q.cursor+1))
	s.commitAndUnlock(done)
	synctest.Wait()
	return done
}

// Whichever writes fail, the remaining records have a lease for each message before the cursor.
func TestNoRecordDependsOnAWriteInFlight(t *testing.T) {
	t.Parallel()
	const writes = 3
	for failing := range 1 << writes { // Each bit stands for one write.
		synctest.Test(t, func(t *testing.T) {
			s, log := newSlowJournal(t)
			var pops []chanWaiter
			for range writes {
				pops = append(pops, popOne(s))
				time.Sleep(minWriteGap)
			}
			records := log.written()
			if len(records) != writes {
				t.Fatalf("%d writes are in flight, want %d", len(records), writes)
			}
			replica := newTable()
			wantLeases := func(r slowRecord, n int) {
				err := replica.replay(r.changes)
				if q := replica.get(journalQueue); err != nil || q == nil || q.cursor != int64(n) || q.leases.count != n {
					t.Fatalf("failures %03b: the replica has %+v and the error %v, want %d leases", failing, q, err, n)
				}
			}
			for i, r := range records {
				fails := failing>>i&1 == 1
				if len(pops[i]) > 0 {
					t.Fatalf("failures %03b: pop %d is answered before its write has ended", failing, i)
				}
				if fails {
					r.end(store.ServiceNotAvailable)
				} else {
					r.end(store.OK)
					wantLeases(r, i+1)
				}
				if err := <-pops[i]; (err != nil) != fails {
					t.Errorf("failures %03b: pop %d has the result %v", failing, i, err)
				}
			}
			time.Sleep(failurePause)
			for _, r := range log.written()[writes:] {
				r.end(store.OK)
				wantLeases(r, writes)
			}
			s.journal.writer.Wait()
			if s.journal.failed != nil || len(s.table.out.buffer) > 0 || replica.inFlight != writes {
				t.Errorf("failures %03b: %d bytes are uncommitted, and the replica has %d leases: %v",
					failing, len(s.table.out.buffer), replica.inFlight, s.journal.failed)
			}
		})
	}
}

func TestWritesOverlapOnlyAsNeeded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, log := newSlowJournal(t)
		for range 10 {
			popOne(s)
		}
		if n := len(log.written()); n != 1 {
			t.Fatalf("pops at the same moment have caused %d writes", n)
		}
		for range 3000 { // The replicas do not answer for 3 s.
			time.Sleep(time.Millisecond)
			popOne(s)
		}
		if n := len(log.written()); n < overlappingWrites || n > 64 {
			t.Errorf("%d writes are in flight", n)
		}
		s.mu.Lock()
		s.journal.closed = true
		s.mu.Unlock()
		for i := 0; i < len(log.written()); i++ {
			log.written()[i].end(store.OK)
		}
		s.journal.writer.Wait()
		if n := len(s.journal.waiters); n > 0 {
			t.Errorf("%d pops have no result", n)
		}
	})
}
