// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"
)

// arrivedConn is a connection on which some bytes have arrived, and that discards reports.
type arrivedConn struct {
	net.Conn
	arrived io.Reader
}

func (c arrivedConn) Read(b []byte) (int, error)     { return c.arrived.Read(b) }
func (arrivedConn) Write(b []byte) (int, error)      { return len(b), nil }
func (arrivedConn) SetReadDeadline(time.Time) error  { return nil }
func (arrivedConn) SetWriteDeadline(time.Time) error { return nil }

// receiverOf returns a receiver that appends the frames in stream to an empty log.
func receiverOf(stream []byte, log *memoryLog) *receiver {
	conn := arrivedConn{arrived: bytes.NewReader(stream)}
	f := NewFollower(FollowerOptions{Log: log, FileSize: fileSize, Timing: timing})
	return &receiver{f: f, conn: conn, state: &connection{}, in: newInput(conn), format: plainFormat}
}

func appendFrame(stream []byte, h frameHeader, body []byte) []byte {
	header := make([]byte, headerSize)
	plainFormat.put(header, &h)
	return slices.Concat(stream, header, body)
}

// A follower that synced each frame could never catch up with a master that has a faster disk.
func TestWaitingFramesAreAppendedTogether(t *testing.T) {
	t.Parallel()
	source := &memoryLog{}
	source.write(rand.New(rand.NewPCG(1, 2)), 3*fileSize)
	for _, size := range []int{101, inputBytes - 1, inputBytes, inputBytes + 1, 2 * inputBytes, fileSize} {
		var stream []byte
		offset := int64(0)
		for body := range slices.Chunk(source.data, size) {
			stream = appendFrame(stream, frameHeader{offset: offset, size: len(body)}, body)
			offset += int64(len(body))
		}
		// The follower must not wait for this frame, which is only beginning to arrive.
		stream = appendFrame(stream, frameHeader{offset: offset, size: fileSize}, []byte("begin"))
		copied := &memoryLog{}
		err := receiverOf(stream, copied).receive()
		if err != nil || copied.appends != 1 || !bytes.Equal(copied.data, source.data) {
			t.Errorf("frames of %d bytes: %d of %d bytes in %d appends: %v", size, len(copied.data), offset, copied.appends, err)
		}
	}
}
