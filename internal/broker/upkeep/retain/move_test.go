// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

func TestMoveCopiesWhatIsWanted(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		consumed, saved int64
		prepare         func(r *rig)
		ranges          string
	}{
		"a group is behind":         {4, 4, func(*rig) {}, "orders 4-10"},
		"it has caught up":          {10, 10, func(*rig) {}, ""},
		"it is reset during a plan": {8, 3, func(r *rig) { r.resetDuringPlan(3) }, "orders 3-10"},
		"the messages have expired": {4, 4, func(r *rig) { r.Pass(3 * reserved) }, ""},
		"the topic is purged":       {4, 4, func(r *rig) { r.Purge("orders") }, ""},
	} {
		withRig(t, situation, func(r *rig) {
			r.backlog("orders", 10, row.consumed)
			r.nextFile()
			r.send("orders", 5) // These stay in the log.
			row.prepare(r)
			r.Must(r.move())
			r.Want("the ranges", r.ranges(), row.ranges)
			moved := row.ranges != ""
			r.Want("the file is decided", r.MovedBelow() == testFileBytes, fmt.Sprint(moved))
			r.Want("there are segments", r.Status().MovedBytes > 0, fmt.Sprint(moved))
			r.Want("the offset is saved", r.SavedOffsets("orders", "billing")[0], fmt.Sprint(row.saved))
			r.Want("the turn to copy has ended", r.Copying(0), "0")

			end, status := r.Store.LogEnd(), r.Status()
			r.Must(r.move())
			r.Want("a second move writes a record", r.Store.LogEnd() != end, "false")
			r.Want("it copies again", r.Status() != status, "false")
		})
	}
}

func (r *rig) resetDuringPlan(offset int64) {
	r.duringPlan = func() { r.Offsets.Reset("orders", "billing", 0, offset) }
}

func TestRangeGrowsWithEachFile(t *testing.T) {
	t.Parallel()
	withRig(t, "a backlog spans three files", func(r *rig) {
		r.backlog("orders", 150, 2)
		r.outliveLog()
		r.Want("the ranges", r.ranges(), "orders 2-150")
		first, next := r.Store.QueueRange("orders", 0)
		r.Want("the queue", fmt.Sprint(first, next), "2 150")
	})
}

func TestMoveGivesUpWhileThePlanKeepsChanging(t *testing.T) {
	t.Parallel()
	withRig(t, "each plan is followed by a reset", func(r *rig) {
		r.backlog("orders", 20, 19)
		r.nextFile()
		offset := int64(19)
		var reset func()
		reset = func() {
			offset--
			r.Offsets.Reset("orders", "billing", 0, offset)
			r.duringPlan = reset
		}
		r.duringPlan = reset
		r.Want("the error", r.move(), "the wanted messages of the first log file keep changing")
	})
}

func TestNothingMovesBesideAJavaSlave(t *testing.T) {
	t.Parallel()
	withRig(t, "the slave cannot read segments", func(r *rig) {
		r.backlog("orders", 10, 2)
		r.nextFile()
		r.javaSlave = true
		r.Want("it moves", r.Moves(testFileBytes), "false")
		r.Want("a move fails", r.move() != nil, "true")
		r.Want("the ranges", r.ranges(), "")

		r.Commit("orders", "billing", 10)
		r.Must(r.move())
		r.Want("the format has risen", r.format.Allows(dataformat.Full), "false")
	})
	withRig(t, "holds are turned off", func(r *rig) {
		r.Want("it moves with holds", r.Moves(testFileBytes), "true")
		r.Want("it moves without them", r.MayMove(false), "false")
		r.backlog("orders", 10, 2)
		r.outliveLog()
		r.Want("it goes on once it has segments", r.MayMove(false), "true")
	})
}

// In each situation, the disk has room for about ten of the messages in the first log file.
func TestMoveWithoutRoom(t *testing.T) {
	t.Parallel()
	const archive, orders = "archive", "orders"
	for situation, row := range map[string]struct {
		topics   []string
		forcibly bool
		fails    bool
	}{
		"unread messages keep their file": {[]string{orders}, true, true},
		"consumed ones make room":         {[]string{archive}, true, false},
		"nothing may go early":            {[]string{archive}, false, true},
		"they would not make enough room": {[]string{archive, orders}, true, true},
	} {
		withRig(t, situation, func(r *rig) {
			for _, topic := range row.topics {
				if topic == archive {
					r.backlog(archive, 20, 20, "reserve.time=1")
				} else {
					r.backlog(orders, 20, 0)
				}
			}
			r.nextFile()
			r.config.Retention.CleanForcibly = row.forcibly
			r.disk.used.Store(r.disk.total.Load() - 4*11_000)
			err := r.move()
			r.Want("it fails for lack of room", err != nil && strings.Contains(err.Error(), "has no room"), fmt.Sprint(row.fails))
			lost, messages := r.losses()
			if row.fails {
				r.Want("the ranges", r.ranges(), "")
				r.Want("the file is decided", r.MovedBelow(), "0")
				r.Want("the losses", lost, "")
				return
			}
			r.Want("what goes", r.share(archive, 20), "some")
			r.Want("the losses", lost, "archive/ by disk")
			r.Want("their messages", messages, fmt.Sprint(r.first(archive)))
		})
	}
}

func TestBrokersOnOneDiskCopyInTurn(t *testing.T) {
	t.Parallel()
	withRig(t, "another broker has the turn", func(r *rig) {
		r.backlog("orders", 10, 2)
		r.nextFile()
		r.disks.BeginCopy(r.Context(), 0)
		ctx, stop := context.WithTimeout(r.Context(), time.Minute)
		defer stop()
		r.Want("the move waits", errors.Is(r.Move(ctx, testFileBytes, r.round()), context.DeadlineExceeded), "true")
		r.Want("the ranges", r.ranges(), "")

		r.disks.EndCopy(0)
		r.Must(r.Move(r.Context(), testFileBytes, r.round()))
		r.Want("others know what was copied", r.Copying(0), fmt.Sprint(r.Bytes()))
		r.EndMove()
		r.Want("the turn is free", r.disks.BeginCopy(r.Context(), 0), "true")
	})
}

// follow turns the master into a replica whose catalog has a range, which its segments still lack.
func (r *rig) follow() {
	r.backlog("orders", 10, 2)
	r.nextFile()
	r.leads.Store(false)
	r.catalog.apply(&change{Ranges: []Range{{Topic: "orders", ID: 7, First: 2, Next: 10, End: testFileBytes}}})
}

func TestReplicaFollowsItsMaster(t *testing.T) {
	t.Parallel()
	const copied, lacking = "orders 2-10", "orders 2-10, without [{2 10}]"
	for situation, row := range map[string]struct {
		keepsCopying bool
		percent      int64
		prepare      func(r *rig)
		waits        bool
		ranges       string
	}{
		"a replica in a cluster":    {false, 86, func(*rig) {}, false, copied},
		"a mirror with room":        {true, 50, func(*rig) {}, false, copied},
		"it is short of space":      {true, 86, func(*rig) {}, true, lacking},
		"the master has decided":    {true, 86, func(r *rig) { r.catalog.apply(&change{Decided: testFileBytes}) }, false, copied},
		"the master lacks the file": {true, 86, func(r *rig) { r.masterBegin = testFileBytes }, false, copied},
		"it must not get too full":  {true, 95, func(*rig) {}, false, lacking},
		"it is slightly too large":  {true, 50, func(r *rig) { r.config.Retention.ReservedBytes = r.size() - 1 }, true, lacking},
		"it just fits":              {true, 50, func(r *rig) { r.config.Retention.ReservedBytes = r.size() }, false, copied},
		"it is far too large": {true, 50, func(r *rig) {
			r.nextFile()
			r.nextFile()
			r.config.Retention.ReservedBytes = 1000
		}, false, copied},
	} {
		withRig(t, situation, func(r *rig) {
			r.follow()
			r.keepsCopying = row.keepsCopying
			r.fill(1<<30, row.percent)
			row.prepare(r)
			r.Want("it waits for the master", r.move() != nil, fmt.Sprint(row.waits))
			r.Want("the ranges", r.ranges(), row.ranges)
		})
	}
}

func (r *rig) size() int64 {
	log, derived := r.Store.LogBytes()
	return log + derived + r.Bytes()
}

func TestReplicaHurriesOnlyWithItsMaster(t *testing.T) {
	t.Parallel()
	withRig(t, "the disk fills", func(r *rig) {
		r.follow()
		state := func() string { return fmt.Sprint(r.Moves(testFileBytes), r.Urgent(testFileBytes)) }
		r.fill(1<<30, 70)
		r.Want("it moves and hurries before the master has decided", state(), "false false")
		r.catalog.apply(&change{Decided: testFileBytes})
		r.Want("it does so afterwards", state(), "true true")
		r.fill(1<<30, 50)
		r.Want("it does so with room", state(), "true false")
		r.rounds.crowded = true
		r.Want("it does so with large backlogs", state(), "true true")
	})
}

func TestLogFileStaysUntilTheCatalogCanBeUsed(t *testing.T) {
	t.Parallel()
	withRig(t, "the store cleans while it opens", func(r *rig) {
		opened := r.store.Swap(nil)
		r.Must(r.move())
		r.store.Store(opened)
		r.follow()
		r.store.Store(nil)
		r.Want("it moves", r.Moves(0), "false")
		r.Want("the error", r.move(), "the broker is starting")
		r.store.Store(opened)
	})
}

// After an error, the store keeps the log file. The next round completes the move.
func TestMoveReportsAFailingDisk(t *testing.T) {
	t.Parallel()
	failing := func(part string) func(faultfs.Op) error {
		return func(op faultfs.Op) error {
			if strings.Contains(op.Path, part) {
				return syscall.EIO
			}
			return nil
		}
	}
	for situation, fail := range map[string]func(r *rig){
		"a segment cannot be written": func(r *rig) { r.Disk.FailWrites(failing("/" + Dir + "/")) },
		"the catalog cannot be saved": func(r *rig) { r.Disk.FailWrites(failing(path.Base(CatalogFile))) },
		"the offsets cannot be saved": func(r *rig) { r.Disk.FailWrites(failing("ConsumerOffset")) },
	} {
		for _, leads := range []bool{true, false} {
			if !leads && strings.Contains(situation, "offsets") {
				continue
			}
			withRig(t, fmt.Sprint(situation, ", leads: ", leads), func(r *rig) {
				if leads {
					r.backlog("orders", 10, 2)
					r.nextFile()
				} else {
					r.follow()
					r.file.Replaced()
				}
				fail(r)
				r.Want("the move fails", errors.Is(r.move(), syscall.EIO), "true")
				r.Disk.FailWrites(nil)
				r.Must(r.move())
				r.Want("the ranges", r.ranges(), "orders 2-10")
			})
		}
	}
}

func TestFullDiskKeepsNoConsumedFile(t *testing.T) {
	t.Parallel()
	withRig(t, "the offsets cannot be saved", func(r *rig) {
		r.backlog("orders", 10, 10)
		r.nextFile()
		r.Disk.FailWrites(func(faultfs.Op) error { return syscall.ENOSPC })
		r.Must(r.move())
		r.Disk.FailWrites(nil)
	})
}

func TestMoveAsksAgainAfterACopy(t *testing.T) {
	t.Parallel()
	withRig(t, "a group is reset while a decided file is copied again", func(r *rig) {
		r.backlog("orders", 10, 8)
		r.nextFile()
		r.Must(r.move())
		r.Offsets.Reset("orders", "billing", 0, 5)
		r.resetDuringPlan(2)
		r.Must(r.move())
		r.Want("the ranges", r.ranges(), "orders 2-10")
	})
}
