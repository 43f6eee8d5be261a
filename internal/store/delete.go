// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Deleter removes queues and their files. The records of those queues stay in the log until retention removes them.
type Deleter struct {
	cfg         *vsync.Pointer[Config]
	log         *commitlog.Log
	queues      *queueTable
	sets        queueSets
	dispatched  *dispatched
	checkpoints *checkpointer
}

// DeleteTopic removes the queues of topics. Their records stay in the log until their files are removed. A new topic of
// the same name starts at queue offset 0. If a name is not valid (see ValidTopic), DeleteTopic changes nothing and
// returns an error.
//
// Remove the topics from the broker's topic settings first (see Topics.TopicExists). Recovery sometimes reads the whole
// log, for example after queue files were lost. If the settings still listed a topic, recovery would then create its
// queues again.
func (d *Deleter) DeleteTopic(topics ...string) error {
	for _, topic := range topics {
		if !ValidTopic(topic) {
			return fmt.Errorf("topic name %.64q is not valid", topic)
		}
	}
	for some := range slices.Chunk(topics, d.removedTogether()) {
		if err := d.deleteTopics(some); err != nil {
			return err
		}
	}
	return nil
}

// removedTogether returns the number of topics or queues that are removed with one checkpoint. No other queue is saved meanwhile.
func (d *Deleter) removedTogether() int {
	if d.cfg.Load().QueueIndex == QueuePacked && d.sets[consumequeue.Simple].ExtDir() == "" {
		return 20_000 // they have no files
	}
	return 500
}

func (d *Deleter) deleteTopics(names []string) error {
	gone, topics := d.queues.removeTopics(names)
	defer d.queues.removed(topics)

	// From here on, no queue may be saved: that would create files in a directory that is being removed.
	d.checkpoints.mu.Lock()
	defer d.checkpoints.mu.Unlock()
	if len(gone) > 0 {
		counters := make([]*commitlog.Counter, len(gone))
		for i, q := range gone {
			counters[i] = &q.counter
		}
		d.log.RemoveQueues(counters)
		// Records that are being written belong to the old topic. They must be below the checkpoint that is made at the
		// end: otherwise recovery would add them to the queues of a new topic of the same name, and remove them again when
		// it reads the first message of that topic. This happens only to records that wait for followers.
		d.log.Drain()
		d.dispatched.mu.Lock()
		for _, q := range gone {
			q.Remove()
		}
		d.dispatched.mu.Unlock()
	}
	for _, set := range d.sets {
		if err := set.RemoveTopic(slices.Collect(maps.Keys(topics))...); err != nil {
			return err
		}
	}
	if len(gone) == 0 {
		return nil
	}
	// Write a checkpoint after the last records of the deleted topics. After a crash, recovery normally adds only the
	// records after the last checkpoint to the queues. So it does not add the messages of a deleted topic to a new
	// topic with the same name.
	return d.checkpoints.checkpointLocked(false)
}

// CleanUnused deletes all topics for which keep returns false.
func (d *Deleter) CleanUnused(keep func(topic string) bool) error {
	topics := map[string]bool{}
	for _, name := range d.queues.Queues() {
		topics[name.Topic] = true
	}
	var errs []error
	for topic := range topics {
		if !keep(topic) {
			errs = append(errs, d.DeleteTopic(topic))
		}
	}
	return errors.Join(errs...)
}

// removeQueues removes queues and their files. The next message of each creates a new one.
func (d *Deleter) removeQueues(queues ...*queue) error {
	d.checkpoints.mu.Lock() // no queue is saved meanwhile
	defer d.checkpoints.mu.Unlock()
	for _, q := range queues {
		if !d.queues.remove(q) {
			continue
		}
		d.log.RemoveQueues([]*commitlog.Counter{&q.counter})
		d.dispatched.mu.Lock()
		err := q.RemoveFiles()
		d.dispatched.mu.Unlock()
		if err != nil {
			return fmt.Errorf("remove queue %d of topic %s: %w", q.name().QueueID, q.name().Topic, err)
		}
	}
	if err := d.sets[consumequeue.Simple].SyncPack(); err != nil {
		return err
	}
	return d.checkpoints.checkpointLocked(false)
}
