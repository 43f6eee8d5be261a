// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// delivery is one delivery of a message to a member.
type delivery struct {
	member     int
	queue      int
	offset     int64
	reconsumed int
	begin, end int64 // when its listener started and ended, ns since 1970
	topic      string
	id         string
	keys       string
	body       string
	key        string // body is key:seq
	seq        int
}

// place is the position of a stored message.
type place struct {
	topic  string
	queue  int
	offset int64
}

// ledger records what the peers of a test report.
type ledger struct {
	mu         sync.Mutex
	peers      []string
	deliveries []delivery
	count      map[int]int // deliveries by member
	consumed   map[string]int
	acked      map[string]time.Time
	due        map[string]int64 // earliest time of delivery by body, ms since 1970
	events     map[string]int   // other lines of output, such as "checked BODY"
	errs       []error
}

func newLedger() *ledger {
	return &ledger{count: map[int]int{}, consumed: map[string]int{}, acked: map[string]time.Time{}, due: map[string]int64{}, events: map[string]int{}}
}

func (l *ledger) join(name string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.peers = append(l.peers, name)
	return len(l.peers) - 1
}

func (l *ledger) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.errs = append(l.errs, err)
}

// note records one line of output of a peer.
func (l *ledger) note(member int, line string) {
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case "acked":
		l.mu.Lock()
		defer l.mu.Unlock()
		l.acked[rest] = time.Now()
	case "consumed":
		d := delivery{member: member}
		if _, err := fmt.Sscan(rest, &d.queue, &d.offset, &d.reconsumed, &d.begin, &d.end, &d.topic, &d.id, &d.keys, &d.body); err != nil {
			l.fail(fmt.Errorf("line %q: %w", line, err))
			return
		}
		key, seq, _ := strings.Cut(d.body, ":")
		d.key = key
		_, _ = fmt.Sscan(seq, &d.seq)
		l.mu.Lock()
		defer l.mu.Unlock()
		l.deliveries = append(l.deliveries, d)
		l.count[member]++
		l.consumed[d.body]++
	case "due":
		body, text, _ := strings.Cut(rest, " ")
		ms, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			l.fail(fmt.Errorf("line %q: %w", line, err))
			return
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.due[body] = ms
	case "stored", "half", "checked", "ended", "recalled", "failed":
		l.mu.Lock()
		defer l.mu.Unlock()
		l.events[line]++
	case "stopped":
	default:
		l.fail(fmt.Errorf("unexpected output of peer %d: %q", member, line))
	}
}

// check fails the test if a peer failed.
func (l *ledger) check(t *testing.T) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := errors.Join(l.errs...); err != nil {
		t.Fatal(err)
	}
}

func (l *ledger) ackedCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acked)
}

// expect adds the acknowledged messages of another ledger, for a topic that several groups consume.
func (l *ledger) expect(sent *ledger) {
	sent.mu.Lock()
	defer sent.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.Copy(l.acked, sent.acked)
}

// longestWait returns the longest time from the acknowledgement to the first delivery, for messages acknowledged between from and to.
func (l *ledger) longestWait(from, to time.Time) (longest time.Duration) {
	all, seen := l.all(), map[string]bool{}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, d := range all {
		if at := l.acked[d.body]; !seen[d.body] && at.After(from) && at.Before(to) {
			longest = max(longest, time.Unix(0, d.begin).Sub(at))
		}
		seen[d.body] = true
	}
	return longest.Round(100 * time.Millisecond)
}

// got returns the number of deliveries to a peer.
func (l *ledger) got(p *peer) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.count[p.number]
}

// missing returns the number of acknowledged messages that were not delivered, and up to 20 of them. Messages for which except returns true
// may be missing. It gets the time of the acknowledgement.
func (l *ledger) missing(except func(time.Time) bool) (some []string, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for body, at := range l.acked {
		if l.consumed[body] == 0 && !except(at) {
			if n++; n <= 20 {
				some = append(some, body)
			}
		}
	}
	return some, n
}

// times returns how often a line was printed.
func (l *ledger) times(line string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.events[line]
}

// deliveredTimes returns how often a message was delivered.
func (l *ledger) deliveredTimes(body string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.consumed[body]
}

// of returns the deliveries to one peer, in order.
func (l *ledger) of(p *peer) []delivery {
	return slices.DeleteFunc(l.all(), func(d delivery) bool { return d.member != p.number })
}

// all returns the deliveries in the order in which their listeners started.
func (l *ledger) all() []delivery {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedFunc(slices.Values(l.deliveries), func(a, b delivery) int { return cmp.Compare(a.begin, b.begin) })
}

// distinct returns the number of different messages that were delivered.
func (l *ledger) distinct() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.consumed)
}

// ends returns the offset after the last delivered message of each queue.
func (l *ledger) ends() map[int]int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	ends := map[int]int64{}
	for _, d := range l.deliveries {
		ends[d.queue] = max(ends[d.queue], d.offset+1)
	}
	return ends
}

// repeats returns the number of repeated deliveries, and the highest number of deliveries of one message.
func (l *ledger) repeats() (total, most int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	times := map[place]int{}
	for _, d := range l.deliveries {
		p := place{d.topic, d.queue, d.offset}
		if times[p]++; times[p] > 1 {
			total++
		}
		most = max(most, times[p])
	}
	return total, most
}

// awaitAll waits until all acknowledged messages are delivered.
func (l *ledger) awaitAll(t *testing.T, d time.Duration) {
	t.Helper()
	l.awaitAllExcept(t, d, func(time.Time) bool { return false })
}

// awaitAllExcept is awaitAll, but messages that were acknowledged at certain times may be missing.
func (l *ledger) awaitAllExcept(t *testing.T, d time.Duration, except func(time.Time) bool) {
	t.Helper()
	eventually(t, d, func() string {
		some, n := l.missing(except)
		return fmt.Sprintf("%d acknowledged messages are missing: %v", n, some)
	}, func() bool {
		l.check(t)
		_, n := l.missing(except)
		return n == 0
	})
}

// inOrder checks the deliveries of each queue or sharding key in the order in which their listeners started. Messages
// must be consumed one at a time, and none may be skipped. After a member is killed its successor may go back, but not
// ahead.
func inOrder(t *testing.T, all []delivery, sequence func(delivery) string, position func(delivery) int64) {
	t.Helper()
	last, highest := map[string]delivery{}, map[string]int64{}
	for _, d := range all {
		name := sequence(d)
		before, any := last[name]
		last[name] = d
		top := int64(-1)
		if any {
			top = highest[name]
		}
		if position(d) > top+1 {
			t.Errorf("%s: %d was delivered to member %d after %d, the messages between were skipped", name, position(d), d.member, top)
		}
		if any && d.begin < before.end {
			t.Errorf("%s: member %d started %q before member %d had finished %q", name, d.member, d.body, before.member, before.body)
		}
		if any && d.member == before.member && position(d) < position(before) {
			t.Logf("%s: member %d went back from %d to %d", name, d.member, position(before), position(d))
		}
		highest[name] = max(top, position(d))
	}
}
