// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timedsize

import (
	"time"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	samples = 256              // records that are read from each queue
	maxAge  = 10 * time.Second // of an estimate: a list of topics asks once for each
)

// Estimator keeps the last estimate. It is safe for concurrent use.
type Estimator struct {
	store *store.Store

	mu    vsync.Mutex
	at    time.Time
	parts map[string][]part // by topic
}

// part is one result of Sample.
type part struct{ physicalOffset, bytes int64 }

// New returns an Estimator for a store.
func New(s *store.Store) *Estimator { return &Estimator{store: s} }

// Bytes returns the estimate for a topic that was created at the physical offset since. It may read the disk.
func (e *Estimator) Bytes(topic string, since int64) (sum int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.parts) == 0 || time.Since(e.at) > maxAge {
		e.parts = map[string][]part{}
		for _, system := range []string{protocol.TopicWheelTimer, protocol.TopicSchedule} {
			for _, id := range e.store.QueueIDs(system) {
				Sample(e.store, system, id, 0, func(topic string, at, bytes int64) { e.parts[topic] = append(e.parts[topic], part{at, bytes}) })
			}
		}
		e.at = time.Now()
	}
	for _, p := range e.parts[topic] {
		if p.physicalOffset >= since {
			sum += p.bytes
		}
	}
	return sum
}

// Sample divides the queue of a system topic into equal parts, beginning at a queue offset, and lets one record stand for
// each part. It calls use with the real topic and the position of that record, and with the size of the part.
func Sample(st *store.Store, system string, id int32, begin int64, use func(topic string, physicalOffset, bytes int64)) {
	first, end := st.QueueRange(system, id)
	first = max(first, begin)
	parts := min(end-first, samples)
	var buffer []byte
	for i := range parts {
		from, to := first+(end-first)*i/parts, first+(end-first)*(i+1)/parts
		for _, entry := range st.Entries(system, id, from+i%(to-from), 1) { // not at a fixed stride: topics may take turns
			var r message.Record
			var err error
			if buffer, err = st.ReadProperties(buffer, entry.PhysicalOffset, &r); err == nil && !entry.Filler() {
				topic, _ := message.FindProperty(r.Properties, message.PropRealTopic)
				use(string(topic), entry.PhysicalOffset, (to-from)*int64(entry.Size))
			}
		}
	}
}
