// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"context"
	"errors"
	"math"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
)

// Check verifies the files of the index for scrubbing, and repairs them. It does nothing at a slave, which creates new
// files when it becomes the master.
func (s *Scheduler) Check(ctx context.Context, p store.CheckProgress) error {
	s.mu.Lock()
	x := s.index
	s.mu.Unlock()
	if x == nil {
		return nil
	}
	if err := x.checkLog(ctx, p); err != nil {
		return err
	}
	if err := x.checkWheel(ctx, p); err != nil {
		return err
	}
	return x.checkCheckpoint(p)
}

// checkLog reads the units that are still needed. If one is damaged, Scheduler.Run builds the index again.
func (x *Index) checkLog(ctx context.Context, p store.CheckProgress) error {
	for from := int64(0); from != noUnit; {
		entries, next, err := x.entriesBefore(from, math.MaxInt64)
		if errors.Is(err, errDamaged) {
			p.Repaired()
			return nil
		}
		if err != nil {
			return err
		}
		bytes := int64(len(entries)) * timerfile.UnitSize
		if from > 0 {
			bytes = max(next-from, 0)
		}
		if err := p.Checked(ctx, bytes); err != nil {
			return err
		}
		from = next
	}
	return nil
}

// checkPages is the number of pages of the wheel that are read at once.
const checkPages = 256

// checkWheel compares the file of the wheel with the wheel in memory, and writes the pages again that differ.
func (x *Index) checkWheel(ctx context.Context, p store.CheckProgress) error {
	block := make([]byte, checkPages*pageSize)
	damaged := false
	for first := 0; first < pageCount; first += checkPages {
		used, differs, err := x.comparePages(first, block[:min(checkPages, pageCount-first)*pageSize])
		if err != nil {
			return err
		}
		damaged = damaged || differs
		if err := p.Checked(ctx, int64(used)*pageSize); err != nil { // The other pages are mostly holes in the file.
			return err
		}
	}
	if !damaged {
		return nil
	}
	if err := x.Sync(); err != nil {
		return err
	}
	x.cfg.Logger.Warn("the damaged file timerwheel was written again")
	p.Repaired()
	return nil
}

// comparePages reads pages of the wheel into block, from the number first on, and marks those as dirty that differ from
// the memory. used is the number of pages with entries.
func (x *Index) comparePages(first int, block []byte) (used int, differs bool, err error) {
	x.syncing.Lock() // The file is not written meanwhile.
	defer x.syncing.Unlock()
	_, err = x.wheelFile.ReadAt(block, int64(first)*pageSize)
	if err != nil && !vfs.DataLost(err) {
		return 0, false, err
	}
	unreadable := err != nil
	x.mu.Lock()
	defer x.mu.Unlock()
	for i := range len(block) / pageSize {
		var want uint64
		if page := x.wheel.pages[first+i]; page != nil {
			used++
			if page.dirty {
				continue
			}
			want = page.sum
		}
		if unreadable || sumOfPage(first+i, block[i*pageSize:][:pageSize]) != want {
			x.wheel.page(first + i)
			differs = true
		}
	}
	return used, differs, nil
}

// checkCheckpoint writes the checkpoint again if it differs from its copy.
func (x *Index) checkCheckpoint(p store.CheckProgress) error {
	x.syncing.Lock()
	defer x.syncing.Unlock()
	x.mu.Lock()
	b, intact, err := x.readCheckpoint()
	x.mu.Unlock()
	if err != nil && !vfs.DataLost(err) {
		return err
	}
	if _, own, _ := timerfile.DecodeCheckpoint(b); intact && own {
		return nil
	}
	if err := x.changeMark(func(*timerfile.Mark) {}); err != nil {
		return err
	}
	x.cfg.Logger.Warn("the damaged file config/timercheck was written again")
	p.Repaired()
	return x.checkFile.Datasync()
}
