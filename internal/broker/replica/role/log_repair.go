// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// GET_LOG (900013, Goddard only): a part of the log of another broker in the same group. Damaged records are replaced with it.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// logRepair replaces damaged records of the log by copies from other brokers of the group, while the broker runs.
//
// It copies only the damaged records. Truncating the log and copying all later records too would be unsafe: a later
// record may be intact on this broker, but damaged on the other one.
type logRepair struct {
	opened atomic.Bool    // the broker can send requests
	fault  faultlog.Fault // a broker that may have the records does not answer

	mu      vsync.Mutex    // guards the following fields
	attempt *repairAttempt // the newest one; only one runs at a time
	wrong   map[int64]bool // offsets within valid records, from damaged queue entries
}

// repairAttempt is an attempt to replace the damaged records from an offset on. It continues if nobody waits for it any longer.
type repairAttempt struct {
	offset int64
	began  time.Time
	done   chan struct{} // closed after the following fields were set
	ended  time.Time
	err    error
}

const (
	repairTimeout = time.Second // of a request to another broker: see remoting.Client.Download
	// repairWait is how long readers wait after the beginning of an attempt. A new master reads its log before it accepts messages, and the
	// controllers replace it after 4 s.
	repairWait     = 2 * time.Second
	nextBrokerWait = 500 * time.Millisecond // for a copy from one broker, until the next one is asked, too
	logPartBytes   = 1 << 20                // most bytes in a response to GET_LOG
)

// errUnrepaired is returned while it is not known whether another broker has an undamaged record.
var errUnrepaired = errors.New("the commit log is damaged")

// LostPartsPath returns the path of the file for replication.LostParts in a data directory.
func LostPartsPath(root string) string {
	return filepath.Join(root, "config", "lostLog.json")
}

// repair implements store.Group.Repair.
func (f *failover) repair(offset int64) error {
	for {
		a, err := f.attemptRepair(offset)
		if err != nil {
			return err
		}
		select {
		case <-a.done:
		case <-time.After(time.Until(a.began.Add(repairWait))):
		}
		if !a.hasEnded() {
			return fmt.Errorf("%w at offset %d; the messages at offset %d are still being copied from another broker", errUnrepaired, offset, a.offset)
		}
		if a.offset == offset {
			return a.err
		}
	}
}

func (a *repairAttempt) hasEnded() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}

// attemptRepair returns the attempt that runs, which may be for another offset, or the one that has just failed for this offset. Otherwise it starts
// one. The error is store.ErrNoMessage if the record cannot be repaired.
func (f *failover) attemptRepair(offset int64) (*repairAttempt, error) {
	r := &f.damage
	// f.lostLog remembers the parts of the log that are lost on all brokers. Without it, the broker would have to ask
	// all other brokers again whenever a consumer reaches such a part. If one of them were down, the consumer would
	// have to wait.
	if !r.opened.Load() || f.lostLog.Contains(offset) {
		return nil, store.ErrNoMessage
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.wrong[offset] {
		return nil, store.ErrNoMessage
	}
	if a := r.attempt; a != nil && (!a.hasEnded() || a.offset == offset && a.err != nil && time.Since(a.ended) < f.d.Timings.Repair) {
		return a, nil
	}
	tasks := f.d.Background
	if !tasks.Begin() {
		return nil, fmt.Errorf("%w at offset %d, and the broker stops", errUnrepaired, offset)
	}
	a := &repairAttempt{offset: offset, began: time.Now(), done: make(chan struct{})}
	r.attempt = a
	go func() {
		defer tasks.Done()
		defer close(a.done)
		a.err = f.copyRecords(tasks.Context(), offset)
		a.ended = time.Now()
		if errors.Is(a.err, errUnrepaired) && tasks.Context().Err() == nil {
			r.fault.Failed(f.log, slog.LevelError, "a message is damaged, and not skipped because another broker of the group may have it", "offset", offset, "reason", a.err)
		}
	}()
	return a, nil
}

// copyRecords replaces damaged records from an offset on. The error is store.ErrNoMessage if no broker of the group has the first one.
func (f *failover) copyRecords(ctx context.Context, offset int64) error {
	end, err := f.store.Repairer().DamageEnd(offset)
	if err != nil {
		return fmt.Errorf("%w at offset %d: %v", errUnrepaired, offset, err)
	}
	if end == offset {
		return nil
	}
	others, err := f.others(ctx)
	if err != nil {
		return fmt.Errorf("%w at offset %d, and the controllers do not say which brokers have a copy: %v", errUnrepaired, offset, err)
	}
	if repaired, err := f.copyFromAny(ctx, others, offset, end); repaired || err != nil {
		return err
	}
	damaged, err := f.store.Repairer().IsDamaged(offset)
	if err != nil {
		return fmt.Errorf("%w at offset %d: %v", errUnrepaired, offset, err)
	}
	if !damaged {
		f.damage.mu.Lock()
		defer f.damage.mu.Unlock()
		if f.damage.wrong == nil {
			f.damage.wrong = map[int64]bool{}
		}
		f.damage.wrong[offset] = true
		return store.ErrNoMessage
	}
	// Every other broker of the group has answered that it has no intact copy, so the damaged part now counts as lost.
	// Before that, consumers and slaves wait at the part, because they must not skip a message that a broker still has.
	begin, _ := f.store.LogRange()
	if end, err = f.store.Repairer().DamageEnd(offset); err == nil { // later records may have been replaced
		err = f.lostLog.Add(replication.LogPart{Begin: offset, End: end}, begin)
	}
	if err != nil {
		return fmt.Errorf("%w at offset %d: %v", errUnrepaired, offset, err)
	}
	return store.ErrNoMessage
}

// others returns the other brokers of the group, first those in the in-sync set.
func (f *failover) others(ctx context.Context) ([]protocol.ReplicaState, error) {
	name := f.d.Broker().Name
	req := &remoting.Command{Code: protocol.ControllerGetSyncStateData, Body: javajson.Marshal([]string{name}, javajson.Bare)}
	resp, err := response.Check(f.callControllers(ctx, req))
	if err != nil {
		return nil, err
	}
	var data protocol.SyncStateData
	if err := javajson.Unmarshal(resp.Body, &data); err != nil {
		return nil, fmt.Errorf("decode the response to CONTROLLER_GET_SYNC_STATE_DATA: %w", err)
	}
	group, ok := data.Groups[name]
	if !ok {
		return nil, fmt.Errorf("%w %s", errUnknownGroup, name)
	}
	return slices.DeleteFunc(slices.Concat(group.InSync, group.NotInSync), func(r protocol.ReplicaState) bool { return r.BrokerID == f.identity.ID }), nil
}

// copyFromAny is copyFrom for several brokers. The next one is asked if one has no copy or is slow. If none has delivered a copy, there is an error
// unless all have said that they have none.
func (f *failover) copyFromAny(ctx context.Context, brokers []protocol.ReplicaState, offset, end int64) (repaired bool, err error) {
	type result struct {
		repaired bool
		err      error
	}
	ctx, cancel := context.WithCancel(ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	results := make(chan result, len(brokers))
	for asked, answered := 0, 0; answered < len(brokers); {
		var slow <-chan time.Time
		if asked < len(brokers) {
			r := brokers[asked]
			asked, slow = asked+1, time.After(nextBrokerWait)
			asking.Go(func() {
				repaired, err := f.copyFrom(ctx, r.BrokerAddr, offset, end)
				if err != nil {
					err = fmt.Errorf("%w at offset %d, and broker %d (%s) may have a copy. If it does not run, start it, or remove it with 'goddard mqadmin cleanBrokerMetadata' if it does not come back: %v",
						errUnrepaired, offset, r.BrokerID, r.BrokerAddr, err)
				}
				results <- result{repaired, err}
			})
		}
		select {
		case <-slow:
		case r := <-results:
			if r.repaired {
				return true, nil
			}
			answered, err = answered+1, cmp.Or(r.err, err)
		}
	}
	return false, err
}

// copyFrom replaces the damaged records between two offsets that another broker has. It reports whether the first one was replaced.
func (f *failover) copyFrom(ctx context.Context, addr string, offset, end int64) (repaired bool, err error) {
	data, err := f.logBetween(ctx, addr, offset, end)
	if err != nil {
		return false, err
	}
	has, err := f.store.Repairer().Restore(offset, data)
	if err != nil || !has {
		return false, err
	}
	if still, err := f.store.Repairer().DamageEnd(offset); err != nil || still > offset {
		return false, fmt.Errorf("its copy cannot be read after it was written to the disk: %v", err)
	}
	return true, nil
}

// logBetween returns the log of another broker between two offsets, as far as it is from the same master as the log here.
func (f *failover) logBetween(ctx context.Context, addr string, offset, end int64) (data []byte, err error) {
	epoch, _ := f.epochs.All().At(offset, f.store.LogEnd())
	for at := offset; at < end; at = offset + int64(len(data)) {
		part, err := f.logOf(ctx, addr, &protocol.GetLogHeader{Offset: at, Size: end - at, Epoch: epoch.Number, EpochStart: epoch.Start})
		if err != nil || len(part) == 0 {
			return data, err
		}
		data = append(data, part...)
	}
	return data, nil
}

// logOf sends GET_LOG.
func (f *failover) logOf(ctx context.Context, addr string, h *protocol.GetLogHeader) ([]byte, error) {
	resp, err := response.Check(f.d.Client.Download(ctx, addr, &remoting.Command{Code: protocol.GetLog, Header: header.Of(h)}, repairTimeout))
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// LogPart serves GET_LOG.
func (r *Role) LogPart(h *protocol.GetLogHeader) ([]byte, error) {
	f, ok := r.mode.(*failover)
	if !ok {
		return nil, nil
	}
	epoch, end := f.epochs.All().At(h.Offset, f.store.LogEnd())
	// Two logs that were written by different masters may hold different messages at the same offset. So return data
	// only if the asking broker has the same epoch (the term of one master) at that offset.
	if epoch != (replication.Epoch{Number: h.Epoch, Start: h.EpochStart}) || h.Offset >= end {
		return nil, nil
	}
	data, err := f.store.ReadLog(nil, h.Offset, int(min(max(h.Size, 0), logPartBytes, end-h.Offset)))
	if err != nil && !errors.Is(err, store.ErrPosition) && !vfs.DataLost(err) {
		return nil, err
	}
	return data, nil
}

// compareWithMaster is called when the logs of this broker and of its master differ at an offset: see replication.FollowerOptions. Both are of
// the same epochs, so one of them is damaged.
func (f *failover) compareWithMaster(ctx context.Context, offset int64) error {
	s := &f.slave
	start, damaged, err := s.store.Repairer().RecordAt(offset)
	if err != nil {
		return err
	}
	if damaged {
		if err := f.repair(start); !errors.Is(err, store.ErrNoMessage) { // otherwise no broker has it, and the difference does not matter
			return err
		}
		return nil
	}
	// The master repairs its record if it finds it damaged.
	if _, err := s.call(ctx, &remoting.Command{Code: protocol.GetDamagedLog, Header: header.Of(&protocol.GetDamagedLogHeader{Offset: start})}); err != nil {
		return err
	}
	own, err := s.store.Repairer().Record(start)
	if err != nil {
		return err
	}
	master, _ := s.master()
	other, err := f.logBetween(ctx, master, start, start+int64(len(own)))
	if err != nil || bytes.Equal(own, other) || !store.SameMessage(own, other) {
		return err
	}
	if s.store.IsQueued(own) && !s.store.IsQueued(other) { // copying it could remove other messages from the queue
		return fmt.Errorf("the topic, queue id or queue offset of the message at offset %d is damaged at the master: start another broker of the group, which has a copy", start)
	}
	at := min(offset-start, int64(len(own))-1)
	f.log.Error("a message is damaged here or at the master, in a field without a checksum; copying the log of the master again from there",
		"offset", start, "position", at, "byte", own[at], "master_byte", other[at])
	e := f.damagedFrom(start)
	f.fail(e)
	return e
}

// compareWithOthers replaces the record at an offset if more brokers of the group have another version of its message than this one. That
// finds damage in the fields that have no checksum. Brokers that do not answer are not counted. A version that fits the consume queues
// here gets half a vote more.
func (f *failover) compareWithOthers(ctx context.Context, offset int64) error {
	own, err := f.store.Repairer().Record(offset)
	if errors.Is(err, store.ErrNoMessage) {
		return nil
	} else if err != nil {
		return err
	}
	others, err := f.others(ctx)
	if err != nil {
		return fmt.Errorf("the controllers do not say which brokers have the message at offset %d: %w", offset, err)
	}
	best := string(own)
	votes := map[string]float64{best: 1}
	for _, r := range others {
		if other, _ := f.logBetween(ctx, r.BrokerAddr, offset, offset+int64(len(own))); store.SameMessage(own, other) {
			votes[string(other)]++
		}
	}
	for version := range votes {
		if f.store.IsQueued([]byte(version)) {
			votes[version] += 0.5
		}
	}
	for version, n := range votes {
		if n > votes[best] {
			best = version
		}
	}
	if best == string(own) {
		return nil
	}
	inMemory, err := f.store.Repairer().Replace(offset, []byte(best))
	if inMemory {
		err = &ReopenError{Reason: "it has a damaged message in memory"}
		f.fail(err)
	}
	return err
}
