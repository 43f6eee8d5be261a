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
	bytes map[string]int64 // by topic
}

// New returns an Estimator for a store.
func New(s *store.Store) *Estimator { return &Estimator{store: s} }

// Bytes returns the estimate for a topic. It may read the disk.
func (e *Estimator) Bytes(topic string) int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.bytes) == 0 || time.Since(e.at) > maxAge {
		e.bytes = map[string]int64{}
		for _, system := range []string{protocol.TopicWheelTimer, protocol.TopicSchedule} {
			for _, id := range e.store.QueueIDs(system) {
				e.sampleLocked(system, id)
			}
		}
		e.at = time.Now()
	}
	return e.bytes[topic]
}

// sampleLocked divides a queue into equal parts, and lets one record stand for each part.
func (e *Estimator) sampleLocked(system string, id int32) {
	first, end := e.store.QueueRange(system, id)
	parts := min(end-first, samples)
	var buffer []byte
	for i := range parts {
		from, to := first+(end-first)*i/parts, first+(end-first)*(i+1)/parts
		for _, entry := range e.store.Entries(system, id, from+i%(to-from), 1) { // not at a fixed stride: topics may take turns
			var r message.Record
			var err error
			if buffer, err = e.store.ReadProperties(buffer, entry.PhysicalOffset, &r); err == nil {
				topic, _ := message.FindProperty(r.Properties, message.PropRealTopic)
				e.bytes[string(topic)] += (to - from) * int64(entry.Size)
			}
		}
	}
}
