// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package history

// This file has the work of the master, which makes the steps and answers queries.

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// savePause is the least time between two writes. It collects the queues of a group that starts or is reset.
const savePause = 200 * time.Millisecond

// begin starts to make steps, unless it has done so before. It reports whether steps are made.
func (h *History) begin() bool {
	if !h.d.Term.Leads() || !h.d.Term.Finished(statelog.History) {
		return false
	}
	h.mu.Lock()
	begun := h.open != nil
	if !begun {
		h.open = map[key]step{}
		// The last master's final sample was not before this time.
		for _, t := range h.tracks {
			h.sampledAt = max(h.sampledAt, t.last.end-sampleSeconds)
		}
		if now := h.d.Now().Unix(); h.sampledAt == 0 || h.sampledAt > now {
			h.sampledAt = now
		}
		h.inheritedAt = h.sampledAt
	}
	h.mu.Unlock()
	if !begun {
		h.d.Offsets.Watch(h)
	}
	return true
}

// run samples the offsets and writes new steps until ctx ends.
func (h *History) run(ctx context.Context) error {
	ticker := time.NewTicker(sampleSeconds * time.Second)
	defer ticker.Stop()
	var fault faultlog.Fault
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			if h.begin() {
				h.sample()
				h.thin()
				background.Notify(h.wake) // repeats what could not be saved before
			}
		case <-h.wake:
			background.Wait(ctx, savePause, nil)
			if ctx.Err() != nil {
				return nil
			}
			if err := h.save(); err != nil {
				fault.Failed(h.d.Logger, slog.LevelWarn, "cannot save the history of consumer groups", "err", err)
			} else {
				fault.Resolved(h.d.Logger, "the history of consumer groups is saved again")
			}
		}
	}
}

// save writes the new entries to the log and to the file. Behind a fence, the records wait.
func (h *History) save() error {
	var records [][]byte
	if h.d.Term.Check(statelog.History) == nil {
		h.mu.Lock()
		records, h.unrecorded = h.unrecorded, nil
		h.mu.Unlock()
	}
	for _, record := range records {
		h.d.Term.Write(statelog.History, record)
	}
	return h.file.Flush()
}

// storeLocked queues entries that were applied here for the file, and at a master for the log.
func (h *History) storeLocked(entries []byte) {
	h.file.Append(entries)
	if h.open == nil {
		return
	}
	if last := len(h.unrecorded) - 1; last >= 0 && len(h.unrecorded[last]) < partBytes {
		h.unrecorded[last] = append(h.unrecorded[last], entries...)
	} else {
		h.unrecorded = append(h.unrecorded, entries)
	}
	background.Notify(h.wake)
}

// addLocked applies and stores entries that this broker has encoded.
func (h *History) addLocked(entries []byte) {
	if len(entries) > 0 {
		_ = h.applyLocked(entries) // They are not damaged.
		h.storeLocked(entries)
	}
}

// restartLocked adds a step that marks a position, and opens the next step there.
func (h *History) restartLocked(k key, since int64, at step) {
	h.addLocked(appendEntry(nil, nil, &entry{key: k, since: since, steps: appendStep(nil, step{}, at)}))
	h.open[k] = at
}

// Passed implements offset.Watcher.
func (h *History) Passed(p offset.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.passLocked(p)
}

func (h *History) passLocked(p offset.Position) {
	k := key{p.Group, p.Topic, p.Queue}
	t := h.tracks[k]
	if t == nil {
		now := h.d.Now().Unix()
		h.restartLocked(k, now, restAt(now, p.Committed, p.Delivered))
		return
	}
	s, isOpen := h.open[k]
	if !isOpen {
		s = restAt(h.sampledAt, t.last.committed, t.last.delivered)
	}
	if p.Uncommitted {
		p.Committed = min(p.Committed, s.committed)
	}
	// Without slaves, a client that has pulled here can only have skipped the messages in between.
	if p.Since == offset.Ever || (p.Since != 0 && h.hadSlaves) {
		s.begin = min(s.begin, max(p.Since, h.inheritedAt))
	}
	h.open[k] = s.followedBy(restAt(s.end, p.Committed, p.Delivered))
	if p.Committed < t.last.committed { // After a crash, the offsets would not show that the group has been there.
		now := h.d.Now().Unix()
		h.endStepsLocked([]key{k}, now)
		h.open[k] = restAt(now, p.Committed, p.Delivered)
	}
}

// Jumped implements offset.Watcher.
func (h *History) Jumped(p offset.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	k := key{p.Group, p.Topic, p.Queue}
	// A group that has never committed seems to start again at each new master.
	if t := h.tracks[k]; t != nil && p.Since != 0 && t.during(0, 0).Position >= t.last.committed {
		h.passLocked(p)
		return
	}
	now := h.d.Now().Unix()
	h.endStepsLocked([]key{k}, now)
	h.restartLocked(k, 0, restAt(now, p.Committed, p.Delivered))
}

// sample ends the steps of all queues whose position has changed.
func (h *History) sample() {
	began := h.d.Now().Unix()
	hasSlaves := h.d.HasSlaves()
	h.d.Offsets.ReportMoves()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.hadSlaves = h.hadSlaves || hasSlaves
	h.endStepsLocked(slices.SortedFunc(maps.Keys(h.open), compareKeys), h.d.Now().Unix())
	h.open = map[key]step{} // releases the memory
	h.sampledAt = began
}

// endStepsLocked adds the open steps of some keys to their tracks.
func (h *History) endStepsLocked(keys []key, now int64) {
	var entries []byte
	var before *key
	for i, k := range keys {
		s, isOpen := h.open[k]
		if !isOpen || !s.adds(h.tracks[k].last) {
			continue
		}
		s.begin = min(s.begin, now) // The clock may have been set back.
		s.end = max(s.end, now)
		entries = appendEntry(entries, before, &entry{key: k, steps: appendStep(nil, step{}, s)})
		before = &keys[i]
		if len(entries) >= partBytes {
			h.addLocked(entries)
			entries, before = nil, nil
		}
	}
	h.addLocked(entries)
}

// errNoHistory is returned until the master keeps a history.
var errNoHistory = protocol.Errorf(protocol.IllegalOperation,
	"the brokers keep a history of consumer groups only once the upgrade is finished: see 'goddard cluster upgrade finish --dry-run'")

// During returns what a group may have consumed between two times, in each queue that it has read. It is called at the
// master. The ranges are not limited to the stored messages.
func (h *History) During(group string, from, until time.Time) ([]protocol.QueueHistory, error) {
	if !h.begin() {
		return nil, errNoHistory
	}
	h.mu.Lock()
	recent := until.Unix() >= h.sampledAt || len(h.open) > 0 // An open step may begin before the last sample.
	h.mu.Unlock()
	if recent {
		h.sample()
	}
	var queues []protocol.QueueHistory
	for _, k := range h.keys(func(k key) bool { return k.group == group }) {
		h.mu.Lock()
		if t := h.tracks[k]; t != nil {
			q := t.during(from.Unix(), until.Unix())
			q.Topic = k.topic
			q.QueueID = k.queue
			queues = append(queues, q)
		}
		h.mu.Unlock()
	}
	return queues, nil
}
