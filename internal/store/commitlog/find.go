// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// magicPrefix is the common prefix of both magic numbers of records.
var magicPrefix = []byte{0xDA, 0xA3, 0x20}

// minRecordHead is the number of bytes at the start of a record that include its magic number and physical offset.
const minRecordHead = message.PosPhysicalOffset + 8

// FindRecord returns the physical offset of the first record in [from, end) for which valid returns true. ok is false if
// there is none. log reads the commit log by physical offset.
//
// FindRecord calls valid only where the magic number and the physical offset in the record are right. Bodies can contain
// records, and these usually have another physical offset.
func FindRecord(log io.ReaderAt, from, end int64, valid func(physical int64) bool) (physical int64, ok bool, err error) {
	block := make([]byte, min(scanBlock, max(end-from, 0)))
	for at := from; at+minRecordHead <= end; {
		b := block[:min(int64(len(block)), end-at)]
		n, err := log.ReadAt(b, at)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, false, err
		}
		b = b[:n]
		for i := 4; i+4 <= len(b); i++ {
			next := bytes.Index(b[i:], magicPrefix)
			if next < 0 {
				break
			}
			i += next
			head := b[i-4:]
			if len(head) < minRecordHead {
				break // the next block contains all of it
			}
			physical := at + int64(i) - 4
			if physical == int64(binary.BigEndian.Uint64(head[message.PosPhysicalOffset:])) && valid(physical) {
				return physical, true, nil
			}
		}
		if len(b) < minRecordHead || at+int64(len(b)) >= end {
			break
		}
		at += int64(len(b)) - minRecordHead + 1 // the head of a record can extend over two blocks
	}
	return 0, false, nil
}
