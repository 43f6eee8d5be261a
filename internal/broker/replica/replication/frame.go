// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// There are two formats. Groups without a controller use the first one, where a connection begins with a report of the follower. Numbers
// are big-endian.
//
//	master -> follower    physical offset 8 | size of the body 4 | body: bytes of the log from the offset on
//	follower -> master    end of the follower's log 8
//
// If the master has reported a data format (see package dataformat), the follower sends its own before the first report. No report begins
// with these bytes, because it would be negative.
//
//	follower -> master    0x80 'F' 'M' 'T' | data format 4
//
// In a group with a controller, a connection begins with a handshake, and master and follower compare the epochs of their logs:
//
//	follower -> master    1 (4) | data format 1 | only the last file 1 | learner 2 | replica 8
//	master -> follower    1 (4) | size of the epochs 4 | end of the log 8 | last epoch 4 | epochs: number 4, start 8
//	master -> follower    2 (4) | size of the body 4 | physical offset 8 | epoch 4 | its start 8 | confirm offset 8 | body
//	follower -> master    2 (4) | end of the follower's log 8
//
// A body may begin and end inside a record. It never continues in the next log file, or in the next epoch. A frame without a body is a
// heartbeat.
//
// From data format 8 on, a body in either format may begin with summaries of its records (see package store/summary). Its size then
// has the bit withSummaries, and includes them:
//
//	body                  size of the summaries 4 | summaries | bytes of the log, at least one
//
// A follower asks for compression only if the master has offered it (see Origin.Compression). It then sends 'Z' in place of 'T', or
// sets the highest bit of "only the last file". The master may then compress any body. The size of such a body has the bit
// withCompression, and is that of the compressed bytes. It has no summaries, which hardly shrink:
//
//	body                  a chunk of the connection's stream (see package compression), with bytes of the log
//
// RocketMQ's field "replica" has the id of the broker. Goddard adds the registration number of the follower in its upper half. A Java
// broker has none, and therefore never joins the in-sync set. "Only the last file" is ignored. RocketMQ has two bytes for it, so its
// data format is 0. A learner that wants to join the in-sync set repeats the handshake before a report.
const (
	headerSize = 12
	reportSize = 8

	epochHeaderSize    = 36
	epochReportSize    = 12
	helloSize          = 16
	epochsHeaderSize   = 20
	epochSize          = 12
	maxHandshakeEpochs = 1000 // as in RocketMQ

	stateHandshake = 1
	stateTransfer  = 2

	// maxBody is the largest body that a Java slave accepts: its buffer has 4 MiB.
	maxBody = 4<<20 - epochHeaderSize

	withSummaries       = 1 << 30
	summariesHeaderSize = 4

	withCompression = 1 << 29
	sizeFlags       = withSummaries | withCompression
	// helloCompression is the bit with which a hello asks for compression.
	helloCompression = 0x80
)

// format is one of the two formats.
type format struct {
	header, report int  // sizes
	epochs         bool // the format of groups with a controller
}

var (
	plainFormat = &format{header: headerSize, report: reportSize}
	epochFormat = &format{header: epochHeaderSize, report: epochReportSize, epochs: true}
)

// frameHeader is the header of a frame from the master.
type frameHeader struct {
	offset int64 // of the first byte of the body in the log; of a heartbeat: where the next body begins
	size   int   // of the body
	// summarized is true if the body begins with summaries.
	summarized bool
	// compressed is true if the body is a chunk of a stream.
	compressed bool

	// Only in groups with a controller:
	epoch     Epoch // of the body
	confirmed int64 // messages below this offset are readable at the master
}

// put encodes the header into the first bytes of b.
func (f *format) put(b []byte, h *frameHeader) {
	be := binary.BigEndian
	size := uint32(h.size)
	if h.summarized {
		size |= withSummaries
	}
	if h.compressed {
		size |= withCompression
	}
	if !f.epochs {
		be.PutUint64(b, uint64(h.offset))
		be.PutUint32(b[8:], size)
		return
	}
	be.PutUint32(b, stateTransfer)
	be.PutUint32(b[4:], size)
	be.PutUint64(b[8:], uint64(h.offset))
	be.PutUint32(b[16:], uint32(h.epoch.Number))
	be.PutUint64(b[20:], uint64(h.epoch.Start))
	be.PutUint64(b[28:], uint64(h.confirmed))
}

// parseHeader decodes a header. It returns an error if no master sends such a header.
func (f *format) parseHeader(b []byte) (frameHeader, error) {
	be := binary.BigEndian
	h := frameHeader{}
	state := uint32(stateTransfer)
	if f.epochs {
		state = be.Uint32(b)
		h = frameHeader{
			size: int(int32(be.Uint32(b[4:]))), offset: int64(be.Uint64(b[8:])),
			epoch: Epoch{int32(be.Uint32(b[16:])), int64(be.Uint64(b[20:]))}, confirmed: int64(be.Uint64(b[28:])),
		}
	} else {
		h.offset, h.size = int64(be.Uint64(b)), int(int32(be.Uint32(b[8:])))
	}
	h.summarized = h.size&withSummaries != 0
	h.compressed = h.size&withCompression != 0
	h.size &^= sizeFlags
	wrongSize := h.size < 0 || h.size > maxBody || (h.summarized && (h.compressed || h.size <= summariesHeaderSize))
	if state != stateTransfer || h.offset < 0 || wrongSize || h.epoch.Number < 0 || h.epoch.Start < 0 {
		return h, fmt.Errorf("received a frame with offset %d and %d bytes: this is not the replication port of a master", h.offset, h.size)
	}
	return h, nil
}

// bodySize returns the size of the body from an encoded header.
func (f *format) bodySize(b []byte) int64 {
	if f.epochs {
		return int64(binary.BigEndian.Uint32(b[4:]) &^ sizeFlags)
	}
	return int64(binary.BigEndian.Uint32(b[8:]) &^ sizeFlags)
}

func (f *format) appendReport(b []byte, end int64) []byte {
	if f.epochs {
		b = binary.BigEndian.AppendUint32(b, stateTransfer)
	}
	return binary.BigEndian.AppendUint64(b, uint64(end))
}

func (f *format) parseReport(b []byte) (end int64, err error) {
	if f.epochs {
		if state := binary.BigEndian.Uint32(b); state != stateTransfer {
			return 0, fmt.Errorf("it sent a frame of type %d instead of a report", state)
		}
		b = b[4:]
	}
	return int64(binary.BigEndian.Uint64(b)), nil
}

// One of these marks begins the frame with the data format of a follower in a group without a controller.
const (
	formatMark      = "\x80FMT"
	compressionMark = "\x80FMZ"
)

// encodeDataFormat returns the parts of the hello that a group without a controller uses.
func (h *hello) encodeDataFormat() []byte {
	mark := formatMark
	if h.compressed {
		mark = compressionMark
	}
	return binary.BigEndian.AppendUint32([]byte(mark), uint32(h.dataFormat))
}

// parseDataFormat decodes a frame of the size of a report. ok is false if it is a report.
func parseDataFormat(b []byte) (h hello, ok bool) {
	mark := string(b[:len(formatMark)])
	h = hello{dataFormat: int(int32(binary.BigEndian.Uint32(b[len(mark):]))), compressed: mark == compressionMark}
	return h, mark == formatMark || h.compressed
}

// hello is the first frame of a follower.
type hello struct {
	id           int64 // of the replica
	registration int64 // number; 0: a Java broker
	learner      bool  // it does not want to join the in-sync set
	dataFormat   int   // the highest that it understands; 0: it reports none
	compressed   bool  // it asks for compressed frames
}

func (h *hello) encode() []byte {
	b := binary.BigEndian.AppendUint32(nil, stateHandshake)
	flags := byte(0)
	if h.compressed {
		flags = helloCompression
	}
	b = append(b, byte(h.dataFormat), flags)
	learner := uint16(0)
	if h.learner {
		learner = 1
	}
	b = binary.BigEndian.AppendUint16(b, learner)
	return binary.BigEndian.AppendUint64(b, uint64(h.registration<<32|h.id))
}

// isHello reports whether a frame of a follower is a handshake.
func isHello(b []byte) bool { return binary.BigEndian.Uint32(b) == stateHandshake }

func parseHello(b []byte) (hello, error) {
	be := binary.BigEndian
	replica := be.Uint64(b[8:])
	h := hello{dataFormat: int(b[4]), learner: be.Uint16(b[6:]) != 0, id: int64(uint32(replica)), registration: int64(replica >> 32)}
	h.compressed = b[5]&helloCompression != 0
	if be.Uint32(b) != stateHandshake || h.id == 0 {
		return h, errors.New("it sent no handshake: it is no replica of a group with a controller")
	}
	return h, nil
}

// welcome is the answer of the master to a hello.
type welcome struct {
	end    int64  // of the master's log
	epochs Epochs // of its log; if there are many, the newest ones
}

func (w *welcome) encode() []byte {
	epochs := w.epochs[max(len(w.epochs)-maxHandshakeEpochs, 0):]
	last := int32(0)
	if n := len(epochs); n > 0 {
		last = epochs[n-1].Number
	}
	b := binary.BigEndian.AppendUint32(nil, stateHandshake)
	b = binary.BigEndian.AppendUint32(b, uint32(len(epochs)*epochSize))
	b = binary.BigEndian.AppendUint64(b, uint64(w.end))
	b = binary.BigEndian.AppendUint32(b, uint32(last))
	for _, e := range epochs {
		b = binary.BigEndian.AppendUint32(b, uint32(e.Number))
		b = binary.BigEndian.AppendUint64(b, uint64(e.Start))
	}
	return b
}

var errNoWelcome = errors.New("the master sent no handshake: it belongs to no group with a controller")

// welcomeBody returns the size of the epochs that follow the header of a welcome.
func welcomeBody(header []byte) (int, error) {
	size := binary.BigEndian.Uint32(header[4:])
	if binary.BigEndian.Uint32(header) != stateHandshake || size%epochSize != 0 || size > maxHandshakeEpochs*epochSize {
		return 0, errNoWelcome
	}
	return int(size), nil
}

func parseWelcome(header, epochs []byte) (welcome, error) {
	w := welcome{end: int64(binary.BigEndian.Uint64(header[8:]))}
	for ; len(epochs) >= epochSize; epochs = epochs[epochSize:] {
		w.epochs = append(w.epochs, Epoch{int32(binary.BigEndian.Uint32(epochs)), int64(binary.BigEndian.Uint64(epochs[4:]))})
	}
	if w.end < 0 {
		return w, errNoWelcome
	}
	return w, w.epochs.check()
}
