// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Release determines when messages become readable and their senders are notified.
type Release = commitlog.Release

// ErrPosition is returned if a position is not in the log, or not at its end where that is required.
var ErrPosition = commitlog.ErrPosition

// SetRelease determines when messages are released from now on, also those that wait already. After Open they do not wait for
// followers.
func (s *Store) SetRelease(policy Release) { s.log.SetRelease(policy) }

// Confirm releases the messages below offset, because enough followers have them. With Release.Wait, it is called with each
// report that raises this offset. It does not block; waiters may be called by this goroutine.
func (s *Store) Confirm(offset int64) { s.log.Confirm(offset) }

// ConfirmWith is like Confirm with an offset that can also decrease: current is called immediately before messages are released. It must
// not use the store. The caller repeats ConfirmWith when the offset has increased.
func (s *Store) ConfirmWith(current func() int64) { s.log.ConfirmWith(current) }

// Failed returns the I/O error after which the log accepts nothing until it is opened again, or nil. Its last records may not be on disk.
func (s *Store) Failed() error { return s.log.Err() }

// Stuck returns how long the current write, sync or probe of the log has taken so far, or 0 if there is none.
func (s *Store) Stuck() time.Duration {
	return max(s.log.WriteElapsed(), s.log.SyncElapsed(), s.log.ProbeElapsed())
}

// FailWaiting notifies the senders of all messages that wait for followers. The messages stay in the log.
func (s *Store) FailWaiting(err error) { s.log.FailWaiting(ServiceNotAvailable, err) }

// Readable returns the end of the part of the log that readers see, a physical offset.
func (s *Store) Readable() int64 { return s.log.Confirmed() }

// Damage returns the first physical offset at which Open has found that records are missing that had been on disk.
func (s *Store) Damage() (offset int64, ok bool) { return s.damaged, s.damaged >= 0 }

// Cut ends the log at a physical offset, where a record starts. It is for a follower whose master does not have the records from there
// on. They must not be readable yet; otherwise the error is ErrPosition.
func (s *Store) Cut(offset int64) error {
	s.copier.mu.Lock()
	defer s.copier.mu.Unlock()
	if offset < s.Readable() || offset > s.LogEnd() {
		return fmt.Errorf("%w: cannot cut the log at %d, it is readable up to %d", ErrPosition, offset, s.Readable())
	}
	s.checkpoints.mu.Lock() // until the log is cut, a checkpoint would contain its old end
	defer s.checkpoints.mu.Unlock()
	if err := s.checkpoints.cutLocked(offset); err != nil {
		return err
	}
	return s.log.Cut(offset)
}

// replayBytes is how much of the log appendAgain reads at once, at first.
const replayBytes = 1 << 20

// appendAgain appends the records between two physical offsets again, which are in the files already. This writes the same bytes to the
// same place, so that a crash meanwhile does no harm.
func (s *Store) appendAgain(from, end int64) error {
	files, limit := s.log.Files(), int64(replayBytes)
	for from < end {
		rest := min(end, files.Start(from)+files.FileSize()) - from
		data := make([]byte, min(limit, rest))
		if _, err := files.ReadAt(data, from); err != nil {
			return fmt.Errorf("read %s: %w", files.Path(from), err)
		}
		size, err := s.AppendReplicated(from, data)
		from += int64(size)
		switch {
		case size > 0 && err == nil:
			continue
		case err == nil && limit < rest:
			limit *= 4
			continue
		}
		next, scanErr := s.log.DamageEnd(from, end, maxDamagedPart)
		if scanErr != nil || next == from {
			return cmp.Or(err, scanErr, fmt.Errorf("%w: there is no complete record at %d", ErrPosition, from))
		}
		data = make([]byte, next-from)
		if _, err := files.ReadAt(data, from); err != nil {
			return fmt.Errorf("read %s: %w", files.Path(from), err)
		}
		if err := s.log.AppendDamaged(from, data, nil); err != nil {
			return err
		}
		from = next
	}
	return nil
}

// ReadLog appends up to limit bytes of the log from a physical offset on to dst, for followers. There may be fewer, and they may
// end within a record: they come from memory, or from one file. At the end of the log ReadLog appends nothing. It can be called
// by Deps.Written. The error is ErrPosition if offset is outside the log.
func (s *Store) ReadLog(dst []byte, offset int64, limit int) ([]byte, error) {
	return s.log.ReadWritten(dst, offset, limit)
}

// AppendReplicated appends the complete records in data, which start at a physical offset of the master's log, and returns
// their size. The caller passes the rest again, together with what follows. offset must be LogEnd. Only an empty log can begin
// later, at the start of a file: the master may have removed its first files. AppendReplicated returns when the records are
// written, and on disk with SYNC_FLUSH. They are released like all others. After an error, size is that of the records that
// were appended before.
//
// A follower may receive messages before the settings of their topic. So its Topics.TopicExists must return true for topics that
// it does not know yet.
func (s *Store) AppendReplicated(offset int64, data []byte) (size int, err error) {
	c := &s.copier
	c.mu.Lock()
	defer c.mu.Unlock()
	// Check this first: parseCopies can remove a queue, because of a record that is new.
	if begin, end := s.LogRange(); offset != end && (begin != end || offset < end) {
		return 0, fmt.Errorf("%w: records of the master at %d, but the log ends at %d", ErrPosition, offset, end)
	}
	for {
		n, err := s.parseCopies(offset+int64(size), data[size:])
		if err == nil && n > 0 && size == 0 && offset != s.log.Max() {
			err = s.beginAt(offset)
		}
		if err == nil && n > 0 {
			err = s.log.AppendCopies(offset+int64(size), data[size:size+n], c.entries)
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

// copier appends the records of a master.
type copier struct {
	mu      vsync.Mutex // held by AppendReplicated
	entries []commitlog.Entry
}

// beginAt sets the start of an empty log.
func (s *Store) beginAt(offset int64) error {
	if err := s.allowLogBegin(offset); err != nil {
		return err
	}
	if err := s.log.Skip(offset); err != nil {
		return err
	}
	d := &s.dispatched
	d.mu.Lock()
	defer d.mu.Unlock()
	d.end, d.scanStarts = offset, append(d.scanStarts[:0], offset)
	return nil
}

// parseCopies checks the complete records in data and sets copier.entries. It returns the size of the records that can be
// appended together.
func (s *Store) parseCopies(offset int64, data []byte) (size int, err error) {
	c := &s.copier
	c.entries = c.entries[:0]
	fileSize := s.config().LogFileBytes
	for {
		var rec message.Record
		pos, rest := offset+int64(size), data[size:]
		n, err := checkCopy(pos, rest, fileSize, &rec)
		switch {
		case err != nil && size > 0:
			return size, nil // the records before it are appended first
		case err != nil || n == 0:
			return size, err
		case rec.Size > 0 && size > 0 && s.startsAgain(&rec):
			return size, nil
		case rec.Size > 0: // otherwise it is blank
			e, err := s.copiedEntry(&rec, rest[:n])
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
func (s *Store) startsAgain(rec *message.Record) bool {
	if s.dispatchesLMQs() {
		names, offsets := storedLMQs(rec)
		for i, name := range names {
			if offsets[i] == 0 && s.queues.get(name, 0) != nil {
				return true
			}
		}
	}
	return queued(rec.SysFlag) && rec.QueueOffset == 0 && s.queues.get(text(rec.Topic), rec.QueueID) != nil
}

// copiedEntry returns the entry of a record of the master.
func (s *Store) copiedEntry(rec *message.Record, record []byte) (commitlog.Entry, error) {
	r := s.queueRecordOf(rec)
	e := commitlog.Entry{
		Record: record, PhysicalOffset: rec.PhysicalOffset, QueueOffset: r.queueOffset, StoreTimestamp: rec.StoreTimestamp, TagsCode: r.tagsCode,
		Messages: r.messages, PropertiesLen: int32(len(rec.Properties)),
	}
	if !queued(rec.SysFlag) {
		if IsState(rec) {
			if err := s.deps.State.Copying(rec.Body); err != nil {
				return e, err
			}
		}
		s.foundState(rec)
		return e, nil
	}
	if rec.SysFlag&message.FlagInnerBatch != 0 { // the settings of the topic may not be known yet
		s.queues.setBatched(text(rec.Topic))
	}
	q, err := s.restartedQueue(text(rec.Topic), rec.QueueID, r.queueOffset, rec.PhysicalOffset)
	if q == nil || err != nil || r.messages > 1 && q.Layout() != consumequeue.Batch {
		return e, err
	}
	e.Counter, e.Queued = &q.counter, true
	if q.Layout() == consumequeue.Simple {
		e.LMQs, err = s.copiedLMQs(rec)
	}
	return e, err
}

// removeQueues removes queues and their files. The next message of each creates a new one.
func (s *Store) removeQueues(queues ...*queue) error {
	s.checkpoints.mu.Lock() // no queue is saved meanwhile
	defer s.checkpoints.mu.Unlock()
	for _, q := range queues {
		if !s.queues.remove(q) {
			continue
		}
		s.log.RemoveQueues([]*commitlog.Counter{&q.counter})
		s.dispatched.mu.Lock()
		err := q.RemoveFiles()
		s.dispatched.mu.Unlock()
		if err != nil {
			return fmt.Errorf("remove queue %d of topic %s: %w", q.name().QueueID, q.name().Topic, err)
		}
	}
	if err := s.sets[consumequeue.Simple].SyncPack(); err != nil {
		return err
	}
	return s.checkpoints.checkpointLocked(false)
}

// restartedQueue is like copiedQueue for a message with a queue offset. If that is 0 although the queue has had messages, the master has deleted
// the queue and created it again, and so does restartedQueue.
func (s *Store) restartedQueue(topic string, id int32, queueOffset, physicalOffset int64) (*queue, error) {
	q, err := s.copiedQueue(topic, id, physicalOffset)
	if q == nil || queueOffset != 0 || s.log.NextOffset(&q.counter) == 0 {
		return q, err
	}
	if err := s.removeQueues(q); err != nil {
		return nil, err
	}
	return s.copiedQueue(topic, id, physicalOffset)
}

// copiedQueue returns the queue for the record of the master at a physical offset, and creates it if it does not exist. It returns
// nil if the topic was deleted.
func (s *Store) copiedQueue(topic string, id int32, physicalOffset int64) (*queue, error) {
	if q := s.queues.get(topic, id); q != nil {
		return q, nil
	}
	if !ValidTopic(topic) || !s.deps.Topics.TopicExists(topic, physicalOffset) {
		return nil, nil
	}
	return s.createQueue(topic, id, physicalOffset)
}

// copiedLMQs returns the LMQs of a record of the master, or nil.
func (s *Store) copiedLMQs(rec *message.Record) (*commitlog.LMQs, error) {
	if !s.dispatchesLMQs() {
		return nil, nil
	}
	names, offsets := storedLMQs(rec)
	var lmqs commitlog.LMQs
	for i, name := range names {
		q, err := s.restartedQueue(name, 0, offsets[i], rec.PhysicalOffset)
		if err != nil {
			return nil, err
		}
		if q != nil && q.canBeLMQ(rec.PhysicalOffset, offsets[i]) && offsets[i] >= s.log.NextOffset(&q.counter) {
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
func (s *Store) RemoveOldQueues(physicalOffsets map[string]int64) error {
	for topics := range slices.Chunk(slices.Collect(maps.Keys(physicalOffsets)), s.removedTogether()) {
		if err := s.removeOldQueuesOf(topics, physicalOffsets); err != nil {
			return err
		}
	}
	return nil
}

// removeOldQueuesOf is one step of RemoveOldQueues. Replication continues between the steps, because a master drops a slave that stalls.
func (s *Store) removeOldQueuesOf(topics []string, physicalOffsets map[string]int64) error {
	find := func() (old []*queue) {
		for _, topic := range topics {
			deleted := physicalOffsets[topic]
			old = append(old, slices.DeleteFunc(s.queues.of(topic), func(q *queue) bool { return q.PhysicalEnd() > deleted })...)
		}
		return old
	}
	if len(find()) == 0 { // usually, if a slave that starts reads thousands of deletions in its log
		return nil
	}
	s.copier.mu.Lock()
	defer s.copier.mu.Unlock()
	old := slices.DeleteFunc(find(), func(q *queue) bool { return q.PhysicalEnd() == 0 })
	for some := range slices.Chunk(old, s.removedTogether()) {
		if err := s.removeQueues(some...); err != nil {
			return err
		}
	}
	return nil
}
