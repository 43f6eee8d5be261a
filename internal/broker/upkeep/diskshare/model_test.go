// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diskshare

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// The model keeps each message with its size, and knows nothing of pieces, caps or shares.
const (
	modelFile    = 100_000 // is the size of a log file
	largest      = 20_000  // is the size of the largest message
	modelQueues  = 2
	piecesOf     = 8 // is the number of messages in a full piece
	refusedAbove = 90
)

type modelMessage struct{ size, file int64 }

type modelQueue struct {
	messages []modelMessage // is indexed by the offset
	first    int64          // is the first offset that is not removed
	// committed is the group's offset, and saved the one that survives a crash.
	committed, saved int64
}

type kind int

const (
	consumed      kind = iota // The group keeps up.
	stopped                   // The group reads only now and then.
	longRetention             // All messages are optional.
	noGroup
	kinds
)

type modelTopic struct {
	name    string
	kind    kind
	visited bool // is true while a client makes the backlog look unwanted
	queues  [modelQueues]modelQueue
}

type modelDisk struct {
	device      uint64
	size, other int64
	brokers     []*modelBroker
}

type modelBroker struct {
	name             string
	disk             *modelDisk
	topics           []*modelTopic
	logBegin, logEnd int64
	refused          map[string]int64
}

// sum returns the size of the offsets [from, to) that are not removed.
func (q *modelQueue) sum(from, to int64) (bytes int64) {
	for offset := max(from, q.first); offset < to; offset++ {
		bytes += q.messages[offset].size
	}
	return bytes
}

// offsetAt returns the first offset whose log file begins at a physical offset or later.
func (q *modelQueue) offsetAt(position int64) int64 {
	offset := q.first
	for offset < int64(len(q.messages)) && q.messages[offset].file < position {
		offset++
	}
	return offset
}

func (t *modelTopic) parts(q *modelQueue) Parts {
	end := int64(len(q.messages))
	from := max(q.committed, q.first)
	switch {
	case t.kind == noGroup:
		return Parts{From: q.first, Unexpired: q.first, Held: end, Firm: end, End: end, Unclaimed: true}
	case t.kind == longRetention:
		return Parts{From: q.first, Unexpired: q.first, Held: q.first, Firm: end, End: end}
	case t.visited:
		return Parts{From: from, Unexpired: from, Held: end, Firm: end, End: end}
	}
	return Parts{From: from, Unexpired: from, Held: from, Firm: from, End: end}
}

func (b *modelBroker) each(use func(*modelTopic, *modelQueue)) {
	for _, t := range b.topics {
		for i := range t.queues {
			use(t, &t.queues[i])
		}
	}
}

func (b *modelBroker) bytes() int64 {
	bytes := b.logEnd - b.logBegin
	b.each(func(_ *modelTopic, q *modelQueue) { bytes += q.sum(q.first, q.offsetAt(b.logBegin)) })
	return bytes
}

func (d *modelDisk) usage() vfs.Usage {
	free := d.size - d.other
	for _, b := range d.brokers {
		free -= b.bytes()
	}
	return vfs.Usage{Total: d.size, Free: free, Available: free, Device: d.device}
}

// limit returns the room for backlogs that the manual promises.
func (d *modelDisk) limit() int64 { return (d.size*refusedAbove/100 - d.other) * 5 / 6 }

// plan describes the broker's queues. The second result has the model of each.
func (b *modelBroker) plan() (p Plan, of []*modelQueue) {
	b.each(func(t *modelTopic, m *modelQueue) {
		q := &Queue{Topic: t.name, Parts: t.parts(m), InLog: m.offsetAt(b.logBegin), FileEnd: m.offsetAt(b.logBegin + modelFile)}
		q.Keep = q.From
		q.Copied = q.InLog
		for offset := q.From; offset < q.End; offset++ {
			file := m.messages[offset].file
			if offset < q.InLog {
				file = InSegment
			}
			if n := len(q.Pieces); n == 0 || q.Pieces[n-1].File != file || offset%piecesOf == 0 {
				q.Pieces = append(q.Pieces, Piece{From: offset, File: file})
			}
			last := &q.Pieces[len(q.Pieces)-1]
			last.To = offset + 1
			last.Bytes += m.messages[offset].size
		}
		p = append(p, q)
		of = append(of, m)
	})
	return p, of
}

func (b *modelBroker) claim() Claim {
	p, _ := b.plan()
	return Claim{Disk: b.disk.usage(), Bytes: b.bytes(), Backlogs: p.Backlogs()}
}

// act lets producers, consumers and visitors do something, and may crash the broker.
func (b *modelBroker) act(rng *rand.Rand) {
	t := b.topics[rng.IntN(len(b.topics))]
	switch event := rng.IntN(20); {
	case event == 0:
		t.visited = !t.visited
	case event == 1:
		b.refused = nil
		b.each(func(_ *modelTopic, q *modelQueue) { q.committed = q.saved })
	case event == 2 && t.kind == stopped:
		q := &t.queues[rng.IntN(modelQueues)]
		q.committed += rng.Int64N(int64(len(q.messages)) - q.committed + 1)
	case b.refused[t.name] == 0:
		for range 1 + rng.IntN(8) {
			size := []int64{100, 100, 3000, largest}[rng.IntN(4)]
			if b.logEnd%modelFile+size > modelFile {
				b.logEnd += modelFile - b.logEnd%modelFile
			}
			q := &t.queues[rng.IntN(modelQueues)]
			q.messages = append(q.messages, modelMessage{size, b.logEnd - b.logEnd%modelFile})
			b.logEnd += size
			if t.kind == consumed {
				q.committed = int64(len(q.messages))
			}
		}
	}
}

// outcomes counts what has happened in the runs, so that a test can see that they were hard enough.
type outcomes struct{ spareGone, optionalGone, refusals, smallCopied int }

// clean does a round of cleaning, checks the decision, and reports whether it has removed a log file.
func (b *modelBroker) clean(t *testing.T, l *Ledger, all []*modelBroker, seen *outcomes) bool {
	for _, other := range all {
		l.Post(other.name, other.claim())
	}
	disk := b.disk.usage()
	v := Judge(l.With(b.name, b.claim()), disk, refusedAbove, len(b.refused) > 0)
	b.refused = v.Refused
	p, of := b.plan()
	p.FitDisk(v.Shares, true)
	b.check(t, v, p, seen)
	removesFile := disk.Ratio() > 0.85 && b.logEnd-b.logBegin > modelFile
	if removesFile {
		p.BeginMove()
		b.logBegin += modelFile
	}
	for i, q := range p {
		m := of[i]
		m.saved = m.committed
		if q.Unclaimed && removesFile && q.Keep < q.FileEnd {
			seen.smallCopied++
		}
		m.first = max(m.first, min(q.Keep, m.offsetAt(b.logBegin)))
	}
	return removesFile
}

// check compares a decision with the real sizes of all messages on the disk.
func (b *modelBroker) check(t *testing.T, v Verdict, p Plan, seen *outcomes) {
	var firmBytes, optionalBytes, spareBytes, unclaimedBytes int64
	firmOf := map[string]int64{}
	for _, other := range b.disk.brokers {
		other.each(func(topic *modelTopic, q *modelQueue) {
			parts := topic.parts(q)
			firmOf[topic.name] += q.sum(parts.Firm, parts.End)
			firmBytes += q.sum(parts.Firm, parts.End)
			optionalBytes += q.sum(parts.Held, parts.Firm)
			if parts.Unclaimed {
				parts.Held = q.offsetAt(other.logBegin)
				unclaimedBytes += q.sum(parts.Held, parts.End)
			}
			spareBytes += q.sum(parts.From, parts.Held)
		})
	}
	const rounding = 200
	limit := b.disk.limit() - rounding
	smallRoom := b.disk.size * smallPercent / 100
	for _, q := range p {
		switch {
		case q.Keep < q.From || q.Keep > q.Firm:
			t.Fatalf("%s keeps the messages from %d on: %+v", q.Topic, q.Keep, q.Parts)
		case q.Keep > q.Held:
			seen.optionalGone++
			if firmBytes+optionalBytes+min(spareBytes+unclaimedBytes, smallRoom) <= limit {
				t.Fatalf("%s loses optional messages, although %d firm and %d optional bytes fit into %d", q.Topic, firmBytes, optionalBytes, limit)
			}
		case q.Keep > q.From:
			seen.spareGone++
			if wanted := firmBytes + optionalBytes + spareBytes; wanted+min(unclaimedBytes, smallRoom) <= limit {
				t.Fatalf("%s loses spare messages, although %d wanted bytes fit into %d", q.Topic, wanted, limit)
			}
		}
	}
	for topic := range v.Refused {
		seen.refusals++
		if firmBytes < limit*resumePercent/100 || firmOf[topic] == 0 {
			t.Fatalf("%s is refused with %d of %d firm bytes, and the limit is %d", topic, firmOf[topic], firmBytes, limit)
		}
	}
}

func newModel(rng *rand.Rand) (brokers []*modelBroker) {
	var disks []*modelDisk
	for device := range uint64(2) { // The sizes can be equal.
		size := []int64{40, 40, 70}[rng.IntN(3)] * modelFile
		disks = append(disks, &modelDisk{device: device, size: size, other: size / 10 * rng.Int64N(3)})
	}
	for i := range 1 + rng.IntN(3) {
		b := &modelBroker{name: fmt.Sprint("broker", i), disk: disks[rng.IntN(len(disks))]}
		b.disk.brokers = append(b.disk.brokers, b)
		for j := range 2 + rng.IntN(4) {
			b.topics = append(b.topics, &modelTopic{name: fmt.Sprint(b.name, "-topic", j), kind: kind(rng.IntN(int(kinds)))})
		}
		brokers = append(brokers, b)
	}
	return brokers
}

// Nothing wanted goes while there is room, no topic is refused that does not fill the disk, and no disk overflows.
func TestDecisionsAgreeWithAModel(t *testing.T) {
	t.Parallel()
	var seen outcomes
	for seed := range uint64(25) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			brokers := newModel(rng)
			var l Ledger
			for range 200 * len(brokers) {
				b := brokers[rng.IntN(len(brokers))]
				b.act(rng)
				for again := true; again; {
					again = false
					for _, sharing := range b.disk.brokers {
						again = sharing.clean(t, &l, brokers, &seen) || again
					}
				}
				if used := b.disk.usage().Ratio(); used > 0.99 {
					t.Fatalf("a disk is %.0f %% full after cleaning", 100*used)
				}
			}
		})
	}
	if min(seen.spareGone, seen.optionalGone, seen.refusals, seen.smallCopied) == 0 {
		t.Errorf("the runs lack a kind of decision: %+v", seen)
	}
}
