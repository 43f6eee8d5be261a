// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/nowait"
)

// follower is the connection of a follower at its master. One goroutine sends the log, another one receives reports.
// While the follower keeps up, the goroutine that writes the log sends small frames itself (follower.forward).
type follower struct {
	memory *budget.Account

	m    *Master
	conn net.Conn
	addr string
	wake chan struct{} // has an element if the log has grown

	replica hello  // in a group with a controller. Master.mu guards learner
	left    func() // see dataformat.Gate.Admit

	reported atomic.Int64 // end of the follower's log
	sent     atomic.Int64 // the log was sent up to here
	rate     rate
	// connectedAt is the end of the log when the follower connected.
	connectedAt int64

	// sending is held by the goroutine that sends, also while it waits for the follower or the disk. So the goroutine
	// that writes the log only tries to lock it. It guards the fields below.
	sending   sync.Mutex
	socket    *nowait.Socket // sends without waiting; nil if conn is not on a socket of the system
	top       io.Writer      // is conn with TLS, and otherwise socket
	held      int            // is the memory of the bytes that socket has yet to send
	ended     error          // is why nothing more can be sent
	heartbeat *time.Timer

	head      []byte // is the start of the frame that is being written
	summaries []byte // are those of that frame
	fromFile  []byte // is the body of that frame, if the log no longer has it in memory

	compressed bool                // is true if both sides have agreed on compression
	packer     *compression.Packer // is nil until the first compressed frame
	gauge      compression.Gauge
}

func (f *follower) state() FollowerState {
	return FollowerState{ID: f.replica.id, Addr: f.addr, Reported: f.reported.Load(), Sent: f.sent.Load(), Rate: f.rate.last.Load()}
}

// begin receives the first report, which is where the follower wants to start. Without a controller, a follower with an empty log gets
// the last file, as from a Java master.
func (f *follower) begin() error {
	if f.m.o.Group != nil {
		if err := f.handshake(f.m.o.Group); err != nil {
			return err
		}
	}
	report, err := f.firstReport()
	if err != nil {
		return err
	}
	begin, end := f.m.log.LogRange()
	switch {
	case report < 0 || report > end:
		return fmt.Errorf("it reports a log that ends at %d, but the log of this master ends at %d: it is no slave, or it has the log of another master", report, end)
	case report == 0 && f.m.o.Group == nil:
		f.sent.Store(max(begin, end-end%f.m.o.FileSize))
	case report == 0:
		f.sent.Store(begin)
	default:
		f.sent.Store(report)
	}
	f.reported.Store(report)
	f.connectedAt = end
	if f.m.o.Group == nil {
		return f.admit()
	}
	return nil
}

// firstReport receives the first report, and the data format that precedes it in a group without a controller.
func (f *follower) firstReport() (int64, error) {
	b := make([]byte, f.m.format.report)
	if f.m.o.Group != nil {
		return f.readReport(b)
	}
	if err := f.read(b); err != nil {
		return 0, err
	}
	if h, ok := parseDataFormat(b); ok {
		f.replica = h
		return f.readReport(b)
	}
	return f.m.format.parseReport(b)
}

// admit returns an error if the follower does not understand all records that the log may contain.
func (f *follower) admit() error {
	if f.m.o.Formats == nil {
		return nil
	}
	left, err := f.m.o.Formats.Admit(f.addr, dataformat.Reported(f.replica.dataFormat))
	if err == nil {
		f.left = left
	}
	return err
}

// handshake exchanges the epochs of the logs with a replica of a group with a controller.
func (f *follower) handshake(g Group) error {
	b := make([]byte, helloSize)
	if err := f.read(b); err != nil {
		return err
	}
	var err error
	if f.replica, err = parseHello(b); err != nil {
		return err
	}
	if err := f.admit(); err != nil { // before the follower truncates its log
		return err
	}
	_, end := f.m.log.LogRange()
	w := welcome{end: end, epochs: g.Epochs()}
	if err := f.conn.SetWriteDeadline(time.Now().Add(f.m.o.Timing().Idle)); err != nil {
		return err
	}
	if _, err := f.conn.Write(w.encode()); err != nil {
		return fmt.Errorf("send the handshake: %w", err)
	}
	return nil
}

// receive receives reports until the connection fails. It returns an error if a report cannot be true.
func (f *follower) receive() error {
	b := make([]byte, f.m.format.report)
	for {
		report, err := f.readReport(b)
		if err != nil {
			return err
		}
		before, sent := f.reported.Load(), f.sent.Load()
		if report < before || report > sent {
			return fmt.Errorf("it reports a log that ends at %d, but it had %d before and was sent the log up to %d", report, before, sent)
		}
		f.m.report(f, report) // also without progress: it may be too far behind now
	}
}

func (f *follower) readReport(b []byte) (int64, error) {
	if err := f.read(b); err != nil {
		return 0, err
	}
	if f.m.o.Group == nil || !isHello(b) {
		return f.m.format.parseReport(b)
	}
	// The follower does not want to be a learner any longer. A report follows.
	again := append(b, make([]byte, helloSize-len(b))...)
	if err := f.read(again[len(b):]); err != nil {
		return 0, err
	}
	h, err := parseHello(again)
	if err != nil || h.id != f.replica.id || h.registration != f.replica.registration {
		return 0, fmt.Errorf("it repeated its handshake as replica %d instead of %d", h.id, f.replica.id)
	}
	f.m.mu.Lock()
	f.replica.learner = h.learner
	f.m.mu.Unlock()
	if err := f.read(b); err != nil {
		return 0, err
	}
	return f.m.format.parseReport(b)
}

func (f *follower) read(b []byte) error {
	if err := f.conn.SetReadDeadline(time.Now().Add(f.m.o.Timing().Idle)); err != nil {
		return err
	}
	if _, err := io.ReadFull(f.conn, b); err != nil {
		return fmt.Errorf("receive its report: %w", err)
	}
	return nil
}

// confirmDelay is the time without data after which followers of a group with a controller learn what was acknowledged meanwhile.
const confirmDelay = 5 * time.Millisecond

// nextHeartbeat returns how long to wait for more data after a frame with a body.
func (f *follower) nextHeartbeat() time.Duration {
	if f.m.o.Group != nil {
		return confirmDelay
	}
	return f.m.o.Timing().Heartbeat
}

// prepareSending must be called after the handshake, and before the first frame is sent.
func (f *follower) prepareSending() {
	f.heartbeat = time.NewTimer(f.m.o.Timing().Heartbeat)
	f.compressed = f.replica.compressed && f.m.o.Compression.Willing()
	if plain, ok := nowait.Wrap(f.conn).(*nowait.Socket); ok {
		f.socket, f.top = plain, plain
	} else {
		f.socket, f.top = nowait.Below(f.conn), f.conn
	}
	if f.socket != nil {
		f.socket.NeverWait()
	}
}

// forward sends the new end of the log if it is small and in memory, and if the follower has taken everything before it.
// It never waits. It reports whether nothing is left for follower.send.
func (f *follower) forward() (done bool) {
	if f.socket == nil || !f.sending.TryLock() {
		return false
	}
	defer f.sending.Unlock()
	_, end := f.m.log.LogRange()
	most := int64(nowait.MaxSend)
	if f.compressed {
		most = maxForwardPacked
	}
	if f.held > 0 || f.ended != nil || end-f.sent.Load() > most {
		return false
	}
	_, f.ended = f.sendPart(false)
	return f.ended == nil && f.held == 0 && f.sent.Load() >= end
}

// send sends the log until the connection fails or ctx ends.
func (f *follower) send(ctx context.Context) error {
	defer func() {
		f.sending.Lock()
		defer f.sending.Unlock()
		f.ended = net.ErrClosed
		f.heartbeat.Stop()
		f.releasePacker()
	}()
	for heartbeatDue := false; ; {
		if err := f.sendAll(heartbeatDue); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-f.wake:
			heartbeatDue = false
		case <-f.heartbeat.C:
			heartbeatDue = true
		}
	}
}

// sendAll sends the rest of the log. If there is none and a heartbeat is due, it sends the heartbeat.
func (f *follower) sendAll(heartbeatDue bool) (err error) {
	f.sending.Lock()
	defer f.sending.Unlock()
	defer func() { f.ended = err }()
	if f.ended != nil {
		return f.ended
	}
	if err := f.flush(); err != nil {
		return err
	}
	for {
		more, err := f.sendPart(true)
		if err != nil {
			return err
		}
		if !more {
			break
		}
		heartbeatDue = false
	}
	if !heartbeatDue {
		return nil
	}
	if err := f.write(frameHeader{offset: f.sent.Load()}, nil, true); err != nil {
		return err
	}
	f.rate.add(0, time.Now())
	f.heartbeat.Reset(sleep.UntilBeat(f.m.o.Timing().Heartbeat))
	return nil
}

// sendPart sends the next part of the log in a frame. It returns false if it has sent nothing: everything was sent
// before, or the part is on the disk and mayWait is false.
func (f *follower) sendPart(mayWait bool) (bool, error) {
	offset := f.sent.Load()
	begin, end := f.m.log.LogRange()
	switch {
	case offset >= end:
		return false, nil
	case offset < begin:
		remedy := "remove the data directory of the slave and start it again"
		if f.m.o.Group != nil {
			remedy = "it connects again, and copies the whole log"
		}
		return false, fmt.Errorf("it needs the log from offset %d on, but the log of this master begins at %d: %s", offset, begin, remedy)
	}
	limit := int64(sendBytes)
	if g := f.m.o.Group; g != nil {
		_, epochEnd := g.Epochs().At(offset, end)
		limit = min(limit, epochEnd-offset)
	}
	body, release := f.m.log.ViewLog(offset, int(limit))
	defer release()
	inMemory := len(body) > 0
	if !inMemory && !mayWait {
		return false, nil
	}
	if !inMemory {
		var err error
		if f.fromFile, err = f.m.log.ReadLog(f.fromFile[:0], offset, int(limit)); err != nil {
			return false, fmt.Errorf("read the log at offset %d: %w", offset, err)
		}
		body = [][]byte{f.fromFile}
	}
	n := 0
	for _, part := range body {
		n += len(part)
	}
	f.sent.Store(offset + int64(n)) // before the follower can report it
	f.rate.add(n, time.Now())
	f.summaries = f.summaries[:0]
	packed := f.packs(n)
	// Records from a file get no summaries, so that the follower finds their damage in the way that leads to a repair.
	// A follower that has refused a summary connects again, and then gets the same records without one.
	if inMemory && !packed && f.replica.dataFormat >= dataformat.Full { // Java slaves cannot read them.
		f.summaries = f.m.log.AppendSummaries(f.summaries, max(offset, f.connectedAt), offset+int64(n))
	}
	if held := n + len(f.summaries); mayWait && held > budget.SmallBytes {
		f.memory.Charge(held)
		defer f.memory.Release(held)
	}
	f.m.plainBytes.Add(int64(n))
	h := frameHeader{offset: offset, size: n, summarized: len(f.summaries) > 0}
	var err error
	if packed {
		err = f.writePacked(h, body, mayWait)
	} else {
		err = f.write(h, body, mayWait)
	}
	f.heartbeat.Reset(f.nextHeartbeat())
	return true, err
}

// maxSendTime is how long a slow network may need for the largest frame: 17 KiB/s.
const maxSendTime = time.Minute

// tlsRecordBytes is the most that a TLS record holds.
const tlsRecordBytes = 16 << 10

// write writes a frame whose body consists of the given parts of the log. It adds the state of the group to the header,
// and follower.summaries to the body if the header says so. If mayWait is false, the end of the frame may be left for
// follower.flush.
func (f *follower) write(h frameHeader, body [][]byte, mayWait bool) error {
	if g := f.m.o.Group; g != nil {
		h.epoch, _ = g.Epochs().At(h.offset, h.offset)
		h.confirmed = g.Readable()
	}
	f.head = append(f.head[:0], make([]byte, f.m.format.header)...)
	if h.summarized {
		f.head = binary.BigEndian.AppendUint32(f.head, uint32(len(f.summaries)))
		f.head = append(f.head, f.summaries...)
		h.size += summariesHeaderSize + len(f.summaries)
	}
	f.m.format.put(f.head, &h)
	f.m.sentBytes.Add(int64(f.m.format.header + h.size))
	// Only plain TCP sends several buffers with one system call. With TLS, the header must not travel alone.
	_, plain := f.conn.(*net.TCPConn)
	if !plain && len(body) > 0 {
		n := min(len(body[0]), tlsRecordBytes-len(f.head)%tlsRecordBytes)
		f.head = append(f.head, body[0][:n]...)
		body[0] = body[0][n:]
	}
	frame := append(net.Buffers{f.head}, body...)
	frame = slices.DeleteFunc(frame, func(b []byte) bool { return len(b) == 0 })
	switch {
	case !mayWait:
		return f.start(frame...)
	case plain || f.socket == nil:
		return f.await(func() error {
			_, err := frame.WriteTo(f.conn)
			return err
		})
	}
	for _, part := range frame {
		for piece := range slices.Chunk(part, nowait.MaxSend) {
			if err := f.start(piece); err != nil {
				return err
			}
			if err := f.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

// start sends bytes without waiting. Those that the system does not accept count in the memory budget until
// follower.flush has sent them.
func (f *follower) start(parts ...[]byte) (err error) {
	if f.held, err = f.socket.Send(f.top, parts...); err != nil {
		return fmt.Errorf("send the log: %w", err)
	}
	if f.held > 0 {
		f.memory.Charge(f.held)
	}
	return nil
}

// flush waits until the system has accepted what follower.start has left.
func (f *follower) flush() error {
	if f.held == 0 {
		return nil
	}
	err := f.await(f.socket.Flush)
	f.memory.Release(f.held)
	f.held = 0
	return err
}

// await calls a function that writes to the connection, and limits how long it waits.
func (f *follower) await(write func() error) error {
	// The deadline is only for a follower that reports, but does not read. A socket may accept nothing until much of its buffer was sent.
	if err := f.conn.SetWriteDeadline(time.Now().Add(f.m.o.Timing().Idle + maxSendTime)); err != nil {
		return err
	}
	if err := write(); err != nil {
		return fmt.Errorf("send the log: %w", err)
	}
	return nil
}

// rate measures the bytes sent per second. add is called by one goroutine at a time.
type rate struct {
	began time.Time // of the current second
	bytes int64     // since then
	last  atomic.Int64
}

func (r *rate) add(n int, now time.Time) {
	if past := now.Sub(r.began); past >= time.Second {
		r.last.Store(int64(float64(r.bytes) / past.Seconds()))
		r.began, r.bytes = now, 0
	}
	r.bytes += int64(n)
}
