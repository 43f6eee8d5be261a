// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// What a broker with controllers does while it follows.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// membership describes this broker as a follower.
func (f *failover) membership() *replication.Membership {
	return &replication.Membership{
		ID:       func() (id, registration int64) { return f.identity.ID, f.registration },
		Learner:  f.isLearner,
		Rate:     func() int64 { _, rate := f.copying(); return rate },
		Room:     f.roomFor,
		Epochs:   f.epochs,
		Lost:     f.lostLog,
		Truncate: f.truncate,
		Replace: func(old bool) error {
			const reason = protocol.SuspectReplacedLog
			err := &ReopenError{Reason: string(reason), truncate: true, end: -1, tooFarBehind: old, suspect: reason}
			f.fail(err)
			return err
		},
		Confirm: func(offset int64) { f.store.Confirm(offset) }, // the store is not open yet
	}
}

// copying returns the values of Deps.Copying.
func (f *failover) copying() (moving bool, rate int64) {
	if f.d.Copying == nil {
		return false, 0
	}
	return f.d.Copying()
}

// roomFor returns an error if the group moves to this server, and a number of further bytes would fill the disk. The masters of the other groups
// here would then remove messages that nobody has consumed. A broker that has belonged to its group before copies in any case.
func (f *failover) roomFor(bytes int64) (err error) {
	if bytes > 0 {
		if moving, _ := f.copying(); moving {
			if f.store.Compresses() { // The copy will save as much as the log of the master does.
				bytes -= min(max(f.slave.masterSaved.Load()-f.store.LogSizes().Saved(), 0), bytes)
			}
			err = f.store.Disk().RoomFor(bytes)
		}
	}
	f.noRoom.Store(err != nil)
	return err
}

// isLearner reports whether this broker must not join the in-sync set yet, because it does not have the tables of the master. A member
// keeps its membership without them.
func (f *failover) isLearner() bool {
	if f.isMember(f.identity.ID) {
		return false
	}
	return !f.state.Complete()
}

// truncate removes the end of the log that the master does not have. If consumers may have seen it, the broker is opened again with the
// shorter log.
func (f *failover) truncate(offset int64) error {
	if err := f.keepTruncated(offset); err != nil {
		return fmt.Errorf("keep the messages that the master does not have: %w", err)
	}
	if err := f.store.Copier().Cut(offset); !errors.Is(err, store.ErrPosition) {
		f.state.Cut(offset)
		return errors.Join(err, f.lostLog.Truncate(offset))
	}
	// With asynchronous replication, the truncation can remove the commit or rollback of a transaction. So first mark
	// such transactions as pending again (transaction.Manager.Rewind).
	if err := f.state.Rewind(offset); err != nil {
		return err
	}
	err := &ReopenError{Reason: "its log differs from that of the master", truncate: true, end: offset}
	f.fail(err)
	return err
}

// unusable returns an error if the end of the log may not be on disk, or is damaged. It must not be reported to the master, but copied
// again. A broker that was elected with a damaged log keeps what follows the damage until there is another master to copy from.
func (f *failover) unusable() error {
	f.mu.Lock()
	master := f.replica.Decision().Master
	f.mu.Unlock()
	if at, damaged := f.store.Damage(); damaged && master != 0 && master != f.identity.ID {
		// At startup, the broker has found a damaged record in the newest part of its log. Recovery replays that part,
		// so it has built the queues and tables without the damaged message. Replacing only the record would not add
		// the message to its queue. So truncate the log at the record, and copy the rest from the master again.
		return f.damagedFrom(at)
	}
	err := f.store.Disk().Failed()
	if err == nil {
		return nil
	}
	var suspect protocol.Suspicion
	if f.asyncFlush {
		suspect = protocol.SuspectMemory
	}
	return f.copyAgain(f.store.Info().Flushed, "its log could not be written: "+err.Error(), suspect)
}

// damagedFrom returns the error with which this broker removes its log from a damaged record on.
func (f *failover) damagedFrom(offset int64) error {
	return f.copyAgain(offset, "its log is damaged", protocol.SuspectDamageAt(offset))
}

// copyAgain returns the error with which this broker removes its log from an offset on. See ReopenError.
func (f *failover) copyAgain(offset int64, reason string, suspect protocol.Suspicion) error {
	if begin, _ := f.store.LogRange(); offset <= begin {
		offset = -1
	}
	return &ReopenError{Reason: reason, truncate: true, end: offset, suspect: suspect}
}

// origin returns the master to copy from.
func (f *failover) origin(ctx context.Context) (origin replication.Origin, err error) {
	if err := f.unusable(); err != nil {
		f.fail(err)
		return origin, err
	}
	f.mu.Lock()
	origin.Epoch = f.replica.Epoch()
	f.mu.Unlock()
	info, err := f.slave.exchangeHA(ctx)
	if err == nil {
		err = f.slave.compareSettings(&info)
	}
	if err == nil {
		err = f.compareLog(info.LogID)
	}
	if err != nil {
		return origin, err
	}
	origin.Addr, origin.Begin, origin.Formats = info.MasterHAAddr, info.LogBegin, info.Formats
	origin.Compression = sideOf(&info)
	return origin, nil
}

// watchTables is a task of a follower. If a change of the master cannot be applied, the follower must not be elected until it has copied the tables
// again. A learner just remains one. Otherwise the follower registers again as suspect: the master then removes it from the in-sync set, and it
// joins like a new broker.
func (f *failover) watchTables(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-f.state.Failed():
		}
		if err := f.state.Unapplied(); err != nil && (f.state.WasComplete() || f.isMember(f.identity.ID)) {
			return lacksChange(err)
		}
	}
}

// lacksChange returns the error that makes the broker register again as suspect, because its tables lack a change. The
// controllers then elect it only if an operator forces the election, or if the group has no other broker.
//
// A missing change is not a loss of messages. The broker still reports itself as suspect, because the rule for its
// election is the same.
func lacksChange(err error) error {
	return &ReopenError{Reason: err.Error(), suspect: protocol.SuspectTables(err)}
}

// setAside empties the log of a broker that cannot continue it, so that the broker copies the master's whole log. It is
// called before the store is opened.
//
// It normally renames the old files, because they may hold the only copy of their messages. It deletes them if the
// broker has only fallen behind (see ReopenError.tooFarBehind), and then keeps the segments.
func (f *failover) setAside() error {
	d, suffix := &f.d, ""
	var err error
	if f.identity.Old {
		err = store.RemoveLog(d.FS, &d.Files)
	} else {
		suffix = ".replaced-" + time.Now().Format("20060102-150405")
		err = store.SetAside(d.FS, &d.Files, suffix)
	}
	if err != nil {
		return err
	}
	epochs := filepath.Join(d.Files.Root, epochFileName)
	lost := LostPartsPath(d.Files.Root)
	for _, path := range []string{epochs, epochs + ".bak", lost, lost + ".bak"} {
		if err := d.FS.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove what describes the old messages: %w", err)
		}
	}
	if suffix != "" {
		d.Logger.Warn("the messages of this broker differ from those of its master: they were renamed, and those of the master are copied. Remove them if you do not need them",
			"files", filepath.Join(d.Files.Root, "*"+suffix))
	}
	return nil
}
