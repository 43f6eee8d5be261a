// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
)

// produceStream reads a Produce request while it arrives, so that a large one is never in memory as a whole. It knows
// the versions 0 to 8. After an error, its methods return zero values.
type produceStream struct {
	in      *bufio.Reader
	left    int // is the number of unread bytes of the request
	fields  int // is the number of bytes so far that were no records
	entries int // is the number of topics and partitions so far
	err     error
}

var errTooManyFields = refusal{errors.New("the request has too many topics and partitions, or their names are too long")}

// take counts n bytes as read, and reports whether the request has them.
func (s *produceStream) take(n int) bool {
	if s.err == nil && (n < 0 || n > s.left) {
		s.err = refusal{errMalformed}
	}
	if s.err == nil {
		s.left -= n
	}
	return s.err == nil
}

// read fills b.
func (s *produceStream) read(b []byte) {
	if s.take(len(b)) {
		_, s.err = io.ReadFull(s.in, b)
	}
}

func (s *produceStream) skip(n int) {
	if s.take(n) {
		_, s.err = s.in.Discard(n)
	}
}

// field returns the next n bytes, which are no records.
func (s *produceStream) field(n int) []byte {
	s.fields += n
	if s.err == nil && s.fields > maxRequestBytes {
		s.err = errTooManyFields
	}
	b := make([]byte, n)
	s.read(b)
	return b
}

func (s *produceStream) int16() int16 { return int16(binary.BigEndian.Uint16(s.field(2))) }
func (s *produceStream) int32() int32 { return int32(binary.BigEndian.Uint32(s.field(4))) }

// text reads a string. A null string is empty.
func (s *produceStream) text() string { return string(s.field(max(int(s.int16()), 0))) }

// count reads the length of a list of topics or partitions.
func (s *produceStream) count() int {
	n := max(int(s.int32()), 0)
	s.entries += n
	if s.err == nil && s.entries > maxPartitions {
		s.err = errTooManyFields
	}
	if s.err != nil {
		return 0
	}
	return n
}

// size reads the length of the records of a partition. Null records have none.
func (s *produceStream) size() int {
	n := max(int(s.int32()), 0)
	if s.err == nil && n > s.left {
		s.err = refusal{errMalformed}
	}
	if s.err != nil {
		return 0
	}
	return n
}

// head reads the header of the request.
func (s *produceStream) head() head {
	h := head{key: s.int16(), version: s.int16(), id: s.int32(), client: s.text()}
	h.client = h.client[:min(len(h.client), maxClientID)]
	return h
}
