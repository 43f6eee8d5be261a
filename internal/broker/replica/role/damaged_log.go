// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// GET_DAMAGED_LOG (900012, Goddard only) returns a part of the master's log that has no valid record.
//
// A slave normally accepts only valid records. When it receives damaged bytes, it asks the master whether the master's
// own log is damaged there:
//   - If so, the slave stores the bytes unchanged, because the two logs must stay identical.
//   - If not, the bytes were damaged in the network, and the slave must not store them.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// DamagedLog serves GET_DAMAGED_LOG. If the record at the offset is valid, the slave may have another version of it: see compareWithOthers.
func (r *Role) DamagedLog(h *protocol.GetDamagedLogHeader) (*protocol.DamagedLog, error) {
	f, hasControllers := r.mode.(*failover)
	if !r.IsMaster() {
		return nil, protocol.Errorf(protocol.SlaveNotAvailable, "this broker is a slave, too")
	}
	if damaged, err := r.store.Repairer().IsDamaged(h.Offset); err != nil || !damaged {
		if err == nil && hasControllers {
			err = f.compareWithOthers(r.d.Background.Context(), h.Offset)
		}
		return &protocol.DamagedLog{Offset: h.Offset}, err
	}
	limit := int64(math.MaxInt64)
	if hasControllers {
		if err := f.repair(h.Offset); err != nil && !errors.Is(err, store.ErrNoMessage) {
			return nil, err
		}
		limit = f.lostLog.End(h.Offset) // what follows may have been damaged later, only here
	}
	part, err := r.store.DamagedPart(h.Offset, limit)
	if err != nil {
		return nil, err
	}
	answer := protocol.DamagedLog{Offset: part.Offset, Data: part.Data}
	if len(part.Data) == 0 {
		return &answer, nil
	}
	r.log.Error("the commit log is damaged and messages are lost: a slave copies the damaged part as it is", "offset", part.Offset, "bytes", len(part.Data))
	for _, m := range part.Last {
		answer.Last = append(answer.Last, protocol.LastMessage{
			Topic: m.Topic, QueueID: m.QueueID, QueueOffset: m.QueueOffset, PhysicalOffset: m.Entry.PhysicalOffset, Size: m.Entry.Size,
			TagsCode: m.Entry.TagsCode, Count: m.Entry.Count, StoreTimestamp: m.Entry.StoreTimestamp,
		})
	}
	return &answer, nil
}

// copyDamaged copies the damaged part of the master's log that begins at an offset: see replication.FollowerOptions. The comparison with the
// received bytes ensures that the response is from the same master, or one with the same log.
func (s *slave) copyDamaged(ctx context.Context, offset int64, received []byte) (copied bool, err error) {
	return s.copyDamagedFrom(ctx, func(ctx context.Context, _ time.Duration, req *remoting.Command) (*remoting.Command, error) {
		return s.call(ctx, req)
	}, offset, received)
}

// copyDamagedFrom is copyDamaged with the function that asks the master.
func (s *slave) copyDamagedFrom(ctx context.Context, call mirror.Call, offset int64, received []byte) (copied bool, err error) {
	resp, err := call(ctx, masterTimeout, &remoting.Command{Code: protocol.GetDamagedLog, Header: header.Of(&protocol.GetDamagedLogHeader{Offset: offset})})
	if protocol.HasCode(err, protocol.RequestCodeNotSupported) { // a Java master
		return false, nil
	}
	if err != nil {
		return false, err
	}
	var d protocol.DamagedLog
	if err := javajson.Unmarshal(resp.Body, &d); err != nil {
		return false, fmt.Errorf("decode the response to GET_DAMAGED_LOG: %w", err)
	}
	first := 0
	if offset == 0 {
		first = 1 // the follower adds this byte itself
	}
	same := min(len(d.Data), len(received))
	if d.Offset != offset || same <= first || !bytes.Equal(d.Data[first:same], received[first:same]) {
		return false, nil
	}
	part := store.DamagedPart{Offset: d.Offset, Data: d.Data}
	for _, m := range d.Last {
		part.Last = append(part.Last, store.LastMessage{
			Topic: m.Topic, QueueID: m.QueueID, QueueOffset: m.QueueOffset,
			Entry: store.QueueEntry{PhysicalOffset: m.PhysicalOffset, Size: m.Size, TagsCode: m.TagsCode, Count: m.Count, Base: m.QueueOffset, StoreTimestamp: m.StoreTimestamp},
		})
	}
	if s.lost != nil { // otherwise its consumers would wait for another broker that may have these messages
		begin, _ := s.store.LogRange()
		if err := s.lost.Add(replication.LogPart{Begin: d.Offset, End: d.Offset + int64(len(d.Data))}, begin); err != nil {
			return false, err
		}
	}
	if err := s.store.Copier().AppendDamaged(&part); err != nil {
		return false, err
	}
	s.state.CopyAgain() // the part may have had changes of them
	return true, nil
}
