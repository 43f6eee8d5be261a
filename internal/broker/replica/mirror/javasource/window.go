// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package javasource

// VIEW_MESSAGE_BY_ID (33) reads a size of four bytes at a position of the log, and returns so many bytes from that position on. At the start
// of a record, the result is the record, which costs a round trip for each. But any other number in the log serves as a size, too, and records
// are full of numbers: lengths, ports, the upper half of a timestamp. So a window picks a suitable number near the end of the bytes that it
// has, and gets up to maxChunk further bytes with one request:
//
//	window    |..........n....|
//	response             |n........................|   n bytes
//
// The size of each response is known beforehand, and the overlap must be equal. If a broker refuses, the window asks for single records.

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	maxChunk    = 4 << 20   // bytes of a response, unless a record is larger
	minChunk    = 256       // new bytes of a response; for fewer, a request for the next record gains as much
	maxOverlap  = 128 << 10 // bytes at the end of the window in which a size is searched
	overlapCost = 8         // so many bytes that are read twice outweigh a new byte
	// maxRefusals is how many chunks in a row a broker may refuse before only records are requested.
	maxRefusals = 3
)

// errUnconfirmed is returned for a record that does not end within the confirmed log.
var errUnconfirmed = errors.New("the record is not confirmed yet")

// window holds consecutive, confirmed bytes of one file of the source's log.
type window struct {
	view func(ctx context.Context, pos int64) ([]byte, error) // sends VIEW_MESSAGE_BY_ID

	start    int64 // position of data
	data     []byte
	refusals int
}

func (w *window) end() int64 { return w.start + int64(len(w.data)) }

func (w *window) reset(pos int64) { w.start, w.data = pos, w.data[:0] }

// record returns the record at pos, which is valid until the next call. The window does not grow beyond limit, which is in the same file.
// Behind the last record of a file, the error is message.ErrBlank.
func (w *window) record(ctx context.Context, pos, limit int64) ([]byte, error) {
	for {
		need := pos + minChunk
		if pos+message.BlankSize <= w.end() {
			b := w.data[pos-w.start:]
			size, err := recordSize(b)
			switch need = pos + size; {
			case err != nil:
				return nil, err
			case need > limit:
				return nil, errUnconfirmed
			case need <= w.end():
				return b[:size], nil
			}
		}
		w.dropBefore(min(pos, w.end()-maxOverlap))
		grown, err := w.readChunk(ctx, need, limit)
		if err == nil && !grown {
			err = w.readRecord(ctx, pos, limit)
		}
		if err != nil {
			return nil, err
		}
	}
}

// recordSize returns the size of the record with which b begins. b has at least message.BlankSize bytes.
func recordSize(b []byte) (int64, error) {
	size, magic := int64(int32(binary.BigEndian.Uint32(b))), binary.BigEndian.Uint32(b[4:])
	switch {
	case magic == message.MagicBlank, size == 0 && magic == 0: // DLedger fills the end of a file with zeros
		return 0, message.ErrBlank
	case magic != message.MagicV1 && magic != message.MagicV2, size <= message.BlankSize:
		return 0, fmt.Errorf("no record: size %d, magic %#08x", size, magic)
	}
	return size, nil
}

func (w *window) dropBefore(pos int64) {
	if pos > w.start {
		w.start, w.data = pos, append(w.data[:0], w.data[pos-w.start:]...)
	}
}

// bestChunk returns the most useful request whose response ends between need and limit. size is 0 if there is none.
func (w *window) bestChunk(need, limit int64) (pos, size int64) {
	end, best := w.end(), int64(0)
	mostGain := min(limit-end, maxChunk)
	for at := end - 4; at >= max(w.start, end-maxOverlap); at-- {
		cost := (end - at) / overlapCost
		if mostGain-cost <= best {
			break
		}
		n := int64(binary.BigEndian.Uint32(w.data[at-w.start:]))
		if use := at + n - end - cost; n <= maxChunk && at+n >= need && at+n <= limit && use > best {
			pos, size, best = at, n, use
		}
	}
	return pos, size
}

// readChunk extends the window at least to need, and reports whether that was possible.
func (w *window) readChunk(ctx context.Context, need, limit int64) (bool, error) {
	if w.refusals >= maxRefusals {
		return false, nil
	}
	pos, size := w.bestChunk(need, limit)
	if size == 0 {
		return false, nil
	}
	chunk, err := w.view(ctx, pos)
	if refused(err) {
		w.refusals++
		return false, nil
	} else if err != nil {
		return false, err
	}
	fresh, same := bytes.CutPrefix(chunk, w.data[pos-w.start:])
	if !same || int64(len(chunk)) != size {
		return false, fmt.Errorf("the log has changed at %d since it was read", pos)
	}
	w.data, w.refusals = append(w.data, fresh...), 0
	return true, nil
}

// readRecord makes the window end with the record at pos.
func (w *window) readRecord(ctx context.Context, pos, limit int64) error {
	record, err := w.view(ctx, pos)
	switch {
	case err != nil:
		return err
	case len(record) == 0:
		return message.ErrBlank
	case len(record) < message.BlankSize || int64(binary.BigEndian.Uint32(record)) != int64(len(record)):
		return fmt.Errorf("no record: the response has %d bytes", len(record))
	case pos+int64(len(record)) > limit:
		return errUnconfirmed
	case pos > w.end():
		w.reset(pos)
	}
	w.data = append(w.data[:pos-w.start], record...)
	return nil
}
