// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package logcompress

// This file keeps a follower from copying an old log faster than it can compress it.

import (
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	// catchUpAge is the age of a record from which no sender waits for its copy any more.
	catchUpAge = 5 * time.Second
	// One call of PaceCopy waits for at most copyPauses pauses, so that the follower keeps its connection.
	copyPause  = 25 * time.Millisecond
	copyPauses = 8
)

// PaceCopy is called before a replica or a mirror appends records of its master at a physical offset. It blocks for a
// moment if the records are old, and compression is making room on the disk.
func (c *Compressor) PaceCopy(offset int64, records []byte) {
	file := c.files.Start(offset + int64(len(records)))
	if file == c.copiedFile.Load() && !c.o.Cleaner.CompressionIsBehind() {
		return
	}
	var r message.Record
	size, err := message.DecodeRecord(records, &r, false)
	if errors.Is(err, message.ErrBlank) && size < len(records) { // The piece begins with the unused end of a file.
		_, err = message.DecodeRecord(records[size:], &r, false)
	}
	if err != nil {
		return
	}
	c.copiedFile.Store(file)
	if c.o.Clock.Now().Sub(time.UnixMilli(r.StoreTimestamp)) < catchUpAge {
		return
	}
	for range copyPauses {
		c.o.Cleaner.MeasureDisks() // A copy can fill a small disk between two regular measurements.
		if !c.o.Cleaner.CompressionIsBehind() {
			return
		}
		time.Sleep(copyPause)
	}
}
