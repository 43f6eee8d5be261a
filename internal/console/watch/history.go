// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
)

// History stores series of numbers for the charts in one file of bounded size. Each series has several rings of cells: the last
// 90 minutes with a cell for every 20 seconds, and the last weeks with one for every 30 minutes. A cell has the average of its time.
//
// New values overwrite the oldest ones, so two weeks of history need neither a database nor a cleanup task.
//
//	file:    header (16 bytes), slot, slot, ...
//	slot:    name (320 bytes, padded with 0), time of the last sample (int64, Unix seconds), the cells of all rings
//	cell:    float32, all bits inverted, so that the zeros of a new file mean "no value"
//
// The cell of a time is time / step % cells. Cells between the last sample and a new one are cleared when the new one is
// written, or get its value if the watcher has rested. After a crash some cells may be old or missing, which does not matter for a chart.
type History struct {
	log *slog.Logger

	mu    sync.Mutex // guards the following fields and the file
	file  *os.File
	slots []*slot
	names map[string]*slot

	unwritten faultlog.Fault
}

// slot is one series.
type slot struct {
	number int
	name   string
	last   int64   // time of the last sample, s
	newest float64 // the last sample since the start; NaN if there is none
	now    [len(rings)]struct {
		sum float64
		n   int
	} // samples in the current cell of each ring
}

// rings are the resolutions, from the finest.
var rings = [...]struct {
	step  int64 // s
	cells int64
}{{20, 270}, {60, 480}, {300, 360}, {1800, 672}}

const (
	historyFile   = "history.dat"
	historyMagic  = "GoddardHistory1\n"
	maxSeries     = 4096
	nameBytes     = 320
	cellBytes     = 4
	cellsPerSlot  = 270 + 480 + 360 + 672
	slotHead      = nameBytes + 8
	slotBytes     = slotHead + cellsPerSlot*cellBytes
	unusedSeconds = 24 * 3600 // a series without samples for this time is replaced if there is no free slot
)

// OpenHistory opens the file. A file that cannot be read is replaced, because it contains only statistics.
func OpenHistory(dir string, log *slog.Logger) (*History, error) {
	path := filepath.Join(dir, historyFile)
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open the history of the console: %w", err)
	}
	h := &History{log: log, file: file, names: map[string]*slot{}}
	head := make([]byte, len(historyMagic))
	n, err := file.ReadAt(head, 0)
	if n > 0 && string(head) != historyMagic {
		log.Warn("the history of the console is damaged or of another version; it starts again", "file", path)
	}
	if string(head) != historyMagic {
		if err = file.Truncate(0); err == nil {
			_, err = file.WriteAt([]byte(historyMagic), 0)
		}
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = h.readSlots()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("read %s: %w", path, err), file.Close())
	}
	return h, nil
}

func (h *History) readSlots() error {
	head := make([]byte, slotHead)
	for i := range maxSeries {
		if _, err := h.file.ReadAt(head, h.at(i)); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		name, _, _ := bytes.Cut(head[:nameBytes], []byte{0})
		s := &slot{number: i, name: string(name), last: int64(binary.BigEndian.Uint64(head[nameBytes:])), newest: math.NaN()}
		h.slots = append(h.slots, s)
		h.names[s.name] = s
	}
	return nil
}

// at returns the position of a slot in the file.
func (h *History) at(number int) int64 { return int64(len(historyMagic)) + int64(number)*slotBytes }

// Has reports whether a series exists.
func (h *History) Has(name string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.names[name] != nil
}

// add stores a sample of a series. If there are too many series, new ones are ignored.
// If the last sample of the series is from the time since, the value also fills the cells after it.
func (h *History) add(name string, since, now time.Time, value float64) {
	if len(name) > nameBytes || math.IsNaN(value) || math.IsInf(value, 0) {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	s, err := h.slotLocked(name, now.Unix())
	if err == nil && s != nil {
		err = h.writeLocked(s, now.Unix(), value, s.last == since.Unix())
	}
	if err != nil {
		h.unwritten.Failed(h.log, slog.LevelWarn, "cannot write the history of the console", "err", err)
		return
	}
	h.unwritten.Resolved(h.log, "the history of the console is written again")
}

// slotLocked returns the slot of a series, a new one if it has none, or nil if all are in use.
func (h *History) slotLocked(name string, now int64) (*slot, error) {
	if s := h.names[name]; s != nil {
		return s, nil
	}
	s := &slot{number: len(h.slots), name: name, last: now, newest: math.NaN()}
	if s.number < maxSeries {
		h.slots = append(h.slots, s)
	} else {
		oldest := h.slots[0]
		for _, o := range h.slots {
			if o.last < oldest.last {
				oldest = o
			}
		}
		if now-oldest.last < unusedSeconds {
			return nil, nil
		}
		s.number = oldest.number
		h.slots[s.number] = s
		delete(h.names, oldest.name)
	}
	h.names[name] = s
	empty := make([]byte, slotBytes)
	copy(empty, name)
	_, err := h.file.WriteAt(empty, h.at(s.number))
	return s, err
}

func (h *History) writeLocked(s *slot, now int64, value float64, fills bool) error {
	if now < s.last {
		return nil // the clock was set back
	}
	skipped := make([]byte, cellBytes) // the content of the cells between the last sample and this one
	if fills {
		binary.BigEndian.PutUint32(skipped, ^math.Float32bits(float32(value)))
	}
	position := h.at(s.number) + slotHead
	for i, r := range rings {
		cell, previous := now/r.step, s.last/r.step
		if gap := min(cell-previous-1, r.cells-1); gap > 0 {
			if err := h.fill(position, cell-gap, gap, r.cells, skipped); err != nil {
				return err
			}
		}
		current := &s.now[i]
		if cell != previous {
			current.sum, current.n = 0, 0
		}
		current.sum += value
		current.n++
		bits := ^math.Float32bits(float32(current.sum / float64(current.n)))
		if _, err := h.file.WriteAt(binary.BigEndian.AppendUint32(nil, bits), position+cell%r.cells*cellBytes); err != nil {
			return err
		}
		position += r.cells * cellBytes
	}
	s.last, s.newest = now, value
	_, err := h.file.WriteAt(binary.BigEndian.AppendUint64(nil, uint64(now)), h.at(s.number)+nameBytes)
	return err
}

// fill writes the same content to n cells of a ring, starting at the cell with a number.
func (h *History) fill(position, cell, n, cells int64, content []byte) error {
	first := cell % cells
	part := min(n, cells-first)
	if _, err := h.file.WriteAt(bytes.Repeat(content, int(part)), position+first*cellBytes); err != nil || part == n {
		return err
	}
	_, err := h.file.WriteAt(bytes.Repeat(content, int(n-part)), position)
	return err
}

// newestFor is how long the last sample counts as the present value.
const newestFor = time.Minute

// Newest returns the last sample of a series, NaN if there is none or if it is old.
func (h *History) Newest(name string, now time.Time) float64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.names[name]; s != nil && now.Unix()-s.last <= int64(newestFor/time.Second) {
		return s.newest
	}
	return math.NaN()
}

// Read returns the points of a series; NaN where there is no value.
func (h *History) Read(name string, s Span, now time.Time) []float64 {
	points := make([]float64, s.n)
	for i := range points {
		points[i] = math.NaN()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	found := h.names[name]
	if found == nil {
		return points
	}
	r, position := rings[s.ring], h.at(found.number)+slotHead
	for _, before := range rings[:s.ring] {
		position += before.cells * cellBytes
	}
	data := make([]byte, r.cells*cellBytes)
	if _, err := h.file.ReadAt(data, position); err != nil {
		return points // the slot is new and not written completely
	}
	each, last := s.Step/r.step, found.last/r.step
	first := s.Start(now).Unix() / r.step
	for i := range points {
		sum, n := 0.0, 0
		for cell := first + int64(i)*each; cell < first+int64(i+1)*each; cell++ {
			if cell > last || cell <= last-r.cells || cell*r.step < s.since.Unix() {
				continue
			}
			if bits := binary.BigEndian.Uint32(data[cell%r.cells*cellBytes:]); bits != 0 {
				sum += float64(math.Float32frombits(^bits))
				n++
			}
		}
		if n > 0 {
			points[i] = sum / float64(n)
		}
	}
	bridge(points)
	return points
}

// bridge fills single missing values between two others: a sample that was a little late is not a gap.
func bridge(points []float64) {
	for i := 1; i < len(points)-1; i++ {
		if math.IsNaN(points[i]) && !math.IsNaN(points[i-1]) && !math.IsNaN(points[i+1]) {
			points[i] = (points[i-1] + points[i+1]) / 2
		}
	}
}

func (h *History) Close() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.file.Close()
}
