// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Copier is the follower's side of replication. It appends records that come from the log of a master, and removes
// records and queues that the master does not have.
type Copier struct {
	cfg         *atomic.Pointer[Config]
	logger      *slog.Logger
	log         *commitlog.Log
	state       State
	topics      Topics
	queues      *queueTable
	units       *unitBuilder
	dispatched  *dispatched
	checkpoints *checkpointer
	deleter     *Deleter

	mu      vsync.Mutex       // is held while the Copier changes the log or the queues
	entries []commitlog.Entry // describes the records that AppendReplicated appends next
}

// Cut ends the log at a physical offset, where a record starts. It is for a follower whose master does not have the records from there
// on. They must not be readable yet; otherwise the error is ErrPosition.
func (c *Copier) Cut(offset int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if offset < c.log.Confirmed() || offset > c.log.Max() {
		return fmt.Errorf("%w: cannot cut the log at %d, it is readable up to %d", ErrPosition, offset, c.log.Confirmed())
	}
	c.checkpoints.mu.Lock() // until the log is cut, a checkpoint would contain its old end
	defer c.checkpoints.mu.Unlock()
	if err := c.checkpoints.cutLocked(offset); err != nil {
		return err
	}
	return c.log.Cut(offset)
}

// replayBytes is how much of the log appendAgain reads at once, at first.
const replayBytes = 1 << 20

// appendAgain appends the records between two physical offsets again, which are in the files already. This writes the same bytes to the
// same place, so that a crash meanwhile does no harm.
func (c *Copier) appendAgain(from, end int64) error {
	files, limit := c.log.Files(), int64(replayBytes)
	for from < end {
		rest := min(end, files.Start(from)+files.FileSize()) - from
		data := make([]byte, min(limit, rest))
		if _, err := files.ReadAt(data, from); err != nil {
			return fmt.Errorf("read %s: %w", files.Path(from), err)
		}
		size, err := c.AppendReplicated(from, data)
		from += int64(size)
		switch {
		case size > 0 && err == nil:
			continue
		case err == nil && limit < rest:
			limit *= 4
			continue
		}
		next, scanErr := c.log.DamageEnd(from, end, maxDamagedPart)
		if scanErr != nil || next == from {
			return cmp.Or(err, scanErr, fmt.Errorf("%w: there is no complete record at %d", ErrPosition, from))
		}
		data = make([]byte, next-from)
		if _, err := files.ReadAt(data, from); err != nil {
			return fmt.Errorf("read %s: %w", files.Path(from), err)
		}
		if err := c.log.AppendDamaged(from, data, nil); err != nil {
			return err
		}
		from = next
	}
	return nil
}

// AppendReplicated appends the complete records in data, which start at a physical offset of the master's log, and returns
// their size. The caller passes the rest again, together with what follows. offset must be LogEnd. Only an empty log can begin
// later, at the start of a file: the master may have removed its first files. AppendReplicated returns when the records are
// written, and on disk with SYNC_FLUSH. They are released like all others. After an error, size is that of the records that
// were appended before.
//
// A follower may receive messages before the settings of their topic. So its Topics.TopicExists must return true for topics that
// it does not know yet.
func (c *Copier) AppendReplicated(offset int64, data []byte) (size int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// Check this first: parseCopies can remove a queue, because of a record that is new.
	if begin, end := c.log.Min(), c.log.Max(); offset != end && (begin != end || offset < end) {
		return 0, fmt.Errorf("%w: records of the master at %d, but the log ends at %d", ErrPosition, offset, end)
	}
	for {
		n, err := c.parseCopies(offset+int64(size), data[size:])
		if err == nil && n > 0 && size == 0 && offset != c.log.Max() {
			err = c.beginAt(offset)
		}
		if err == nil && n > 0 {
			err = c.log.AppendCopies(offset+int64(size), data[size:size+n], c.entries)
		}
		clear(c.entries)
		if err != nil {
			return size, fmt.Errorf("append records of the master at %d: %w", offset+int64(size), err)
		}
		if n == 0 {
			return size, nil
		}
		size += n
	}
}

// beginAt sets the start of an empty log.
func (c *Copier) beginAt(offset int64) error {
	if err := c.checkpoints.allowLogBegin(offset); err != nil {
		return err
	}
	if err := c.log.Skip(offset); err != nil {
		return err
	}
	d := c.dispatched
	d.mu.Lock()
	defer d.mu.Unlock()
	d.end, d.scanStarts = offset, append(d.scanStarts[:0], offset)
	return nil
}

// parseCopies checks the complete records in data and sets copier.entries. It returns the size of the records that can be
// appended together.
func (c *Copier) parseCopies(offset int64, data []byte) (size int, err error) {
	c.entries = c.entries[:0]
	fileSize := c.cfg.Load().LogFileBytes
	for {
		var rec message.Record
		pos, rest := offset+int64(size), data[size:]
		n, err := checkCopy(pos, rest, fileSize, &rec)
		switch {
		case err != nil && size > 0:
			return size, nil // the records before it are appended first
		case err != nil || n == 0:
			return size, err
		case rec.Size > 0 && size > 0 && c.startsAgain(&rec):
			return size, nil
		case rec.Size > 0: // otherwise it is blank
			e, err := c.copiedEntry(&rec, rest[:n])
			if err != nil {
				return 0, err
			}
			c.entries = append(c.entries, e)
		}
		size += n
	}
}

// checkCopy decodes the record at the start of b, which is at pos in the log, and returns its size, or 0 if b ends before. It does not
// change rec if the rest of the file is blank.
func checkCopy(pos int64, b []byte, fileSize int64, rec *message.Record) (size int, err error) {
	if len(b) < message.BlankSize {
		return 0, nil
	}
	n, magic, rest := int64(int32(binary.BigEndian.Uint32(b))), binary.BigEndian.Uint32(b[4:]), fileSize-pos%fileSize
	blank := magic == message.MagicBlank && n == rest
	record := magic == message.MagicV1 || magic == message.MagicV2
	switch {
	case record && n > rest-message.BlankSize, magic == message.MagicBlank && !blank:
		return 0, fmt.Errorf("%d bytes do not fit to the end of the file in %d bytes: mappedFileSizeCommitLog differs from that of the master, or its log is damaged there", n, rest)
	case !blank && (!record || n <= message.BlankSize):
		return 0, fmt.Errorf("no record: size %d, magic %#08x, %d bytes are left in the file", n, magic, rest)
	case n > int64(len(b)):
		return 0, nil
	case blank:
		return int(n), nil
	}
	if _, err := message.DecodeRecord(b[:n], rec, true); err != nil {
		return 0, err
	}
	if rec.PhysicalOffset != pos {
		return 0, fmt.Errorf("the physical offset in the record is %d", rec.PhysicalOffset)
	}
	return int(n), nil
}

// startsAgain reports whether a record may be the first one of a topic that was deleted and created again: whether it is the
// first one of a queue that exists. Records before it must be appended first, so that copiedEntry can decide this.
func (c *Copier) startsAgain(rec *message.Record) bool {
	if c.cfg.Load().dispatchesLMQs() {
		names, offsets := storedLMQs(rec)
		for i, name := range names {
			if offsets[i] == 0 && c.queues.get(name, 0) != nil {
				return true
			}
		}
	}
	return queued(rec.SysFlag) && rec.QueueOffset == 0 && c.queues.get(text(rec.Topic), rec.QueueID) != nil
}

// copiedEntry returns the entry of a record of the master.
func (c *Copier) copiedEntry(rec *message.Record, record []byte) (commitlog.Entry, error) {
	r := c.units.queueRecordOf(rec)
	e := commitlog.Entry{
		Record: record, PhysicalOffset: rec.PhysicalOffset, QueueOffset: r.queueOffset, StoreTimestamp: rec.StoreTimestamp, TagsCode: r.tagsCode,
		Messages: r.messages, PropertiesLen: int32(len(rec.Properties)),
	}
	if !queued(rec.SysFlag) {
		if IsState(rec) {
			if err := c.state.Copying(rec.Body); err != nil {
				return e, err
			}
		}
		foundState(c.state, rec)
		return e, nil
	}
	if rec.SysFlag&message.FlagInnerBatch != 0 { // the settings of the topic may not be known yet
		c.queues.setBatched(text(rec.Topic))
	}
	q, err := c.restartedQueue(text(rec.Topic), rec.QueueID, r.queueOffset, rec.PhysicalOffset)
	if q == nil || err != nil || r.messages > 1 && q.Layout() != consumequeue.Batch {
		return e, err
	}
	e.Counter, e.Queued = &q.counter, true
	if q.Layout() == consumequeue.Simple {
		e.LMQs, err = c.copiedLMQs(rec)
	}
	return e, err
}

// restartedQueue is like copiedQueue for a message with a queue offset. If that is 0 although the queue has had messages, the master has deleted
// the queue and created it again, and so does restartedQueue.
func (c *Copier) restartedQueue(topic string, id int32, queueOffset, physicalOffset int64) (*queue, error) {
	q, err := c.copiedQueue(topic, id, physicalOffset)
	if q == nil || queueOffset != 0 || c.log.NextOffset(&q.counter) == 0 {
		return q, err
	}
	if err := c.deleter.removeQueues(q); err != nil {
		return nil, err
	}
	return c.copiedQueue(topic, id, physicalOffset)
}

// copiedQueue returns the queue for the record of the master at a physical offset, and creates it if it does not exist. It returns
// nil if the topic was deleted.
func (c *Copier) copiedQueue(topic string, id int32, physicalOffset int64) (*queue, error) {
	if q := c.queues.get(topic, id); q != nil {
		return q, nil
	}
	if !ValidTopic(topic) || !c.topics.TopicExists(topic, physicalOffset) {
		return nil, nil
	}
	return c.queues.createQueue(topic, id, physicalOffset)
}

// copiedLMQs returns the LMQs of a record of the master, or nil.
func (c *Copier) copiedLMQs(rec *message.Record) (*commitlog.LMQs, error) {
	if !c.cfg.Load().dispatchesLMQs() {
		return nil, nil
	}
	names, offsets := storedLMQs(rec)
	var lmqs commitlog.LMQs
	for i, name := range names {
		q, err := c.restartedQueue(name, 0, offsets[i], rec.PhysicalOffset)
		if err != nil {
			return nil, err
		}
		if q != nil && q.canBeLMQ(rec.PhysicalOffset, offsets[i]) && offsets[i] >= c.log.NextOffset(&q.counter) {
			lmqs = append(lmqs, commitlog.LMQ{Counter: &q.counter, QueueOffset: offsets[i]})
		}
	}
	if lmqs == nil {
		return nil, nil
	}
	return &lmqs, nil
}

// RemoveOldQueues removes the queues of topics whose last message is below a physical offset, because the master has deleted the topic.
// It may have created the topic again there: then queues that have no new message yet would keep the old ones.
func (c *Copier) RemoveOldQueues(physicalOffsets map[string]int64) error {
	for topics := range slices.Chunk(slices.Collect(maps.Keys(physicalOffsets)), c.deleter.removedTogether()) {
		if err := c.removeOldQueuesOf(topics, physicalOffsets); err != nil {
			return err
		}
	}
	return nil
}

// removeOldQueuesOf is one step of RemoveOldQueues. Replication continues between the steps, because a master drops a slave that stalls.
func (c *Copier) removeOldQueuesOf(topics []string, physicalOffsets map[string]int64) error {
	find := func() (old []*queue) {
		for _, topic := range topics {
			deleted := physicalOffsets[topic]
			old = append(old, slices.DeleteFunc(c.queues.of(topic), func(q *queue) bool { return q.PhysicalEnd() > deleted })...)
		}
		return old
	}
	if len(find()) == 0 { // usually, if a slave that starts reads thousands of deletions in its log
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	old := slices.DeleteFunc(find(), func(q *queue) bool { return q.PhysicalEnd() == 0 })
	for some := range slices.Chunk(old, c.deleter.removedTogether()) {
		if err := c.deleter.removeQueues(some...); err != nil {
			return err
		}
	}
	return nil
}

// Continue makes a queue without messages in the log continue at an offset, because its earlier messages were in a part of the log that this
// store does not have. It does nothing for other queues, and never lowers an offset. Messages may be copied meanwhile, but not appended.
func (c *Copier) Continue(topic string, queueID int32, next int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	begin, have := c.log.Min(), c.queues.NextOffset(topic, queueID)
	if next > maxQueueOffset || queueID < 0 || !ValidTopic(topic) {
		return fmt.Errorf("queue %d of topic %.64q cannot continue at offset %d", queueID, topic, next)
	}
	if begin == 0 || have >= next {
		return nil
	}
	if q := c.queues.get(topic, queueID); q != nil && have > 0 {
		if q.End() != have || q.PhysicalEnd() > begin {
			return nil
		}
		if err := c.deleter.removeQueues(q); err != nil { // its last files are lost or stale
			return err
		}
	}
	q, err := c.queues.queueFor(topic, queueID)
	if err != nil {
		return err
	}
	c.checkpoints.mu.Lock()
	defer c.checkpoints.mu.Unlock()
	c.dispatched.mu.Lock()
	// Like a queue whose log files were removed, it has a unit that points before the log.
	if place, pending := q.put(&queueRecord{physicalOffset: begin - 1, size: 1, queueOffset: next - 1, messages: 1}); place == consumequeue.Appended {
		c.dispatched.addUnsavedLocked(q, pending)
	}
	c.dispatched.mu.Unlock()
	c.log.SetNextOffset(&q.counter, q.End())
	return nil
}
