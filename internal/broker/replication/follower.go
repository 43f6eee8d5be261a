// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Copy is the log to which a follower copies that of its master. Its start and end are equal if it is empty.
type Copy interface {
	Source
	// AppendReplicated appends the complete records at the start of data, which begins at the end of the log. It returns their
	// size when they are stored as configured.
	AppendReplicated(offset int64, data []byte) (size int, err error)
}

// FollowerOptions configures a Follower.
type FollowerOptions struct {
	Logger   *slog.Logger
	Log      Copy
	FileSize int64 // of the files of the log, bytes
	Timing   func() Timing
	// Find returns the master to copy from. It returns an error while there is none, or if its log is not a continuation of Log.
	Find func(ctx context.Context) (Origin, error)
	Key  *clusterkey.Key // of the cluster; nil: none
	// Copying is called when the log of a master begins to be copied. It must not block.
	Copying func()
	// CopyDamaged is called after Log has refused what the master has sent from an offset on. If the log of the master is damaged there, and
	// has the same bytes, it appends the damaged part. Otherwise copied is false.
	CopyDamaged func(ctx context.Context, offset int64, received []byte) (copied bool, err error)
	// Group is nil in groups without a controller.
	Group *Membership
	// Differs is called after Log had another byte at an offset than the master, although both have it from the same master. In groups with a
	// controller only.
	Differs func(ctx context.Context, offset int64) error
	// Formats has the format of the directory; nil: the follower reports no data format.
	Formats *dataformat.Gate
}

// Membership describes a follower in a group with a controller.
type Membership struct {
	// ID returns the id of the replica, and the number of this start of its process.
	ID func() (id, registration int64)
	// Learner reports whether the follower does not want to join the in-sync set.
	Learner func() bool
	Epochs  *EpochFile
	// Lost are parts of the log that are damaged everywhere. The bytes there may differ from those of the master.
	Lost *LostParts
	// Truncate ends the log at an offset, because the master does not have what follows.
	Truncate func(offset int64) error
	// Replace removes the whole log and returns an error. If old is true, the master had the same messages and has removed them.
	// Otherwise they may exist nowhere else.
	Replace func(old bool) error
	// Confirm is called with the offset below which messages are acknowledged.
	Confirm func(offset int64)
	// Rate, if set, returns by how many bytes per second the follower may catch up; 0: any number.
	Rate func() int64
	// Room, if set, returns an error if the follower must not copy the bytes that it lacks, because its disk is too small.
	Room func(bytes int64) error
}

// Origin is the master that a follower copies from.
type Origin struct {
	Addr  string // host:port of its replication port
	Begin int64  // the start of its log
	End   int64  // the end of its log
	Epoch int32  // its epoch, in a group with a controller
	protocol.Formats
}

// Follower copies the log of the master.
type Follower struct {
	o       FollowerOptions
	failed  faultlog.Fault
	copying atomic.Pointer[connection] // nil until the logs were compared
	refused refusedPart                // used by Run only
	differs int64                      // offset where the logs differ, or -1; likewise
}

// refusedPart is what the log has refused last. data is nil if it has accepted everything.
type refusedPart struct {
	offset int64
	data   []byte
}

// connection is the state of the connection to the master.
type connection struct {
	addr     string
	received atomic.Int64 // time of the last frame, ms since 1970
	reported atomic.Int64 // time of the last report, ms since 1970
	rate     rate
}

// NewFollower returns a Follower that does nothing before Run.
func NewFollower(o FollowerOptions) *Follower { return &Follower{o: o, differs: -1} }

// OriginState describes the connection of a follower to its master.
type OriginState struct {
	Addr               string // of the master's replication port
	Received, Reported int64  // times of the last frame and of the last report, ms since 1970
	Rate               int64  // bytes received per second
}

// Origin returns the state of the connection. ok is false while the log is not copied.
func (f *Follower) Origin() (state OriginState, ok bool) {
	c := f.copying.Load()
	if c == nil {
		return state, false
	}
	return OriginState{Addr: c.addr, Received: c.received.Load(), Reported: c.reported.Load(), Rate: c.rate.last.Load()}, true
}

const (
	dialTimeout = 5 * time.Second
	// firstRetry is the time until the next attempt to connect. It doubles with each attempt that fails quickly, up to Timing.Retry.
	firstRetry = 10 * time.Millisecond
	// refusedRetry is the time until the next attempt after the log has refused records and no damaged part was copied.
	refusedRetry = time.Second
	fullRetry    = 5 * time.Second // likewise, if the disk is full
)

// Run copies the log until ctx ends. It connects again after a failure.
func (f *Follower) Run(ctx context.Context) error {
	next := firstRetry
	for ctx.Err() == nil {
		started := time.Now()
		err := f.copyLog(ctx)
		if err != nil && ctx.Err() == nil {
			f.failed.FailedBecause(f.o.Logger, slog.LevelWarn, "the log of the master is not copied, retrying", err)
		}
		longest := f.o.Timing().Retry
		if time.Since(started) > longest {
			next = firstRetry
		}
		retry := min(next, longest)
		next = 2 * retry
		if lacksSpace(err) {
			retry = max(retry, fullRetry)
		}
		if refused := f.refused; refused.data != nil && ctx.Err() == nil {
			f.refused = refusedPart{}
			copied, err := f.o.CopyDamaged(ctx, refused.offset, refused.data)
			if copied {
				continue
			}
			if err != nil && ctx.Err() == nil {
				f.failed.FailedBecause(f.o.Logger, slog.LevelWarn, "the log of the master is not copied, retrying", err)
			}
			retry = max(retry, refusedRetry)
		}
		if at := f.differs; at >= 0 && ctx.Err() == nil {
			f.differs, retry = -1, max(retry, refusedRetry)
			if err := f.o.Differs(ctx, at); err != nil && ctx.Err() == nil {
				f.failed.FailedBecause(f.o.Logger, slog.LevelWarn, "the log of the master is not copied, retrying", err)
			}
		}
		sleep.For(ctx, retry)
	}
	return nil
}

// copyLog copies the log from the master until the connection fails. The error is nil if this was logged.
func (f *Follower) copyLog(ctx context.Context) (err error) {
	origin, err := f.o.Find(ctx)
	if err != nil {
		return err
	}
	if f.o.Formats != nil {
		if err := dataformat.CheckMember(dataformat.Current, origin.StoredFormat); err != nil {
			return err
		}
	}
	dial, cancel := context.WithTimeout(ctx, dialTimeout)
	connect := f.o.Key.DialReplication
	if origin.Format == 0 {
		connect = f.o.Key.DialOldReplication
	}
	conn, err := connect(dial, origin.Addr)
	cancel()
	if err != nil {
		return fmt.Errorf("connect to the replication port of the master: %w", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()

	c := &connection{addr: origin.Addr}
	r := &receiver{f: f, conn: conn, state: c, in: bufio.NewReaderSize(conn, receiveBytes), format: plainFormat}
	if f.o.Formats != nil {
		defer f.o.Formats.Follow(origin.Addr, dataformat.Reported(origin.Format))()
		r.hello.dataFormat = dataformat.Current
		r.announce = f.o.Group == nil && origin.Format != 0
	}
	if f.o.Group != nil {
		r.format = epochFormat
		if err := r.handshake(f.o.Group, &origin); err != nil {
			return err
		}
	}
	if _, end := f.o.Log.LogRange(); f.o.Group != nil {
		if err := f.o.Group.checkRoom(origin.End - max(end, origin.Begin)); err != nil {
			return err
		}
	}
	if err := r.begin(origin); err != nil {
		return err
	}
	defer func() {
		if f.copying.Swap(nil) != nil && ctx.Err() == nil && !lacksSpace(err) {
			f.o.Logger.Warn("disconnected from the master, connecting again", "master", origin.Addr, "offset", r.end, "reason", err)
			err = nil
		}
	}()
	for {
		if len(r.known) == 0 && f.copying.Load() == nil {
			if f.o.Formats != nil { // the tables of the master are copied now, too
				if err := f.o.Formats.Raise(origin.StoredFormat); err != nil {
					return err
				}
			}
			f.copying.Store(c)
			f.o.Logger.Info("copying the log of the master", "master", origin.Addr, "offset", r.end, "master_end", origin.End)
			f.o.Copying()
		}
		err := r.receive()
		if err == nil && f.o.Group != nil {
			err = f.o.Group.checkRoom(r.confirmed - r.end)
		}
		if err == nil {
			err = r.keepPace(ctx)
		}
		if err != nil {
			return fmt.Errorf("copy the log of the master %s: %w", origin.Addr, err)
		}
	}
}

const (
	receiveBytes = 1 << 20 // buffer of the connection; the frames in it are written and synced together
	appendBytes  = 4 << 20 // received records are appended at the latest when they have this size
)

// receiver receives the log from one connection.
type receiver struct {
	f      *Follower
	conn   net.Conn
	in     *bufio.Reader
	state  *connection
	format *format
	// announce is set if the data format has to be sent before the next report.
	announce bool

	next        int64  // offset of the next byte from the master
	known       []byte // the follower's log from next on; nothing is appended before it was compared with the master's
	unused      int    // bytes at the end of known that are not compared: the unused end of a file, which may differ
	records     []byte // received bytes from the end of the follower's log on
	end         int64  // of the follower's log
	reported    int64
	reportedAt  time.Time
	gatherUntil time.Time // see frameWaits

	master    int32 // epoch of the master
	hello     hello // as sent last
	epoch     Epoch // of the last frame
	confirmed int64 // messages below are acknowledged
	pace      pace
}

const (
	// compareBytes is how much of the end of its log a follower compares with the master's.
	compareBytes = 64 << 10
	// compareFileEnd is used instead if the log ends with a file, whose unused end is shorter than the largest message.
	compareFileEnd = 8 << 20
	// maxRecord limits the size of a record, because an incomplete one is kept in memory. No request that sends a message is larger.
	maxRecord = 64 << 20
)

// handshake exchanges the epochs of the logs with the master, and removes what the master does not have.
func (r *receiver) handshake(g *Membership, origin *Origin) error {
	if err := r.conn.SetDeadline(time.Now().Add(r.f.o.Timing().Idle)); err != nil {
		return err
	}
	r.hello.id, r.hello.registration = g.ID()
	r.hello.learner = g.Learner()
	if _, err := r.conn.Write(r.hello.encode()); err != nil {
		return fmt.Errorf("send the handshake: %w", err)
	}
	header := make([]byte, epochsHeaderSize)
	if _, err := io.ReadFull(r.in, header); err != nil {
		return receiveError(err)
	}
	size, err := welcomeBody(header)
	if err != nil {
		return err
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(r.in, body); err != nil {
		return receiveError(err)
	}
	w, err := parseWelcome(header, body)
	if err != nil {
		return err
	}
	if n := len(w.epochs); n == 0 || w.epochs[n-1].Number != origin.Epoch {
		return fmt.Errorf("%s is not the master of epoch %d", origin.Addr, origin.Epoch)
	}
	origin.End, r.master = w.end, origin.Epoch
	return r.truncate(g, origin, w.epochs)
}

// truncate ends the log of the follower where it differs from that of the master.
func (r *receiver) truncate(g *Membership, origin *Origin, master Epochs) error {
	begin, end := r.f.o.Log.LogRange()
	if begin == end {
		return g.Epochs.Truncate(0)
	}
	at, ok := TruncateAt(g.Epochs.All(), end, master, origin.End)
	if !ok || at <= begin {
		r.f.o.Logger.Warn("the log has nothing in common with that of the master, and is copied again", "master", origin.Addr, "begin", begin, "end", end, "common_end", at)
		return g.Replace(false)
	}
	if at < end {
		r.f.o.Logger.Info("removing the end of the log, which the master does not have; this is usual after a change of the master", "master", origin.Addr, "end", end, "new_end", at)
		if err := g.Truncate(at); err != nil {
			return err
		}
	}
	if at < origin.Begin {
		r.f.o.Logger.Warn("the master has removed messages that follow the end of the log, which is copied again", "master", origin.Addr, "end", at, "master_begin", origin.Begin)
		return g.Replace(true)
	}
	return g.Epochs.Truncate(at)
}

// begin sends the first report, which is where the master starts to send. This is somewhat below the end of the follower's log, but
// in the same file, so that the logs can be compared.
//
// A master takes 0 as a request for its last file. To get the whole log, the follower reports 1 instead and adds the first byte
// itself. That is always 0, because it is the highest byte of the size of a record.
func (r *receiver) begin(origin Origin) error {
	begin, end := r.f.o.Log.LogRange()
	file, compared := end-end%r.f.o.FileSize, int64(compareBytes)
	if file == end {
		file, compared = end-r.f.o.FileSize, compareFileEnd
	}
	r.next, r.end = max(begin, origin.Begin, end-compared, file), end
	if begin == end {
		r.next, r.end = origin.Begin, origin.Begin
	}
	var err error
	for at := r.next; at < r.end; at = r.next + int64(len(r.known)) {
		if r.known, err = r.f.o.Log.ReadLog(r.known, at, int(r.end-at)); err != nil {
			return fmt.Errorf("read the end of the log of this broker: %w", err)
		}
	}
	if r.end%r.f.o.FileSize == 0 {
		r.unused = len(r.known) - len(bytes.TrimRight(r.known, "\x00"))
	}
	if r.next == 0 && origin.End > 0 {
		r.next = 1
		if len(r.known) > 0 {
			r.known = r.known[1:]
		} else {
			r.records = append(r.records, 0)
		}
	}
	return r.report(r.next)
}

func (r *receiver) report(end int64) error {
	r.reported, r.reportedAt = end, time.Now()
	if err := r.conn.SetWriteDeadline(r.reportedAt.Add(r.f.o.Timing().Idle)); err != nil {
		return err
	}
	var frame []byte
	if r.announce {
		r.announce, frame = false, encodeDataFormat(r.hello.dataFormat)
	}
	if g := r.f.o.Group; g != nil && r.hello.learner && !g.Learner() {
		r.hello.learner = false
		frame = r.hello.encode()
	}
	if _, err := r.conn.Write(r.format.appendReport(frame, end)); err != nil {
		return fmt.Errorf("report the end of the log: %w", err)
	}
	r.state.reported.Store(time.Now().UnixMilli())
	return nil
}

// receive receives frames, as long as they are in the buffer of the connection, and appends their complete records to the log.
func (r *receiver) receive() error {
	heartbeat, atEnd := false, false // atEnd: the master has sent its whole log
	for {
		size, err := r.frame()
		if err != nil {
			return err
		}
		atEnd = size == 0
		heartbeat = heartbeat || atEnd
		if len(r.records) >= appendBytes || !r.frameBuffered() && !r.frameWaits() {
			break
		}
	}
	if len(r.known) > 0 {
		return r.report(r.reported)
	}
	began := time.Now()
	size, err := r.f.o.Log.AppendReplicated(r.end, r.records)
	if took := time.Since(began); took >= slowAppend {
		r.gatherUntil = time.Now().Add(took / 8)
	}
	if err != nil {
		return r.refuse(size, err)
	}
	r.end += int64(size)
	r.records = append(r.records[:0], r.records[size:]...)
	if g := r.f.o.Group; g != nil {
		g.Confirm(min(r.confirmed, r.end))
	}
	if atEnd && len(r.records) > 0 {
		return r.refuse(0, fmt.Errorf("the record at offset %d extends over the end of the log", r.end))
	}
	if len(r.records) > maxRecord {
		return r.refuse(0, fmt.Errorf("the record at offset %d has more than %d bytes", r.end, maxRecord))
	}
	if r.end <= r.reported && !heartbeat {
		return nil
	}
	return r.report(max(r.end, r.reported))
}

// refuse keeps the records behind the first size bytes for Run, and returns err.
func (r *receiver) refuse(size int, err error) error {
	r.f.refused = refusedPart{r.end + int64(size), r.records[size:]}
	return err
}

// frame receives a frame, compares its body with the known part of the log, and adds the rest to the records. It returns the size
// of the body.
func (r *receiver) frame() (int, error) {
	if err := r.conn.SetReadDeadline(time.Now().Add(r.f.o.Timing().Idle)); err != nil {
		return 0, err
	}
	var space [epochHeaderSize]byte
	b := space[:r.format.header]
	if _, err := io.ReadFull(r.in, b); err != nil {
		return 0, receiveError(err)
	}
	h, err := r.format.parseHeader(b)
	if err != nil {
		return 0, err
	}
	if g := r.f.o.Group; g != nil {
		if h.epoch.Number > r.master || h.epoch.Start > h.offset { // the broker could never join its group again
			return 0, fmt.Errorf("the master of epoch %d sends epoch %d, which starts at %d, for offset %d", r.master, h.epoch.Number, h.epoch.Start, h.offset)
		}
		if h.size > 0 && h.epoch != r.epoch { // before its first record is written
			if err := g.Epochs.Begin(h.epoch); err != nil {
				return 0, err
			}
			r.epoch = h.epoch
		}
		r.confirmed = h.confirmed
	}
	if h.offset != r.next {
		return 0, fmt.Errorf("the master sends its log from offset %d on, but %d was expected", h.offset, r.next)
	}
	n := len(r.records)
	r.records = slices.Grow(r.records, h.size)[:n+h.size]
	if err := r.readBody(r.records[n:]); err != nil {
		return 0, err
	}
	if same := min(len(r.known), h.size); same > 0 {
		if at := r.difference(r.records[:min(same, max(len(r.known)-r.unused, 0))]); at >= 0 {
			if r.f.o.Differs != nil {
				r.f.differs = at
				return 0, fmt.Errorf("the logs differ at offset %d, so one of them is damaged; the message is compared with other copies", at)
			}
			return 0, fmt.Errorf("%w: they differ between the offsets %d and %d", ErrOtherLog, r.next, r.next+int64(same))
		}
		r.known = r.known[same:]
		r.records = append(r.records[:0], r.records[same:]...)
	}
	r.next += int64(h.size)
	now := time.Now()
	r.state.received.Store(now.UnixMilli())
	r.state.rate.add(h.size, now)
	return h.size, nil
}

// readBody receives the body of a frame. On a slow network this takes longer than Timing.Idle. So the timeout begins again with each part, and
// the last report is repeated meanwhile: otherwise the master would close the connection.
func (r *receiver) readBody(b []byte) error {
	idle := r.f.o.Timing().Idle
	for len(b) > 0 {
		now := time.Now()
		if now.Sub(r.reportedAt) > idle/2 {
			if err := r.report(r.reported); err != nil {
				return err
			}
		}
		if r.in.Buffered() == 0 {
			if err := r.conn.SetReadDeadline(now.Add(idle)); err != nil {
				return err
			}
		}
		n, err := r.in.Read(b)
		if b = b[n:]; err != nil && len(b) > 0 {
			return receiveError(err)
		}
	}
	return nil
}

// difference returns the first offset where the received bytes differ from the known part of the log, or -1.
func (r *receiver) difference(received []byte) int64 {
	for i := 0; i < len(received); i++ {
		if received[i] == r.known[i] {
			continue
		}
		at := r.next + int64(i)
		end := at
		if g := r.f.o.Group; g != nil {
			end = g.Lost.End(at)
		}
		if end == at {
			return at
		}
		i += int(end-at) - 1
	}
	return -1
}

// ErrOtherLog is returned if the log of a follower is not the beginning of the master's log.
var ErrOtherLog = errors.New("this broker has messages that its master does not have; to copy the master again, stop this broker and remove its data directory")

func receiveError(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the master has closed the connection")
	}
	return fmt.Errorf("receive: %w", err)
}

// frameBuffered reports whether the next frame can be received without waiting.
func (r *receiver) frameBuffered() bool {
	header := r.format.header
	if r.in.Buffered() < header {
		return false
	}
	b, err := r.in.Peek(header)
	return err == nil && int64(r.in.Buffered()) >= int64(header)+r.format.bodySize(b)
}

// slowAppend is the duration of an append after which a millisecond of waiting for more frames is cheap.
const slowAppend = 20 * time.Millisecond

// frameWaits reports whether another frame has arrived during a slow append. With TLS, each read returns a single record, so that the
// buffer has only one of these frames. A slow disk would then sync as often as the master does, and fall further and further behind.
func (r *receiver) frameWaits() bool {
	now := time.Now()
	if !now.Before(r.gatherUntil) || r.conn.SetReadDeadline(now.Add(time.Millisecond)) != nil {
		return false
	}
	_, err := r.in.Peek(r.format.header) // any error but the timeout is returned again by the next read
	return err == nil
}
