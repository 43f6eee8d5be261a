// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

// Consume queues are derived from the log, so a broker repairs them without the help of other brokers. It repairs a whole
// block of units, because a block has one checksum (see consumequeue.Block). This file decides when a block is repaired.
// rebuild_block.go finds the right units.

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// unitRepairer compares blocks of consume queues with the log, and rebuilds damaged units.
type unitRepairer struct {
	logger   *slog.Logger
	log      *commitlog.Log
	topics   Topics
	queues   *queueTable
	units    *unitBuilder
	repairer *Repairer
	damage   *damageLog
	repairs  *atomic.Int64 // counts the blocks that were repaired

	// busy holds one element during the repair of a block. Without it, each reader of the block would search the log.
	// It is not held while other brokers are asked.
	busy chan struct{}
}

// blockRepair is the result of the repair of a block.
type blockRepair struct {
	repaired bool  // is true if the block was damaged
	remains  bool  // is true if a message is lost, or the disk does not take the repaired block
	read     int64 // is the number of bytes that were read from the log
}

// repairForRead repairs the block of unit n for consumequeue.Queue.Read, whose caller may hold locks. So it does not wait
// for other brokers, and waits only briefly for another repair. If records must be copied first, the error wraps
// consumequeue.ErrDamaged.
func (ur *unitRepairer) repairForRead(q *consumequeue.Queue, n int64) error {
	select {
	case ur.busy <- struct{}{}:
		defer func() { <-ur.busy }()
	case <-time.After(maxRepairWait):
		return fmt.Errorf("%w: %w", consumequeue.ErrDamaged, errRepairing)
	}
	_, err := ur.repairBlockLocked(q, n, false, nil)
	return err
}

// repairBlock repairs the block of unit n, or adds its checksum. It does nothing if the block is intact, unless
// withoutExt is true: then it replaces the addresses of ext units by tags codes. Errors are temporary. repairBlock may
// read much of the log, and wait for other brokers.
func (ur *unitRepairer) repairBlock(q *consumequeue.Queue, n int64, withoutExt bool) (blockRepair, error) {
	asked := map[span]bool{}
	for {
		ur.busy <- struct{}{}
		res, err := ur.repairBlockLocked(q, n, withoutExt, asked)
		<-ur.busy
		missing, ok := errors.AsType[*recordsMissing](err)
		if !ok {
			return res, err
		}
		if err := ur.copyParts(missing.parts, asked); err != nil {
			return res, fmt.Errorf("repair entry %d of queue %d of topic %s: %w", n, q.Name().ID, q.Name().Topic, err)
		}
	}
}

// copyParts replaces damaged parts of the log with copies from other brokers. It adds each part to asked that was
// replaced, or that no broker has. It returns a temporary error if it has added none.
func (ur *unitRepairer) copyParts(parts []span, asked map[span]bool) (err error) {
	before := len(asked)
	for _, part := range parts {
		failed := ur.repairer.repair(part.begin, errDamaged)
		if failed == nil || errors.Is(failed, errDamaged) {
			asked[part] = true
		} else {
			err = failed
		}
	}
	if len(asked) > before {
		return nil
	}
	return err
}

// repairBlockLocked is like repairBlock, but uses only the local log. asked holds the damaged parts of the log for which
// other brokers were asked already. If other parts may hold missing records, the error is a *recordsMissing.
func (ur *unitRepairer) repairBlockLocked(
	q *consumequeue.Queue, n int64, withoutExt bool, asked map[span]bool,
) (blockRepair, error) {
	for {
		block, err := q.Block(n)
		if errors.Is(err, consumequeue.ErrNoUnit) {
			return blockRepair{}, nil // The block has expired, or is only in memory.
		}
		if err != nil || (block.State == consumequeue.Intact && !withoutExt) {
			return blockRepair{}, err
		}
		if withoutExt {
			block.State = consumequeue.Damaged
		}
		r := blockRebuild{unitRepairer: ur, q: q, block: block, asked: asked}
		if err := r.run(); err != nil {
			return blockRepair{}, err
		}
		changed, stored, err := q.Replace(block)
		if errors.Is(err, consumequeue.ErrBlockChanged) {
			continue
		}
		ur.report(q, changed, r.lost, stored)
		return blockRepair{repaired: len(changed) > 0, remains: len(r.lost) > 0 || !stored, read: r.read}, err
	}
}

// report logs the repair of a block. changed and lost hold numbers of units.
func (ur *unitRepairer) report(q *consumequeue.Queue, changed, lost []int64, stored bool) {
	for _, n := range lost {
		ur.damage.unit(q, n, errors.New("the commit log does not have the message"))
	}
	if len(changed) == 0 {
		return
	}
	ur.repairs.Add(1)
	path, at := q.FilePosition(changed[0])
	log := ur.logger.With("topic", q.Name().Topic, "queue", q.Name().ID, "file", path, "offset", at,
		"entry", changed[0], "count", len(changed))
	if !stored {
		log.Error("damaged consume queue entries were rebuilt from the commit log, but only in memory, because the " +
			"disk does not store them; check the disk")
		return
	}
	log.Warn("damaged consume queue entries were rebuilt from the commit log")
}

// repairUnit is called if unit n does not seem to point to its record. It returns the right unit.
func (ur *unitRepairer) repairUnit(q *queue, n int64) (consumequeue.Unit, error) {
	if _, err := ur.repairBlock(q.Queue, n, false); err != nil {
		return consumequeue.Unit{}, err
	}
	return q.UnitWithNumber(n)
}

// checkEntry returns u, which was read as unit n, or its repaired replacement. It is for readers that trust a unit
// without a look at its record. After an error, the unit must be read again later.
func (ur *unitRepairer) checkEntry(q *queue, n int64, u consumequeue.Unit) (consumequeue.Unit, error) {
	if u.Filler() {
		return u, nil
	}
	head, err := ur.log.Read(nil, u.PhysicalOffset, message.PosPhysicalOffset+8)
	if err == nil && checkRecord(head, u, false) == nil && (!q.recordsHavePosition() || q.isAt(head, n)) {
		return u, nil
	}
	return ur.repairUnit(q, n)
}

// repairLastUnits repairs the last units of queues that seem to end after the log. Such a queue would take new messages
// for duplicates. This can happen only if the last unit has no checksum.
func (ur *unitRepairer) repairLastUnits() error {
	for _, q := range ur.queues.all() {
		if q.PhysicalEnd() <= ur.log.Confirmed() {
			continue
		}
		if _, err := ur.repairBlock(q.Queue, q.EndNumber()-1, false); err != nil {
			return err
		}
	}
	return nil
}
