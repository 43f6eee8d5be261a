// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// snapshotted is a full disk on which removed files keep their space until release is called.
type snapshotted struct {
	*fakeStore
	*testing.T
	c    *Cleaner
	kept int64
}

// otherBrokers makes cleaning seem to help, however short the log is. Nothing moves.
type otherBrokers struct{ Segments }

func (otherBrokers) Tidy(context.Context, *Round)              {}
func (otherBrokers) Moves(int64) bool                          { return false }
func (otherBrokers) Move(context.Context, int64, *Round) error { return nil }
func (otherBrokers) EndMove()                                  {}
func (otherBrokers) Copying(uint64) int64                      { return 0 }
func (otherBrokers) Urgent(int64) bool                         { return false }
func (otherBrokers) PlainBytes() int64                         { return 0 }
func (otherBrokers) SharedBytes() int64                        { return 3 * fileBytes }
func (otherBrokers) MovedBelow() int64                         { return 0 }

func runSnapshotted(t *testing.T, situation string, test func(s *snapshotted)) {
	t.Run(situation, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			s := &snapshotted{fakeStore: newFakeStore(t), T: t}
			s.config.CleanPercent = 70
			diskAt(92)(s.fakeStore)
			s.config.Reserved = 100 * day
			s.onRemove = func() {
				s.kept += fileBytes
				s.otherBytes += fileBytes
			}
			s.options.Segments = otherBrokers{}
			s.c = s.open(t)
			test(s)
		})
	})
}

func (s *snapshotted) release() {
	s.otherBytes -= s.kept
	s.onRemove = func() {}
}

// pass does the store's work of some seconds, and checks how many files are gone then.
func (s *snapshotted) pass(seconds int, removed int64) {
	s.Helper()
	for range seconds {
		time.Sleep(time.Second)
		s.c.Removals().Commit()
		s.c.MeasureDisks()
		s.c.Clean(s.Context())
	}
	if got := s.Min() / fileBytes; got != removed {
		s.Fatalf("%d files are removed, want %d", got, removed)
	}
}

func TestRemovalsThatFreeNothing(t *testing.T) {
	t.Parallel()
	runSnapshotted(t, "they pause, and one is tried each minute", func(s *snapshotted) {
		s.pass(55, 2)
		if !s.c.CannotFree() || s.c.KeepsRoom() || !errors.Is(s.refusal, errKeepsDeleted) || s.c.WantedBegin() != 0 {
			s.Errorf("the refusal is %v, and the log should begin at %d", s.refusal, s.c.WantedBegin())
		}
		s.pass(55, 3)
	})
	runSnapshotted(t, "expired files still go", func(s *snapshotted) {
		s.pass(20, 2)
		s.config.Reserved = time.Hour
		s.pass(1, 4)
	})
	runSnapshotted(t, "the size limit still applies", func(s *snapshotted) {
		s.pass(20, 2)
		sizeLimit(s.fakeStore)
		s.pass(1, 3)
	})
	runSnapshotted(t, "the pause outlasts a restart", func(s *snapshotted) {
		s.pass(20, 2)
		s.c = s.open(s.T)
		s.pass(50, 3)
	})
	runSnapshotted(t, "they go on when the snapshot is deleted", func(s *snapshotted) {
		s.pass(20, 2)
		s.release()
		s.pass(1, 3)
		if s.c.CannotFree() || s.refusal != nil {
			s.Errorf("the refusal is %v", s.refusal)
		}
	})
	runSnapshotted(t, "space that comes late is awaited", func(s *snapshotted) {
		diskAt(75)(s.fakeStore)
		s.pass(10, 1)
		s.release()
		s.pass(100, 1)
		if s.c.CannotFree() {
			s.Error("the disk counts as keeping deleted files")
		}
	})
}
