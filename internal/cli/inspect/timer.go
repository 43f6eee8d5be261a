// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
)

// Names in the store directory.
const (
	timerLogName   = "timerlog"
	timerWheelName = "timerwheel"
	timerCheckName = "config/timercheck"
)

// TimerUnit is a unit of the timer log.
type TimerUnit struct {
	File  string
	At    int64 // position in the timer log
	Fault string
	timerfile.Unit
}

// WalkTimerLog calls f for the units of the timer log at path, which is a store directory, the directory of the timer log, or a
// file. The log ends at the first unit that is empty. A damaged unit has a Fault.
func WalkTimerLog(ctx context.Context, path string, f func(*TimerUnit) error) error {
	precision := TimerPrecision(path)
	paths := []string{path}
	if isDir(path) {
		var err error
		if paths, err = timerLogFiles(part(path, timerLogName)); err != nil {
			return err
		}
		if len(paths) == 0 {
			return fmt.Errorf("no timer log in %s", path)
		}
	}
	for _, p := range paths {
		if more, err := walkTimerFile(ctx, p, precision, f); err != nil || !more {
			return err
		}
	}
	return nil
}

// TimerPrecision returns the length of a slot in ms (timerPrecisionMs) of the store that path belongs to. Goddard's checkpoint has it.
// Otherwise it is the default.
func TimerPrecision(path string) int64 {
	for range 3 { // a file of the timer log is two directories below the store
		if c, err := ReadTimerCheckpoint(path); err == nil && c.Own {
			return c.Mark.Precision
		}
		path = filepath.Dir(path)
	}
	return 1000
}

func timerLogFiles(dir string) (paths []string, err error) {
	entries, err := os.ReadDir(dir) // sorted by name, which is the order of the log
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		if _, ok := segment.ParseName(e.Name()); ok && !e.IsDir() {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, nil
}

// timerBlock is the number of bytes of the timer log that are read at once.
const timerBlock = 5000 * timerfile.UnitSize

// walkTimerFile calls f for the units of one file. more is false if the log ends in it.
func walkTimerFile(ctx context.Context, path string, precision int64, f func(*TimerUnit) error) (more bool, err error) {
	start, ok := segment.ParseName(filepath.Base(path))
	if !ok {
		return false, fmt.Errorf("%s is not a file of the timer log: the name must be its position, with 20 digits", path)
	}
	src, err := openSource(path)
	if err != nil {
		return false, err
	}
	defer src.close()
	block := make([]byte, timerBlock)
	for at := int64(0); ctx.Err() == nil; at += timerBlock {
		n, err := src.read(block, at)
		if err != nil {
			return false, err
		}
		for i := 0; i < timerBlock; i += timerfile.UnitSize {
			b := block[min(i, n):n]
			unit, ok, full := timerfile.DecodeUnit(b, precision)
			if full || !ok && allZero(b[:timerfile.UnitSize]) {
				return full, nil
			}
			u := TimerUnit{File: path, At: start + at + int64(i), Unit: unit}
			if !ok {
				u.Fault = "no valid unit"
			}
			if err := f(&u); err != nil {
				return false, err
			}
		}
	}
	return false, ctx.Err()
}

// openTimerFile opens a file in a store directory, or path itself if it is a file.
func openTimerFile(path, name string) (*source, error) {
	if isDir(path) {
		file := part(path, name)
		if isDir(file) {
			return nil, fmt.Errorf("no file %s in %s", name, path)
		}
		path = file
	}
	return openSource(path)
}

// WalkTimerWheel calls f for the slots of the timer wheel at path, a store directory or the file, that are not empty. They are in the
// order of the file.
func WalkTimerWheel(ctx context.Context, path string, f func(place int, s timerfile.Slot) error) error {
	src, err := openTimerFile(path, timerWheelName)
	if err != nil {
		return err
	}
	defer src.close()
	if src.size != timerfile.WheelBytes {
		return fmt.Errorf("%s has %d bytes, a timer wheel has %d", src.path, src.size, timerfile.WheelBytes)
	}
	block := make([]byte, 4096*timerfile.SlotSize)
	for at := int64(0); at < src.size && ctx.Err() == nil; {
		if at, err = src.used(at, src.size); err != nil || at == src.size {
			return err
		}
		at -= at % timerfile.SlotSize
		n, err := src.read(block, at)
		if err != nil {
			return err
		}
		for b := block[:n]; len(b) >= timerfile.SlotSize; b = b[timerfile.SlotSize:] {
			if s := timerfile.DecodeSlot(b); s.Number != 0 {
				if err := f(int(at/timerfile.SlotSize), s); err != nil {
					return err
				}
			}
			at += timerfile.SlotSize
		}
	}
	return ctx.Err()
}

// TimerCheckpoint is the file config/timercheck.
type TimerCheckpoint struct {
	Path string
	Size int64 // bytes
	Own  bool  // Goddard wrote it last: the mark is valid
	timerfile.Checkpoint
}

// ReadTimerCheckpoint reads the checkpoint of timed messages at path, which is a store directory or the file itself.
func ReadTimerCheckpoint(path string) (*TimerCheckpoint, error) {
	src, err := openTimerFile(path, timerCheckName)
	if err != nil {
		return nil, err
	}
	defer src.close()
	b := make([]byte, timerfile.CheckpointSize)
	n, err := src.read(b, 0)
	if err != nil {
		return nil, err
	}
	c, own, ok := timerfile.DecodeCheckpoint(b[:n])
	if !ok {
		return nil, fmt.Errorf("%s is damaged: it is too short or has impossible values", src.path)
	}
	return &TimerCheckpoint{src.path, src.size, own, c}, nil
}
