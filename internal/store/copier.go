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

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/store/logcompress"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Copier is the follower's side of replication. It appends records that come from the log of a master, and removes
// records and queues that the master does not have.
type Copier struct {
	cfg         *vsync.Pointer[Config]
	logger      *slog.Logger
	log         *commitlog.Log
	state       State
	topics      Topics
	queues      *queueTable
	units       *unitBuilder
	dispatched  *dispatched
	checkpoints *checkpointer
	deleter     *Deleter
	checksums   *logChecksums
	summaries   *summaries
	compressor  *logcompress.Compressor

	mu         vsync.Mutex       // is held while the Copier changes the log or the queues
	entries    []commitlog.Entry // describes the records that AppendReplicated appends next
	summarized summarized        // is the memory for the result of verifySummaries
}

// Cut truncates the log at a physical offset. A follower uses Cut to remove records that its master does not have.
//
// The offset must be the start of a record. The error wraps ErrPosition if the offset lies beyond the end of the log,
// or if Cut would remove a record that consumers can already read.
func (c *Copier) Cut(offset int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if offset < c.log.Confirmed() || offset > c.log.Max() {
		return fmt.Errorf("%w: cannot cut the log at %d, it is readable up to %d", ErrPosition, offset,
			c.log.Confirmed())
	}
	// Hold the checkpoint lock until the log is truncated. Otherwise a concurrent checkpoint could record the old end
	// of the log, which is about to become wrong.
	c.checkpoints.mu.Lock()
	defer c.checkpoints.mu.Unlock()
	if err := c.checkpoints.cutLocked(offset); err != nil {
		return err
	}
	c.log.Drain() // Finish pending writes first. They would add checksums for records that are about to be removed.
	c.summaries.Cut(offset)
	if err := c.checksums.Cut(offset); err != nil {
		return err
	}
	return c.log.Cut(offset)
}

// replayBytes is how many bytes of the log Copier.appendAgain reads at once. It reads more if a single record is
// larger.
const replayBytes = 1 << 20

// appendAgain hides the newest records from consumers until the followers confirm them. A store with replication calls
// it after a restart, because the followers may lack these records.
//
// The records are at the physical offsets [from, end), and the caller has moved the log's write position back to from.
// appendAgain reads each record and writes it to the same place, so that the log treats it as new and unconfirmed. The
// bytes in the files do not change, so a crash during the call does no harm.
//
// damagedOffsets lists the records that recovery has found damaged, in ascending order. They stay in the log, but are
// added to no queue.
func (c *Copier) appendAgain(from, end int64, damagedOffsets []int64) error {
	files := c.log.Files()
	limit := int64(replayBytes)
	for from < end {
		rest := min(end, files.Start(from)+files.FileSize()) - from
		// Stop before the next damaged record. AppendReplicated verifies only the checksum of the body, so it would
		// accept a record with damage in another field. That could do harm in two ways:
		//   - A record with a damaged queue id, for example, would be added to the wrong queue.
		//   - The store would compute new checksums from the damaged bytes, so no later check could find the damage.
		if i, _ := slices.BinarySearch(damagedOffsets, from); i < len(damagedOffsets) {
			rest = min(rest, damagedOffsets[i]-from)
		}
		data := make([]byte, min(limit, rest))
		if _, err := files.ReadAt(data, from); err != nil {
			return fmt.Errorf("read %s: %w", files.Path(from), err)
		}
		size, err := c.append(from, data, nil)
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

// Buffer returns size bytes of memory from which AppendReplicated can append the next piece of the master's log without
// a copy, or nil if size is too large for that. The memory begins with a copy of received, which may be a part of the
// last result. It belongs to the caller until a later call returns other memory, but appended bytes must not be changed.
func (c *Copier) Buffer(received []byte, size int) []byte { return c.log.CopyBuffer(received, size) }

// AppendReplicated appends a piece of the master's log to the local log. offset is the physical offset of the piece,
// and must be the end of the local log (Store.LogEnd). If the local log is empty, offset may also be the beginning of a
// later log file.
//
// AppendReplicated appends only complete records, and returns the number of bytes that it has appended, even after an
// error. If the piece ends with an incomplete record, the caller passes those bytes again in the next call, together
// with the bytes that follow.
//
// AppendReplicated returns when the records are written. With SYNC_FLUSH, it also waits until they are synced. If
// commitlog.Release.Wait is set, consumers see the records only later, when enough replicas have them.
func (c *Copier) AppendReplicated(offset int64, data []byte) (size int, err error) {
	return c.AppendSummarized(offset, data, nil)
}

// AppendSummarized is like AppendReplicated, but uses the master's summaries of some of the records (see
// Store.AppendSummaries). If a summary does not match its records, it appends nothing.
func (c *Copier) AppendSummarized(offset int64, data, summaries []byte) (size int, err error) {
	c.compressor.PaceCopy(offset, data)
	return c.append(offset, data, summaries)
}

// append is like AppendSummarized, and does not wait for compression.
func (c *Copier) append(offset int64, data, summaries []byte) (size int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// Check the position first, because parseCopies must never see data that is already in the log. It could delete a
	// queue by mistake:
	//  1. The master sends the first message of a queue a second time.
	//  2. parseCopies finds queue offset 0 for a queue that already has messages.
	//  3. That looks as if the master had re-created the queue, so parseCopies deletes the local queue.
	begin, end := c.log.Min(), c.log.Max()
	// An empty log may start later, so that a new follower can copy from a master that has removed its oldest files.
	startsEmptyLog := begin == end && offset > end
	if offset != end && !startsEmptyLog {
		return 0, fmt.Errorf("%w: records of the master at %d, but the log ends at %d", ErrPosition, offset, end)
	}
	defer func() { c.summaries.Cut(c.log.Max()) }() // Other records may take the place of those that are not appended.
	known, err := c.verifySummaries(offset, data, summaries)
	if err != nil {
		return 0, fmt.Errorf("append records of the master at %d: %w", offset, err)
	}
	for {
		n, err := c.parseCopies(offset+int64(size), data[size:], &known)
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

// beginAt makes an empty log begin at the given physical offset.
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
	d.end = offset
	d.scanStarts = append(d.scanStarts[:0], offset)
	return nil
}

// parseCopies validates the complete records in a piece of the master's log. It describes each record in
// Copier.entries, and returns the total size of these records.
//
// parseCopies may stop early. The caller then appends the records parsed so far, and calls parseCopies again for the
// rest.
func (c *Copier) parseCopies(offset int64, data []byte, known *summarized) (size int, err error) {
	c.entries = c.entries[:0]
	fileSize := c.cfg.Load().LogFileBytes
	for {
		var rec message.Record
		pos := offset + int64(size)
		rest := data[size:]
		derived := known.at(pos)
		n, err := checkCopy(pos, rest, fileSize, derived, &rec)
		switch {
		case err != nil && size > 0:
			// This record is invalid. Return the valid records before it without an error, so that the caller appends
			// them. The caller's next call starts at the invalid record, and returns the error.
			return size, nil
		case err != nil || n == 0:
			return size, err
		case rec.Size > 0 && size > 0 && c.mayRecreateQueue(&rec):
			// The master may have deleted this record's queue and created it again. The follower recognizes that by the
			// second use of queue offset 0, so the first use must already be in the local queue. Stop here, so that the
			// caller appends the earlier records first. Otherwise this could happen:
			//  1. The master stores message A at queue offset 0, re-creates the queue, and stores B at offset 0.
			//  2. The follower gets both in one piece of the log. It parses B before it has appended A.
			//  3. The local queue is still empty, so the follower does not re-create it.
			//  4. A takes offset 0 in that queue, and B cannot be added there.
			return size, nil
		case rec.Size > 0:
			// Add an entry for every record except the blank one at the end of a log file, for which rec.Size is 0.
			e, err := c.copiedEntry(&rec, rest[:n], derived)
			if err != nil {
				return 0, err
			}
			c.entries = append(c.entries, e)
		}
		size += n
	}
}

// checkCopy validates the first record in b, decodes it into rec, and returns its size. b is a piece of the master's
// log that starts at the physical offset pos. The size is 0 if b does not contain the whole record. derived is nil
// unless a summary, whose checksum covers the record, was verified.
//
// The unused end of a log file is filled with a blank record. For a blank record, checkCopy returns the size and leaves
// rec unchanged.
func checkCopy(pos int64, b []byte, fileSize int64, derived *summarizedRecord, rec *message.Record) (size int, err error) {
	if len(b) < message.BlankSize {
		return 0, nil
	}
	n := int64(int32(binary.BigEndian.Uint32(b)))
	magic := binary.BigEndian.Uint32(b[4:])
	rest := fileSize - pos%fileSize
	blank := magic == message.MagicBlank && n == rest
	record := magic == message.MagicV1 || magic == message.MagicV2
	switch {
	case record && n > rest-message.BlankSize, magic == message.MagicBlank && !blank:
		return 0, fmt.Errorf("%d bytes do not fit to the end of the file in %d bytes: mappedFileSizeCommitLog "+
			"differs from that of the master, or its log is damaged there", n, rest)
	case !blank && (!record || n <= message.BlankSize):
		return 0, fmt.Errorf("no record: size %d, magic %#08x, %d bytes are left in the file", n, magic, rest)
	case derived != nil && n != int64(derived.size):
		return 0, fmt.Errorf("the record has %d bytes, but %d in its summary", n, derived.size)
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

// mayRecreateQueue reports whether a record from the master may be the first message of a re-created queue: the record
// has queue offset 0, and its queue already exists on this follower.
func (c *Copier) mayRecreateQueue(rec *message.Record) bool {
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

// copiedEntry returns the commitlog.Entry that describes a record from the master: its offsets, its store time and its
// queues. It creates these queues if they do not exist. derived is nil if the record has no summary.
func (c *Copier) copiedEntry(rec *message.Record, record []byte, derived *summarizedRecord) (commitlog.Entry, error) {
	first, next := OffsetsOf(rec)
	e := commitlog.Entry{
		Record:         record,
		PhysicalOffset: rec.PhysicalOffset,
		QueueOffset:    first,
		StoreTimestamp: rec.StoreTimestamp,
		Messages:       int32(next - first),
		PropertiesLen:  int32(len(rec.Properties)),
	}
	if derived != nil {
		e.FieldChecksum = derived.fieldChecksum
		e.TagsCode = int64(derived.tagsCode)
	}
	if derived == nil || string(rec.Topic) == scheduleTopic { // A due time depends on the delay levels of this broker.
		e.TagsCode = c.units.tagsCodeOf(rec)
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
	// A record that holds several messages (an inner batch) can only belong to a topic with batch queues. Set the queue
	// type of the topic now, because the settings of the topic may not have arrived from the master yet.
	if rec.SysFlag&message.FlagInnerBatch != 0 {
		c.queues.setBatched(text(rec.Topic))
	}
	q, err := c.queueOf(rec, first)
	if q == nil || err != nil || (e.Messages > 1 && q.Layout() != consumequeue.Batch) {
		return e, err
	}
	e.Counter = &q.counter
	e.Queued = true
	if q.Layout() == consumequeue.Simple {
		e.LMQs, err = c.copiedLMQs(rec)
	}
	return e, err
}

// queueOf is getOrRecreateQueue for the record that follows Copier.entries. Producers send runs of messages to one queue,
// so that is often the queue of the previous record.
func (c *Copier) queueOf(rec *message.Record, queueOffset int64) (*queue, error) {
	if n := len(c.entries); n > 0 && c.entries[n-1].Queued && queueOffset != 0 {
		q := c.entries[n-1].Counter.Owner.(*queue)
		if q.name() == (QueueName{text(rec.Topic), rec.QueueID}) {
			return q, nil
		}
	}
	return c.getOrRecreateQueue(text(rec.Topic), rec.QueueID, queueOffset, rec.PhysicalOffset)
}

// getOrRecreateQueue returns the local queue for a record that is copied from the master.
//
// If the record has queue offset 0 but the local queue has already had messages, the master must have re-created the
// queue. The method then deletes the local queue, and returns a new, empty one.
func (c *Copier) getOrRecreateQueue(topic string, id int32, queueOffset, physicalOffset int64) (*queue, error) {
	q, err := c.copiedQueue(topic, id, physicalOffset)
	if q == nil || queueOffset != 0 || c.log.NextOffset(&q.counter) == 0 {
		return q, err
	}
	if err := c.deleter.removeQueues(q); err != nil {
		return nil, err
	}
	return c.copiedQueue(topic, id, physicalOffset)
}

// copiedQueue returns the local queue for a record that is copied from the master, and creates the queue if necessary.
// It creates no queue for a deleted topic or an invalid topic name, and then returns nil. physicalOffset is the
// position of the record in the log.
func (c *Copier) copiedQueue(topic string, id int32, physicalOffset int64) (*queue, error) {
	if q := c.queues.get(topic, id); q != nil {
		return q, nil
	}
	if !ValidTopic(topic) || !c.topics.TopicExists(topic, physicalOffset) {
		return nil, nil
	}
	return c.queues.createQueue(topic, id, physicalOffset)
}

// copiedLMQs returns the light message queues (LMQs) of a record from the master, or nil if the record has none.
func (c *Copier) copiedLMQs(rec *message.Record) (*commitlog.LMQs, error) {
	if !c.cfg.Load().dispatchesLMQs() {
		return nil, nil
	}
	names, offsets := storedLMQs(rec)
	var lmqs commitlog.LMQs
	for i, name := range names {
		q, err := c.getOrRecreateQueue(name, 0, offsets[i], rec.PhysicalOffset)
		if err != nil {
			return nil, err
		}
		if q != nil && q.acceptsLMQOffset(rec.PhysicalOffset, offsets[i]) && offsets[i] >= c.log.NextOffset(&q.counter) {
			lmqs = append(lmqs, commitlog.LMQ{Counter: &q.counter, QueueOffset: offsets[i]})
		}
	}
	if lmqs == nil {
		return nil, nil
	}
	return &lmqs, nil
}

// RemoveOldQueues removes a follower's queues of topics that the master has deleted. physicalOffsets maps each topic to
// the log position at which it was deleted. A queue with messages after that position stays, because it belongs to a
// new topic with the same name.
//
// Include a deleted topic even if the master has since created a topic with the same name. Otherwise an old queue keeps
// the deleted topic's messages until the new topic's first message for that queue arrives.
func (c *Copier) RemoveOldQueues(physicalOffsets map[string]int64) error {
	// Handle only a limited number of topics at a time. Copying from the master pauses while queues are removed, and
	// the master disconnects a follower that pauses for too long.
	for topics := range slices.Chunk(slices.Collect(maps.Keys(physicalOffsets)), c.deleter.removedTogether()) {
		if err := c.removeOldQueuesOf(topics, physicalOffsets); err != nil {
			return err
		}
	}
	return nil
}

// removeOldQueuesOf does the work of RemoveOldQueues for the given topics. It holds Copier.mu while it removes queues.
func (c *Copier) removeOldQueuesOf(topics []string, physicalOffsets map[string]int64) error {
	find := func() (old []*queue) {
		for _, topic := range topics {
			deleted := physicalOffsets[topic]
			hasNewMessages := func(q *queue) bool { return q.PhysicalEnd() > deleted }
			old = append(old, slices.DeleteFunc(c.queues.of(topic), hasNewMessages)...)
		}
		return old
	}
	// Usually there is no queue to remove. Check that without c.mu, because holding the lock pauses the copying from
	// the master. A starting follower may make this check for thousands of old topic deletions in its log.
	if len(find()) == 0 {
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

// Continue sets the next offset of a queue that has no messages in the local log, so that this follower does not reuse
// queue offsets if it becomes the master. For example, the master may have removed the messages 0 to 499 of a queue
// before this follower began to copy. The next message must then get offset 500, not 0.
//
// Continue never lowers a queue's offset. It does nothing while the local log begins at physical offset 0, because that
// log has all messages. It may run concurrently with AppendReplicated, but not with Append.
func (c *Copier) Continue(topic string, queueID int32, next int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	begin := c.log.Min()
	have := c.queues.NextOffset(topic, queueID)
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
		// The queue's next offset is too low, for example 100 when it must be 500. To raise it, remove the queue and
		// create it again. This loses no message, because all messages of the queue are already gone from the local
		// log.
		if err := c.deleter.removeQueues(q); err != nil {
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
	// Add one dummy entry just before the requested queue offset. For example, after a dummy at offset 499, the next
	// real message gets offset 500. The dummy points before the start of the log, so readers treat it as an expired
	// message.
	place, pending := q.put(&queueRecord{physicalOffset: begin - 1, size: 1, queueOffset: next - 1, messages: 1})
	if place == consumequeue.Appended {
		c.dispatched.addUnsavedLocked(q, pending)
	}
	c.dispatched.mu.Unlock()
	c.log.SetNextOffset(&q.counter, q.End())
	return nil
}
