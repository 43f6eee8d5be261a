// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const compactedTopic = "compacted"

var _ = register(feature{
	name: "compacted", share: 0.3, needs: []string{"expiry"}, settings: map[string]string{"compactionScheduleInternal": "5000"},
	start: func(w *world, _ *rand.Rand) {
		t := w.createTopic(topic{name: compactedTopic, attributes: map[string]string{protocol.AttrCleanupPolicy: protocol.CleanupCompaction}})
		delete(w.model.topics, t.name) // the general audit knows no tombstones
		began := time.Now()
		w.produce(t.name, pace/2, func(ctx context.Context, p *client.Producer, rng *rand.Rand) error {
			// A key is in use for some seconds, so most last values expire from the log.
			m := w.model.newMessage(t, fmt.Sprint("key-", int(time.Since(began).Seconds())+rng.IntN(8)), 0)
			out := m.forSDK()
			if out.Keys = []string{m.key}; isTombstone(m) {
				out.Body, out.Tombstone = nil, true
			}
			return w.sendAs(ctx, p, m, out)
		})
	},
	check: func(w *world) { w.eventually("each key has its last value", w.auditCompacted) },
})

func isTombstone(m *message) bool { return m.id%5 == 0 }

// auditCompacted checks the rule: in each queue, the last message of a key stays at its offset, and a deleted key does not return.
func (w *world) auditCompacted() error {
	type slot struct{ broker, key string }
	all, err := w.readTopic(w.ctx, compactedTopic)
	if err != nil {
		return err
	}
	want, doubtful := map[slot]*message{}, map[string]bool{}
	var t *topic
	w.model.each(func(m *message) {
		if m.topic.name != compactedTopic {
			return
		}
		if t = m.topic; m.owed() {
			want[slot{m.queue.Broker, m.key}] = m
		}
		if !m.owed() || !w.model.calmLocked(m.sent, m.acked) { // it may be stored at a place that the producer does not know
			doubtful[m.key] = doubtful[m.key] || isTombstone(m)
		}
	})
	got := map[slot]int64{}
	for _, stored := range all {
		at := slot{stored.Place().Broker, stored.Keys()[0]}
		if got[at] = stored.QueueOffset; len(stored.Body) > 0 {
			w.model.seen("the audit", t, stored.Body)
		}
	}
	var problems []string
	for at, m := range want {
		switch offset, found := got[at]; {
		case found && offset < m.offset:
			problems = append(problems, fmt.Sprintf("the value at offset %d is served instead of %s", offset, m))
		case !found && !isTombstone(m) && !doubtful[m.key]:
			problems = append(problems, fmt.Sprintf("%s is lost", m))
		}
	}
	if size, err := topicadmin.Size(w.ctx, w.admin(), everywhere, compactedTopic); err == nil && len(problems) == 0 {
		w.logf("compaction keeps %d messages, and has removed %d", size.CompactedMessages, size.RemovedMessages)
	}
	slices.Sort(problems)
	return listed(problems)
}
