// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"errors"
	"fmt"
	"io"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
)

// DefaultFileBytes is the size of the files of the timer log (mappedFileSizeTimerLog).
const DefaultFileBytes = 100 << 20

const (
	tailBytes = 64 << 10  // units that wait in memory
	maxBlock  = 256 << 10 // read at once
	minBlock  = 4 << 10
)

// timerLog is the timer log. The last units are in memory until flush.
type timerLog struct {
	files     *segment.Files
	size      int64 // of a file
	precision int64
	end       int64  // position of the next unit
	tail      []byte // what is not written yet, up to end
	created   bool   // the name of a file may not be durable
}

// slots of a file end before this position in it: RocketMQ leaves room for the end.
func (l *timerLog) full(at int64) bool {
	return at%l.size+timerfile.UnitSize+timerfile.EndSize > l.size
}

// append appends a unit and sets its position. now is the time in ms. If it returns an error, the log is unchanged.
func (l *timerLog) append(u *timerfile.Unit, now int64) error {
	if len(l.tail) >= tailBytes || l.full(l.end) {
		if err := l.flush(); err != nil {
			return err
		}
	}
	if at := l.end % l.size; l.full(at) {
		if err := l.files.WriteAt(timerfile.AppendFileEnd(nil, l.size-at), l.end); err != nil {
			return err
		}
		l.end += l.size - at
	}
	if !l.files.Has(l.end) {
		l.created = true
		if err := l.files.Create(l.end); err != nil {
			return fmt.Errorf("create a file of the timer log: %w", err)
		}
	}
	written := now - now%l.precision
	if delay := u.Slot - written; int64(int32(delay)) != delay { // a clock is wrong, or the broker was stopped for weeks
		written = u.Slot
	}
	u.Position = l.end
	l.tail = timerfile.AppendUnit(l.tail, u, written)
	l.end += timerfile.UnitSize
	return nil
}

// flush writes the units that are in memory.
func (l *timerLog) flush() error {
	if len(l.tail) == 0 {
		return nil
	}
	if err := l.files.WriteAt(l.tail, l.end-int64(len(l.tail))); err != nil {
		return fmt.Errorf("write the timer log: %w", err)
	}
	l.tail = l.tail[:0]
	return nil
}

// sync writes the units in [from, to) to the disk.
func (l *timerLog) sync(from, to int64) error {
	for start := l.files.Start(from); start < to; start += l.size {
		if err := l.files.Datasync(start); err != nil {
			return fmt.Errorf("sync the timer log: %w", err)
		}
	}
	return nil
}

// errDamaged is returned if the timer log has no valid unit where there should be one.
var errDamaged = errors.New("damaged unit")

// damaged returns an error with the place of the damage.
func (l *timerLog) damaged(at int64) error {
	return fmt.Errorf("%s, byte %d: %w", l.files.Path(at), at%l.size, errDamaged)
}

// scan calls f for the units in [from, to). It returns the position at which it ended: to, or that of the first unit that is
// missing or damaged.
func (l *timerLog) scan(from, to int64, f func(*timerfile.Unit)) (end int64, err error) {
	var u timerfile.Unit
	block := make([]byte, min(maxBlock, max(to-from, timerfile.UnitSize)))
	for from < to {
		n, err := l.files.ReadAt(block, from)
		if err != nil && !errors.Is(err, io.EOF) {
			if errors.Is(err, segment.ErrGone) || vfs.DataLost(err) {
				err = nil
			}
			return from, err
		}
		for b := block[:n]; from < to; b = b[timerfile.UnitSize:] {
			if len(b) < timerfile.UnitSize && n == len(block) {
				break
			}
			var ok, full bool
			if u, ok, full = timerfile.DecodeUnit(b, l.precision); full {
				from += l.size - from%l.size
				break
			}
			if !ok {
				return from, nil
			}
			u.Position = from
			f(&u)
			from += timerfile.UnitSize
		}
	}
	return from, nil
}

// before returns the position of the last unit before a position, or noUnit.
func (l *timerLog) before(at int64) int64 {
	if at%l.size == 0 {
		at -= (l.size - timerfile.EndSize) % timerfile.UnitSize
		at -= timerfile.EndSize
	}
	if at -= timerfile.UnitSize; at < 0 || !l.files.Has(at) {
		return noUnit
	}
	return at
}

// chain calls f for a unit and all units before it in the same slot. It reads blocks, because these units are often close to
// each other. It ends at a file that was removed.
func (l *timerLog) chain(last int64, f func(*timerfile.Unit)) error {
	var u timerfile.Unit
	var data, block []byte
	base := int64(0) // position of block
	size := int64(minBlock)
	for at := last; at != noUnit; {
		if at < base || block == nil {
			if block != nil && base-at <= size {
				size = min(2*size, maxBlock)
			} else {
				size = minBlock
			}
			if data == nil || int64(len(data)) < size {
				data = make([]byte, size)
			}
			base = max(at+timerfile.UnitSize-size, l.files.Start(at))
			n, err := l.files.ReadAt(data[:at+timerfile.UnitSize-base], base)
			if errors.Is(err, segment.ErrGone) {
				return nil
			}
			if vfs.DataLost(err) {
				return fmt.Errorf("%w: %w", l.damaged(at), err)
			}
			if err != nil {
				return fmt.Errorf("read the timer log: %w", err)
			}
			block = data[:n]
		}
		var ok bool
		if u, ok, _ = timerfile.DecodeUnit(block[at-base:], l.precision); !ok || u.Previous >= at || u.Previous > 0 && u.Previous%l.size%timerfile.UnitSize != 0 {
			return l.damaged(at)
		}
		u.Position = at
		f(&u)
		at = u.Previous
	}
	return nil
}

// cut removes everything from a position on.
func (l *timerLog) cut(end int64) error {
	l.end, l.tail = end, l.tail[:0]
	first, last, ok := l.files.Range()
	if !ok {
		return nil
	}
	if _, err := l.files.RemoveFrom(max(end, first)); err != nil {
		return err
	}
	if start := l.files.Start(end); end > start && last > end && l.files.Has(end) {
		if err := l.files.Zero(end, start+l.size-end); err != nil {
			return err
		}
		if err := l.files.Datasync(end); err != nil {
			return err
		}
	}
	return l.files.SyncDirs()
}

// removeBefore removes the files that end before a position, except for the last file.
func (l *timerLog) removeBefore(at int64) error {
	starts := l.files.Starts()
	for i, start := range starts {
		if start+l.size > at || i == len(starts)-1 {
			return nil
		}
		if err := l.files.Remove(start); err != nil {
			return err
		}
	}
	return nil
}
