// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// The log of a Java master does not show that a topic was deleted, and its table of topics does not either once the topic is created again.
// Only its queues do: they are empty, and those of the slave are not.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// javaDeletions is what a slave has found out about the queues of a Java master.
type javaDeletions struct {
	mu      vsync.Mutex
	version protocol.DataVersion
	// alive has the queues that have had a message at the master since its topics got this version. If such a queue was deleted before, its
	// first new message empties the queue of the slave, too.
	alive map[store.QueueName]bool
	empty map[string]time.Time // by topic, since when a queue is empty only at the master
}

// topicsCopied is called with the version of the master's topics.
func (j *javaDeletions) topicsCopied(version protocol.DataVersion) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.empty == nil {
		j.empty = map[string]time.Time{}
	}
	if j.alive == nil || !version.Equal(j.version) {
		j.version, j.alive = version, map[store.QueueName]bool{}
	}
}

const (
	// emptyTime is how long a queue of a running master has to stay empty: a slave can have the first message before the master's queue has it.
	emptyTime = 8 * time.Second
	// searchTime limits how long many topics delay the next copy of the offsets. The next search continues.
	searchTime = 3 * time.Second
)

// removeJavaDeletions removes the messages of topics that a Java master has deleted and created again. last is true if the master
// stores nothing any more.
func (s *State) removeJavaDeletions(ctx context.Context, m Master, last bool) error {
	j, doubtful := &s.copier.deletions, map[string]bool{}
	j.mu.Lock()
	for _, q := range s.store.OrdinaryQueues() {
		if !j.alive[q] && s.d.Topics.Exists(q.Topic) && !s.d.Topics.IsSystem(q.Topic) && s.store.Local().PhysicalEnd(q.Topic, q.QueueID) > 0 {
			doubtful[q.Topic] = true
		}
	}
	maps.DeleteFunc(j.empty, func(name string, _ time.Time) bool { return !doubtful[name] })
	j.mu.Unlock()
	if len(doubtful) == 0 {
		return nil
	}
	dispatched, err := s.dispatchedAt(ctx, m)
	if err != nil {
		return err
	}
	deleted, began := map[string]int64{}, time.Now()
	err = askEach(ctx, parallelQuestions, slices.Collect(maps.Keys(doubtful)), func(ctx context.Context, name string) error {
		if !last && time.Since(began) > searchTime {
			return nil
		}
		at, alive, err := s.findDeletion(ctx, m, name, dispatched)
		if isRefusal(err) { // one topic must not stop the copy of all tables. A planned move names it
			return nil
		}
		j.mu.Lock()
		defer j.mu.Unlock()
		for _, id := range alive {
			j.alive[store.QueueName{Topic: name, QueueID: id}] = true
		}
		switch since, seen := j.empty[name]; {
		case at == 0:
			delete(j.empty, name)
		case last || seen && time.Since(since) >= emptyTime:
			deleted[name] = at
			delete(j.empty, name)
		case !seen:
			j.empty[name] = time.Now()
		}
		return err
	})
	return errors.Join(err, s.removeDeleted(deleted))
}

// dispatchedAt returns a physical offset below which the queues of a Java master have all messages.
func (s *State) dispatchedAt(ctx context.Context, m Master) (int64, error) {
	end := s.store.LogEnd() // first: the log of the master is at least as long when it answers
	var info protocol.KVTable
	resp, err := m.Call(ctx, requestTimeout, &remoting.Command{Code: protocol.GetBrokerRuntimeInfo})
	if err == nil {
		err = javajson.Unmarshal(resp.Body, &info)
	}
	if err != nil {
		return 0, err
	}
	behind, err := strconv.ParseInt(info.Table["dispatchBehindBytes"], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("read dispatchBehindBytes of the master: %w", err)
	}
	const framing = 48 // that a DLedger log has between two records
	if theirs, err := strconv.ParseInt(info.Table["commitLogMaxOffset"], 10, 64); err != nil || theirs+framing < end {
		return 0, nil // the master has lost messages, which is no deletion
	}
	return end - max(behind, 0), nil
}

// findDeletion returns a physical offset below which the master has deleted all messages of a topic, or 0, and the queues that it still has.
func (s *State) findDeletion(ctx context.Context, m Master, topic string, dispatched int64) (at int64, alive []int32, err error) {
	stats, err := queuesAt(ctx, m, topic)
	if err != nil || len(stats.OffsetTable) == 0 {
		return 0, nil, err
	}
	ends, firstAlive := map[int32]int64{}, int64(math.MaxInt64)
	for q, offsets := range stats.OffsetTable {
		ends[q.QueueID] = offsets.MaxOffset
	}
	for _, id := range s.store.QueueIDs(topic) {
		end, listed := ends[id]
		if !listed { // the topic has fewer queues now
			if end, err = offsetAt(ctx, m, &remoting.Command{Code: protocol.GetMaxOffset}, topic, id); err != nil {
				return 0, nil, err
			}
		}
		switch own := s.store.Local().PhysicalEnd(topic, id); {
		case own > 0 && end > 0:
			alive, firstAlive = append(alive, id), min(firstAlive, own)
		case own <= dispatched:
			at = max(at, own)
		}
	}
	if firstAlive <= at { // the new messages of that queue are not copied yet, or the master has only lost the files of a queue
		return 0, alive, nil
	}
	return at, alive, nil
}

// removeDeleted removes what topics have below a physical offset. The queues go last, so that the search finds them again after a crash.
func (s *State) removeDeleted(ends map[string]int64) error {
	if len(ends) == 0 {
		return nil
	}
	for name, at := range ends {
		s.log.Info("the master has deleted a topic and created it again; its old messages are removed", "topic", name, "below_offset", at)
		for _, c := range s.components() {
			if c.RemoveTopic != nil {
				c.RemoveTopic(name)
			}
		}
	}
	if err := errors.Join(s.flush(), s.d.Topics.SetSince(ends)); err != nil {
		return err
	}
	return s.store.Copier().RemoveOldQueues(ends)
}
