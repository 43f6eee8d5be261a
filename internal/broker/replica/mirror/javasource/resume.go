// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package javasource

// A position of the mirror is never requested from the source unchecked. With another history, any bytes can be there, and the broker would
// take them for a size and send up to a whole file. Safe positions are those in the source's queues, and the starts of its files.

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Check reads the last record of the mirror again, and leaves the cursor behind it.
func (s *source) Check(ctx context.Context, offset int64, record []byte) error {
	var last message.Record
	if _, err := message.DecodeRecord(record, &last, false); err != nil {
		return fmt.Errorf("decode the last record of the mirror at %d: %w", offset, err)
	}
	if err := s.updateRange(ctx); err != nil {
		return err
	}
	if end := s.mirrorEnd(s.log.written); end < offset+int64(len(record)) {
		return s.shorter(end, &last)
	}
	found, err := s.seekByQueue(ctx, &last)
	if err == nil && !found {
		s.moveToFile(offset)
		err = s.skipTo(ctx, offset)
	}
	if err != nil {
		return err
	}
	theirs, err := s.appendNext(ctx, nil)
	if err == nil && !bytes.Equal(theirs, record) {
		return fmt.Errorf("%w: %s has another record at %d", mirror.ErrOtherHistory, s.link.Addr, offset)
	}
	return err
}

// shorter returns the error for a broker whose log ends before the last record of the mirror. In a group with elections, a follower or a
// replaced master is just behind. A master that has started after the record was stored has lost the record.
func (s *source) shorter(end int64, last *message.Record) error {
	err := fmt.Errorf("the log of %s ends at %d, and the mirror has a record at %d", s.link.Addr, end, last.PhysicalOffset)
	if s.kind == kindPlain || s.link.Settings["brokerId"] == "0" && s.log.started > last.StoreTimestamp {
		return fmt.Errorf("%w: %w", mirror.ErrOtherHistory, err)
	}
	return err
}

// seekByQueue moves the cursor before a record of the mirror, and reports whether the source's queue has an entry for the same position.
func (s *source) seekByQueue(ctx context.Context, r *message.Record) (bool, error) {
	body, err := s.call(ctx, protocol.QueryConsumeQueue,
		header.Of(&protocol.QueryConsumeQueueHeader{Topic: string(r.Topic), QueueID: r.QueueID, Index: r.QueueOffset, Count: 1}))
	if err != nil && !refused(err) {
		return false, err
	}
	var queue protocol.ConsumeQueueData
	if javajson.Unmarshal(body, &queue) != nil || len(queue.QueueData) == 0 || queue.QueueData[0].PhysicOffset != r.PhysicalOffset {
		return false, nil // the topic was deleted, the record has moved, or the history differs
	}
	before, err := s.headerAt(ctx, r.PhysicalOffset)
	if err != nil {
		return false, err
	}
	s.moveTo(cursor{source: r.PhysicalOffset - before, mirror: r.PhysicalOffset})
	return true, nil
}

// continueAt moves the cursor to the end of the mirror. After Check, only a blank can be in between.
func (s *source) continueAt(ctx context.Context, offset int64) error {
	if s.at == nil || s.at.mirror > offset || s.at.source < s.log.begin {
		s.moveToFile(offset)
	} else if s.at.mirror < offset {
		skipped, err := s.appendNext(ctx, nil)
		if err != nil {
			return err
		}
		if _, err := recordSize(skipped); !errors.Is(err, message.ErrBlank) {
			return fmt.Errorf("%w: %s has more records before %d", mirror.ErrOtherHistory, s.link.Addr, offset)
		}
	}
	return s.skipTo(ctx, offset)
}

func (s *source) moveTo(at cursor) {
	s.at = &at
	s.window.reset(at.source)
}

// moveToFile moves the cursor to the start of the file that has a position.
func (s *source) moveToFile(pos int64) { s.moveTo(cursor{s.fileStart(pos), s.fileStart(pos)}) }

// skipTo reads on until the cursor is at a position of the mirror.
func (s *source) skipTo(ctx context.Context, offset int64) (err error) {
	if s.at.source < s.fileStart(s.log.begin) {
		return fmt.Errorf("%w: the log of %s begins at %d, and the mirror needs %d", mirror.ErrOvertaken, s.link.Addr, s.log.begin, offset)
	} else if s.at.source < s.log.begin { // DLedger can rebuild the log of a member from any entry on
		return fmt.Errorf("the log of %s begins within a file, at %d: make another member the leader, or wait until that file has expired", s.link.Addr, s.log.begin)
	}
	for skipped := []byte(nil); s.at.mirror < offset; {
		if skipped, err = s.appendNext(ctx, skipped[:0]); err != nil {
			return err
		}
	}
	if s.at.mirror != offset {
		return fmt.Errorf("%w: %s has no record that begins at %d", mirror.ErrOtherHistory, s.link.Addr, offset)
	}
	return nil
}
