// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// sizeSamples is the number of queue entries from which the local size of a topic is estimated. Each queue gets at least one.
const sizeSamples = 256

// SizeOf returns the size of a topic, which need not be tiered. It may read the disk.
func (t *Tier) SizeOf(topic string, queueIDs []int32) (size protocol.TopicSize) {
	if a := t.catalog.Load().topics[topic]; a != nil {
		for _, o := range a.objects {
			size.TieredBytes += o.Size
		}
	}
	s := t.store.Load()
	if s == nil {
		return size
	}
	for _, id := range queueIDs {
		low, end := s.Local().Range(topic, id)
		samples := min(end-low, int64(max(sizeSamples/len(queueIDs), 1)))
		for i := range samples {
			from, to := low+(end-low)*i/samples, low+(end-low)*(i+1)/samples
			e := entryAt(s, store.QueueName{Topic: topic, QueueID: id}, from+i%(to-from)) // not at a fixed stride: sizes may be periodic
			size.LocalBytes += (to - from) * int64(e.Size) / int64(e.Messages())
		}
	}
	return size
}
