// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// model drives a table as Service does, with queues of message numbers in place of a store, and checks what consumers see.
type model struct {
	*testing.T
	rand    *rand.Rand
	ordered bool
	now     int64
	table   *table

	stored  map[key][]int // message numbers by offset
	sent    int
	handles []modelHandle
	acked   map[int]bool  // within the invisible time
	done    map[int]bool  // acknowledged at any time, or a dead letter
	hidden  map[int]int64 // until when a message is invisible
	counts  map[int]int32 // deliveries

	records  [][]byte
	snapshot [][]byte // pages, taken at different moments
	from     int      // the first record that is applied to the snapshot
	saving   *saving
}

type modelHandle struct {
	key
	number                     int
	offset, popTime, visibleAt int64
}

// saving is a snapshot in progress.
type saving struct {
	pages [][]byte
	after string
	from  int
}

const modelRetries = 3

var (
	modelQueues = []key{{name{"g", "t"}, 0}, {name{"g", "t"}, 1}, {name{"g", "%RETRY%g_t"}, 0}}
	modelRetry  = modelQueues[2]
)

func TestModel(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testrun.Size(20, 3000)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := &model{T: t, rand: rand.New(rand.NewPCG(seed, 0)), ordered: seed%2 == 1, now: 1000, table: newTable(), stored: map[key][]int{},
				acked: map[int]bool{}, done: map[int]bool{}, hidden: map[int]int64{}, counts: map[int]int32{}}
			for _, k := range modelQueues {
				m.table.start(k, 0)
			}
			steps := []func(){m.send, m.send, m.pop, m.pop, m.pop, m.ack, m.ack, m.ack, m.ack, m.renew, m.tick, m.expire, m.cut, m.save, m.save}
			for i := range 1500 {
				steps[m.rand.IntN(len(steps))]()
				if i%100 == 99 {
					m.restart()
					m.checkFloors()
				}
			}
			m.drain()
		})
	}
}

func (m *model) send() {
	k := modelQueues[m.rand.IntN(2)]
	for range m.rand.IntN(8) {
		m.stored[k] = append(m.stored[k], m.sent)
		m.sent++
	}
}

func (m *model) tick() { m.now += m.rand.Int64N(40) }

func (m *model) pop() {
	m.now++
	k, limit := modelQueues[m.rand.IntN(3)], 1+m.rand.IntN(12)
	q := m.table.get(k)
	d := &demand{ordered: m.ordered, retries: modelRetries, popTime: m.now, visibleAt: m.now + 1 + m.rand.Int64N(400)}
	again, fresh := m.table.plan(q, d, limit, m.now)
	var offsets []int64
	if fresh {
		next := min(q.cursor+int64(limit), int64(len(m.stored[k])))
		for offset := q.cursor; offset < next; offset++ {
			offsets = append(offsets, offset)
		}
		m.table.take(q, d, offsets, next)
	} else if len(again) > 0 && m.table.retake(q, d, again, m.now) {
		for _, l := range again {
			if offsets = append(offsets, l.offset); l.redeliveries != m.counts[m.stored[k][l.offset]] {
				m.Fatalf("offset %d has %d redeliveries after %d deliveries", l.offset, l.redeliveries, m.counts[m.stored[k][l.offset]])
			}
		}
	}
	for _, offset := range offsets {
		number := m.stored[k][offset]
		if m.acked[number] || m.hidden[number] > m.now || m.counts[number] > modelRetries {
			m.Fatalf("message %d is delivered at %d: acknowledged %v, invisible until %d, %d deliveries", number, m.now, m.acked[number], m.hidden[number], m.counts[number])
		}
		for earlier := range offset {
			if m.ordered && !m.done[m.stored[k][earlier]] && !slices.Contains(offsets, earlier) {
				m.Fatalf("offset %d is delivered before %d is done with", offset, earlier)
			}
		}
		m.hidden[number] = d.visibleAt
		m.counts[number]++
		m.handles = append(m.handles, modelHandle{k, number, offset, d.popTime, d.visibleAt})
	}
}

// handle returns the index of a handle, usually of a recent one, or -1.
func (m *model) handle() int {
	if n := len(m.handles); n > 0 {
		return n - 1 - m.rand.IntN(min(n, []int{4, 16, n}[m.rand.IntN(3)]))
	}
	return -1
}

func (m *model) ack() {
	if i := m.handle(); i >= 0 {
		m.ackHandle(m.handles[i])
		m.handles = slices.Delete(m.handles, i, i+1)
	}
}

func (m *model) ackHandle(h modelHandle) {
	state := m.table.ack(m.table.get(h.key), h.offset, h.popTime)
	if timely := h.visibleAt > m.now; timely && state != current {
		m.Fatalf("the handle %+v has state %d at %d", h, state, m.now)
	} else if timely {
		m.acked[h.number] = true
	}
	if state == current {
		m.done[h.number] = true
	}
}

func (m *model) renew() {
	i := m.handle()
	if i < 0 {
		return
	}
	h := &m.handles[i]
	q := m.table.get(h.key)
	l, state := m.table.renew(q, h.offset, h.popTime, renewal{invisible: m.rand.Int64N(400)}, m.now)
	if (state == current) != (h.visibleAt > m.now) {
		m.Fatalf("renewing %+v at %d gives state %d", h, m.now, state)
	}
	if state != current {
		return
	}
	if !m.ordered && m.table.ack(q, h.offset, h.popTime) != replaced {
		m.Fatalf("the old handle %+v is still valid", h)
	}
	h.popTime, h.visibleAt, m.hidden[h.number] = l.popTime, l.visibleAt, l.visibleAt
}

func (m *model) expire() {
	list, _ := m.table.ended(m.now, 1+m.rand.IntN(40), func(string) int32 { return modelRetries })
	for _, x := range list {
		number := m.stored[x.queue.key][x.offset]
		switch {
		case m.hidden[number] > m.now:
			m.Fatalf("message %d expires at %d, before %d", number, m.now, m.hidden[number])
		case x.deadLetter != m.ordered || x.deadLetter && m.counts[number] <= modelRetries:
			m.Fatalf("expiry %+v after %d deliveries", x, m.counts[number])
		case m.counts[number] > modelRetries:
			m.done[number] = true
		default:
			m.stored[modelRetry] = append(m.stored[modelRetry], number)
		}
		m.table.finish(x.queue, x.lease)
	}
}

// cut writes a record. Sometimes it seems to fail, and the next one repeats its changes.
func (m *model) cut() {
	out := &m.table.out
	m.records = append(m.records, bytes.Clone(out.buffer))
	if out.restart(); m.rand.IntN(4) > 0 {
		out.buffer = out.buffer[:0]
	}
}

// save takes one small page of a snapshot.
func (m *model) save() {
	if m.saving == nil {
		m.saving = &saving{from: max(len(m.records)-m.rand.IntN(5), 0)}
	}
	s := m.saving
	page, next := m.table.page(s.after, 1+m.rand.IntN(200))
	if s.pages, s.after = append(s.pages, page), next; next == "" {
		m.snapshot, m.from, m.saving = s.pages, s.from, nil
	}
}

// restart continues with a table from the snapshot and the records.
func (m *model) restart() {
	m.cut()
	want := dump(m.table)
	for _, parts := range [][][]byte{m.records, slices.Concat(m.records, m.records[m.rand.IntN(len(m.records)):]), slices.Concat(m.snapshot, m.records[m.from:])} {
		m.table = newTable()
		for _, part := range parts {
			if err := m.table.replay(part); err != nil {
				m.Fatal(err)
			}
		}
		if got := dump(m.table); got != want {
			m.Fatalf("after the replay:\n%s\nbefore:\n%s", got, want)
		}
	}
}

func dump(t *table) string {
	queues := t.queues()
	slices.SortFunc(queues, func(a, b *queue) int { return compareKeys(a.key, b.key) })
	text := fmt.Sprintln(t.inFlight, len(t.active))
	for _, q := range queues {
		text += fmt.Sprintln(q.key, q.cursor, q.ordered, q.ordered && q.attempt != "", q.of.inFlight, slices.Collect(q.leases.from(0)))
	}
	return text
}

// checkFloors checks that a broker that knows only the lowest unacknowledged offsets loses nothing.
func (m *model) checkFloors() {
	ahead := map[int]bool{}
	for k, numbers := range m.stored {
		for _, number := range numbers[m.table.get(k).floor():] {
			ahead[number] = true
		}
	}
	for number := range m.sent {
		if !m.done[number] && !ahead[number] {
			m.Fatalf("message %d is not done with, and before the offsets of the group", number)
		}
	}
}

// drain acknowledges everything that is still delivered. That must be all messages.
func (m *model) drain() {
	for range 20 * m.sent {
		if len(m.done) == m.sent {
			break
		}
		m.handles = nil
		m.now += 10
		m.expire()
		m.pop()
		for _, h := range m.handles {
			m.ackHandle(h)
		}
	}
	if len(m.done) != m.sent || m.table.inFlight != 0 || len(m.table.active) != 0 {
		m.Fatalf("%d of %d messages are done with; the state:\n%s", len(m.done), m.sent, dump(m.table))
	}
}

func TestLeasesLikeAMap(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	var ls leases
	want := map[int64]lease{}
	for i := range 60_000 {
		offset := r.Int64N(1500)
		if filling := i/10_000%2 == 0; (r.IntN(50) > 0) == filling {
			want[offset] = lease{offset: offset, visibleAt: r.Int64N(10_000)}
			ls.put(want[offset])
		} else {
			delete(want, offset)
			ls.remove(offset)
		}
		if i%200 != 0 {
			continue
		}
		now, ended, first := r.Int64N(300), 0, int64(math.MaxInt64)
		next := ls.ended(now, func(lease) bool { ended++; return true })
		all := slices.Collect(ls.from(0))
		for j, l := range all {
			if got, _ := ls.get(l.offset); want[l.offset] != l || got != l || j > 0 && all[j-1].offset >= l.offset {
				t.Fatalf("step %d: lease %d is %+v, want %+v", i, j, l, want[l.offset])
			}
			if l.visibleAt <= now {
				ended--
			} else {
				first = min(first, l.visibleAt)
			}
		}
		if len(all) != len(want) || ls.count != len(want) || ended != 0 || next > first || next <= now {
			t.Fatalf("step %d: %d leases, count %d, want %d; %d too many ended; next %d, want %d", i, len(all), ls.count, len(want), ended, next, first)
		}
	}
}

func TestMillionLeasesAreCompact(t *testing.T) {
	t.Parallel()
	table := newTable()
	q := table.start(modelQueues[0], 0)
	size := func() (bytes int) {
		for _, b := range q.leases.blocks {
			bytes += 32 * cap(b.list)
		}
		return bytes + 32*cap(q.leases.blocks)
	}
	const n = 1_000_000
	for offset := range int64(n) {
		table.take(q, &demand{popTime: offset / 32, visibleAt: offset/32 + 30_000}, []int64{offset}, offset+1)
	}
	var e encoder
	if q.encode(&e, 0, math.MaxInt); size() > 40*n || len(e.buffer) > 6*n {
		t.Errorf("%d leases take %d bytes of memory, and %d in a snapshot", n, size(), len(e.buffer))
	}
	for offset := range int64(n) {
		if offset%200 != 0 {
			table.ack(q, offset, offset/32)
		}
	}
	if table.inFlight != n/200 || size() > 256*table.inFlight {
		t.Errorf("%d scattered leases take %d bytes", table.inFlight, size())
	}
}

func FuzzReplay(f *testing.F) {
	seed := newTable()
	q := seed.start(modelQueues[1], 5)
	seed.take(q, &demand{ordered: true, attempt: "a", popTime: 10, visibleAt: 20}, []int64{5, 7}, 9)
	seed.ack(q, 5, 10)
	f.Add(bytes.Clone(seed.out.buffer))
	seed.do(q, change{op: opDrop})
	f.Add(seed.out.buffer)
	f.Fuzz(func(t *testing.T, changes []byte) {
		_, _ = decodeSnapshot(changes)
		table := newTable()
		if table.replay(changes) != nil {
			return
		}
		var e encoder
		for _, q := range table.queues() {
			q.encode(&e, 0, math.MaxInt)
		}
		copied := newTable()
		if err := copied.replay(e.buffer); err != nil || dump(copied) != dump(table) {
			t.Fatalf("the snapshot of\n%s\ngives\n%s\nerror %v", dump(table), dump(copied), err)
		}
	})
}
