// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Copy is the follower's own log, to which it appends the log of its master. The start and the end of an empty log are
// equal.
type Copy interface {
	Log
	// Buffer returns size bytes of the log's memory, from which the next records are appended without a copy, or nil
	// if size is too large. The memory begins with a copy of received. It is valid until a later call returns other
	// memory. Bytes that were appended must not be changed.
	Buffer(received []byte, size int) []byte
	// AppendSummarized appends the complete records at the start of data. offset is the position of data, and must be
	// the end of the log. The method blocks until the records are stored as durably as the settings require, and
	// returns their size. summaries holds results of Source.AppendSummaries, and may be empty.
	AppendSummarized(offset int64, data, summaries []byte) (size int, err error)
}

// FollowerOptions configures a Follower.
type FollowerOptions struct {
	Logger *slog.Logger
	Log    Copy
	// FileSize is the size of each file of the log, in bytes.
	FileSize int64
	Timing   func() Timing
	// Find returns the master to copy from. It returns an error while there is no master, or if the master's log does
	// not continue Log.
	Find func(ctx context.Context) (Origin, error)
	// Key is the cluster key, which secures the connection to the master. It may be nil.
	Key *clusterkey.Key
	// Copying is called when the follower begins to copy the log of a master. It must not block.
	Copying func()
	// CopyDamaged is called after Log has refused the bytes that the master has sent from offset on. If the master's
	// own log is damaged there and has the same bytes, CopyDamaged appends the damaged part and returns true. Otherwise
	// it returns false.
	CopyDamaged func(ctx context.Context, offset int64, received []byte) (copied bool, err error)
	// Group describes the follower's place in its group. It is nil if the group has no controller.
	Group *Membership
	// Differs is called when Log and the master's log have different bytes at offset, although both got them from the
	// same master. One of the logs is then damaged. Differs is set only if the group has a controller.
	Differs func(ctx context.Context, offset int64) error
	// Formats holds the data format of the follower's directory. If it is nil, the follower reports no data format.
	Formats *dataformat.Gate
	// Compression describes this server. It has no effect without Formats.
	Compression compression.Side
	// Memory is the budget that counts the coder and the compressed frames. It may be nil.
	Memory *budget.Budget
}

// Membership describes a follower in a group with a controller.
type Membership struct {
	// ID returns the broker id of the replica, and the registration number of its present process.
	ID func() (id, registration int64)
	// Learner reports whether the follower only copies the log, and does not want to join the in-sync set.
	Learner func() bool
	Epochs  *EpochFile
	// Lost lists the parts of the log that are damaged on all brokers. In these parts, the follower's bytes may differ
	// from the master's.
	Lost *LostParts
	// Truncate cuts the log at the given offset, because the master does not have the records after it.
	Truncate func(offset int64) error
	// Replace discards the whole log, and always returns an error. old is true if the master once had the same messages
	// and has removed them. If old is false, the messages may exist nowhere else.
	Replace func(old bool) error
	// Confirm is called with the offset below which messages are acknowledged.
	Confirm func(offset int64)
	// Rate returns by how many bytes per second the follower may reduce its lag. 0 means no limit. Rate may be nil.
	Rate func() int64
	// Room returns an error if the follower's disk is too small for the given number of bytes, which the follower still
	// lacks. Room may be nil.
	Room func(bytes int64) error
}

// Origin is the master that a follower copies from.
type Origin struct {
	// Addr is the HOST:PORT of the master's replication port.
	Addr string
	// Begin is the offset at which the master's log starts.
	Begin int64
	// End is the offset at which the master's log ends.
	End int64
	// Epoch is the master's epoch. It is set only if the group has a controller.
	Epoch int32
	// Compression describes the master's server. It is zero if the master offers no compression.
	Compression compression.Side
	protocol.Formats
}

// Follower copies the log of the master.
type Follower struct {
	o      FollowerOptions
	failed faultlog.Fault
	// copying is the present connection to the master. It is nil until the two logs have been compared.
	copying vsync.Pointer[connection]
	// diverged is true from an ErrOtherLog until the log is copied again.
	diverged atomic.Bool
	// fault is the error that has ended the last attempt to copy. It is nil from the moment the log is copied again.
	fault vsync.Pointer[error]
	// refused holds the bytes that the log has last refused. Only the goroutine of Run uses it.
	refused refusedPart
	// differs is the offset at which the two logs differ, or -1. Only the goroutine of Run uses it.
	differs int64
}

// refusedPart holds bytes from the master that the log has refused, and their offset. data is nil if the log has
// accepted everything.
type refusedPart struct {
	offset int64
	data   []byte
}

// connection is the state of the connection to the master.
type connection struct {
	addr string
	// received is the time of the last frame from the master, in Unix milliseconds.
	received atomic.Int64
	// reported is the time of the last report to the master, in Unix milliseconds.
	reported atomic.Int64
	rate     rate
}

// NewFollower returns a Follower. It does nothing until Run is called.
func NewFollower(o FollowerOptions) *Follower { return &Follower{o: o, differs: -1} }

// OriginState describes the connection of a follower to its master.
type OriginState struct {
	// Addr is the address of the master's replication port.
	Addr string
	// Received is the time of the last frame, and Reported the time of the last report, in Unix milliseconds.
	Received, Reported int64
	// Rate is the number of bytes that the follower receives per second.
	Rate int64
}

// Origin returns the state of the connection to the master. ok is false while the follower is not copying the log.
func (f *Follower) Origin() (state OriginState, ok bool) {
	c := f.copying.Load()
	if c == nil {
		return state, false
	}
	return OriginState{
		Addr:     c.addr,
		Received: c.received.Load(),
		Reported: c.reported.Load(),
		Rate:     c.rate.last.Load(),
	}, true
}

const (
	dialTimeout = 5 * time.Second
	// firstRetry is the first pause between two attempts to connect. The pause doubles with each attempt that fails
	// quickly, up to Timing.Retry.
	firstRetry = 10 * time.Millisecond
	// refusedRetry is the pause before the next attempt if the log has refused records, and CopyDamaged has not copied
	// them.
	refusedRetry = time.Second
	// fullRetry is the pause before the next attempt if the disk is full.
	fullRetry = 5 * time.Second
)

// Run copies the log until ctx ends. It connects again after a failure.
func (f *Follower) Run(ctx context.Context) error {
	next := firstRetry
	for ctx.Err() == nil {
		started := time.Now()
		err := f.copyLog(ctx)
		if errors.Is(err, ErrOtherLog) {
			f.diverged.Store(true)
		}
		if err != nil && ctx.Err() == nil {
			f.fault.Store(&err)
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
			f.differs = -1
			retry = max(retry, refusedRetry)
			if err := f.o.Differs(ctx, at); err != nil && ctx.Err() == nil {
				f.failed.FailedBecause(f.o.Logger, slog.LevelWarn, "the log of the master is not copied, retrying", err)
			}
		}
		sleep.For(ctx, retry)
	}
	return nil
}

// copyLog copies the log from the master until the connection fails. It returns nil if it has already logged the
// failure.
func (f *Follower) copyLog(ctx context.Context) (err error) {
	origin, err := f.o.Find(ctx)
	if err != nil {
		return err
	}
	if f.o.Formats != nil {
		if err := cmp.Or(dataformat.CheckRelease(origin.Format), dataformat.CheckMember(dataformat.Current, origin.StoredFormat)); err != nil {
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
	r := &receiver{f: f, conn: conn, state: c, in: newInput(conn), format: plainFormat}
	if f.o.Formats != nil {
		defer f.o.Formats.Follow(origin.Addr, dataformat.Reported(origin.Format))()
		r.hello.dataFormat = dataformat.Current
		r.announce = f.o.Group == nil && origin.Format != 0
		defer r.askForCompression(origin)()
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
			f.o.Logger.Warn("disconnected from the master, connecting again", "master", origin.Addr, "offset", r.end,
				"reason", err)
			err = nil
		}
	}()
	for {
		if len(r.known) == 0 && f.copying.Load() == nil {
			// The format has to rise first, because the copy of the master's tables begins now, too.
			if f.o.Formats != nil {
				if err := f.o.Formats.Raise(origin.StoredFormat); err != nil {
					return err
				}
			}
			f.copying.Store(c)
			f.diverged.Store(false)
			f.fault.Store(nil)
			f.o.Logger.Info("copying the log of the master", "master", origin.Addr, "offset", r.end, "master_end",
				origin.End, "compressed", r.hello.compressed)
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

// appendBytes is the size at which the received records are appended, even if more frames are waiting. Below it, all
// waiting frames are written and synced together.
const appendBytes = 4 << 20

// receiver receives the log from one connection.
type receiver struct {
	f      *Follower
	conn   net.Conn
	in     *input
	state  *connection
	format *format
	// announce is set if the data format has to be sent before the next report.
	announce bool
	// unpacker is nil until the first compressed frame, and memory counts such frames.
	unpacker *compression.Unpacker
	memory   *budget.Account

	// next is the offset of the next byte that the master will send.
	next int64
	// known holds the follower's own log from next on. Nothing is appended until these bytes have been compared with
	// the master's bytes.
	known []byte
	// unused is the number of bytes at the end of known that are not compared. They are the unused end of a log file,
	// which may differ between brokers.
	unused int
	// records holds the received bytes that are not appended yet. They begin at end.
	records []byte
	// large is the memory of records if they do not fit into Copy.Buffer.
	large []byte
	// summaries holds the summaries in the frames since the last append.
	summaries []byte
	// end is the offset at which the follower's log ends.
	end        int64
	reported   int64
	reportedAt time.Time
	// gatherUntil is the time until which frameWaits waits for more frames after a slow append.
	gatherUntil time.Time

	// master is the epoch of the master.
	master int32
	// hello is the handshake that the follower has last sent.
	hello hello
	// epoch is the epoch of the last frame with records.
	epoch Epoch
	// confirmed is the offset below which the master has acknowledged all messages.
	confirmed int64
	pace      pace
}

const (
	// compareBytes is the number of bytes at the end of its log that a follower compares with the master's log.
	compareBytes = 64 << 10
	// compareFileEnd replaces compareBytes if the log ends exactly at the end of a file. It is large enough to reach
	// past the unused end of that file, which is shorter than the largest message.
	compareFileEnd = 8 << 20
	// maxRecord is the size of the largest record that a follower accepts. A limit is needed because an incomplete
	// record is kept in memory. No request that sends a message is larger.
	maxRecord = 64 << 20
)

// handshake introduces the follower to the master, and receives the epochs of the master's log. It then removes the
// records that the master does not have.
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
	origin.End = w.end
	r.master = origin.Epoch
	return r.truncate(g, origin, w.epochs)
}

// truncate cuts the follower's log at the offset from which it differs from the master's log.
func (r *receiver) truncate(g *Membership, origin *Origin, master Epochs) error {
	begin, end := r.f.o.Log.LogRange()
	if begin == end {
		return g.Epochs.Truncate(0)
	}
	at, ok := TruncateAt(g.Epochs.All(), end, master, origin.End)
	if !ok || at <= begin {
		r.f.o.Logger.Warn("the log has nothing in common with that of the master, and is copied again", "master",
			origin.Addr, "begin", begin, "end", end, "common_end", at)
		return g.Replace(false)
	}
	if at < end {
		r.f.o.Logger.Info("removing the end of the log, which the master does not have; "+
			"this is usual after a change of the master", "master", origin.Addr, "end", end, "new_end", at)
		if err := g.Truncate(at); err != nil {
			return err
		}
	}
	if at < origin.Begin {
		r.f.o.Logger.Warn("the master has removed messages that follow the end of the log, which is copied again",
			"master", origin.Addr, "end", at, "master_begin", origin.Begin)
		return g.Replace(true)
	}
	return g.Epochs.Truncate(at)
}

// begin sends the first report, which tells the master where to start sending. The reported offset is a little before
// the end of the follower's log, but in the same file, so that the two logs can be compared.
//
// A master understands the offset 0 as a request for its last file. To get the whole log, the follower reports 1
// instead, and adds the first byte itself. That byte is always 0, because it is the highest byte of a record's size.
func (r *receiver) begin(origin Origin) error {
	begin, end := r.f.o.Log.LogRange()
	file := end - end%r.f.o.FileSize
	compared := int64(compareBytes)
	if file == end {
		file = end - r.f.o.FileSize
		compared = compareFileEnd
	}
	r.next = max(begin, origin.Begin, end-compared, file)
	r.end = end
	if begin == end {
		r.next = origin.Begin
		r.end = origin.Begin
	}
	var err error
	for at := r.next; at < r.end; at = r.next + int64(len(r.known)) {
		if r.known, err = r.f.o.Log.ReadLog(r.known, at, int(r.end-at)); err != nil {
			return fmt.Errorf("read the end of the log of this broker: %w", err)
		}
	}
	if r.end%r.f.o.FileSize == 0 {
		r.unused = unusedEnd(r.known)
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

// unusedEnd returns the number of unused bytes at the end of b, which ends where a log file ends. They follow the header
// of the blank record. They are zeros unless the disk has damaged them.
func unusedEnd(b []byte) int {
	magic := binary.BigEndian.AppendUint32(nil, message.MagicBlank)
	if at := bytes.LastIndex(b, magic) - 4; at >= 0 && int(binary.BigEndian.Uint32(b[at:])) == len(b)-at {
		return len(b) - at - message.BlankSize
	}
	return len(b) - len(bytes.TrimRight(b, "\x00"))
}

// report sends the master the offset up to which the follower has the log.
func (r *receiver) report(end int64) error {
	r.reported = end
	r.reportedAt = time.Now()
	if err := r.conn.SetWriteDeadline(r.reportedAt.Add(r.f.o.Timing().Idle)); err != nil {
		return err
	}
	var frame []byte
	if r.announce {
		r.announce = false
		frame = r.hello.encodeDataFormat()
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

// receive reads one frame, and then all further frames that have already arrived. It appends their complete records to
// the log, and reports the new end of the log.
func (r *receiver) receive() error {
	heartbeat := false
	atEnd := false // It is true if the master has sent its whole log.
	r.summaries = r.summaries[:0]
	for {
		size, err := r.frame()
		if err != nil {
			return err
		}
		atEnd = size == 0
		heartbeat = heartbeat || atEnd
		if len(r.records)+len(r.summaries) >= appendBytes || (!r.in.hasFrame(r.format) && !r.frameWaits()) {
			break
		}
	}
	if len(r.known) > 0 {
		return r.report(r.reported)
	}
	began := time.Now()
	size, err := r.f.o.Log.AppendSummarized(r.end, r.records, r.summaries)
	if took := time.Since(began); took >= slowAppend {
		r.gatherUntil = time.Now().Add(took / 8)
	}
	if err != nil && !lacksSpace(err) {
		return r.refuse(size, err)
	}
	r.end += int64(size)
	r.records = r.records[size:]
	if g := r.f.o.Group; g != nil {
		g.Confirm(min(r.confirmed, r.end))
	}
	if err != nil { // The disk is full. The records that were just confirmed may allow retention to free space.
		return err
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

// refuse saves the received bytes that the log has not accepted, so that Run can pass them to CopyDamaged. size is the
// number of accepted bytes. refuse returns err.
func (r *receiver) refuse(size int, err error) error {
	r.f.refused = refusedPart{r.end + int64(size), bytes.Clone(r.records[size:])}
	return err
}

// frame reads one frame, and returns the number of its log bytes. It compares them with the bytes that the follower
// already has (known), and adds the rest to records.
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
		// If the follower stored such an impossible epoch, it could never join its group again.
		if h.epoch.Number > r.master || h.epoch.Start > h.offset {
			return 0, fmt.Errorf("the master of epoch %d sends epoch %d, which starts at %d, for offset %d", r.master,
				h.epoch.Number, h.epoch.Start, h.offset)
		}
		// A new epoch is stored before its first record is written.
		if h.size > 0 && h.epoch != r.epoch {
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
	if err := r.readRecords(&h); err != nil {
		return 0, err
	}
	if same := min(len(r.known), h.size); same > 0 {
		if at := r.difference(r.records[:min(same, max(len(r.known)-r.unused, 0))]); at >= 0 {
			if r.f.o.Differs != nil {
				r.f.differs = at
				return 0, fmt.Errorf("the logs differ at offset %d, so one of them is damaged; "+
					"the message is compared with other copies", at)
			}
			return 0, fmt.Errorf("%w: they differ between the offsets %d and %d", ErrOtherLog, r.next,
				r.next+int64(same))
		}
		r.known = r.known[same:]
		r.records = r.records[same:]
	}
	r.next += int64(h.size)
	now := time.Now()
	r.state.received.Store(now.UnixMilli())
	r.state.rate.add(h.size, now)
	return h.size, nil
}

// difference returns the first offset at which the received bytes differ from the follower's own log, or -1. It skips
// the parts that are damaged on all brokers.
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
var ErrOtherLog = errors.New("this broker has messages that its master does not have, and may have their only copy: " +
	"make it the master to keep them, or copy its data directory before you empty it")

// Diverged reports whether the log has records that the last master lacked. It stays true when that master is gone.
func (f *Follower) Diverged() bool { return f.diverged.Load() }

// Fault returns why the last attempt to copy the log has failed. It returns nil if none has failed since the log was last
// copied.
func (f *Follower) Fault() error {
	if err := f.fault.Load(); err != nil {
		return *err
	}
	return nil
}

func receiveError(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the master has closed the connection")
	}
	return fmt.Errorf("receive: %w", err)
}

// slowAppend is the duration from which an append counts as slow. After a slow append, it is worth waiting a
// millisecond for more frames.
const slowAppend = 20 * time.Millisecond

// frameWaits reports whether another frame has arrived during a slow append. It is needed where a read returns only a
// part of what has arrived, as with TLS on a connection that package nowait does not support. A follower with a slow
// disk would then sync as often as the master does, and its lag would keep growing.
func (r *receiver) frameWaits() bool {
	now := time.Now()
	if !now.Before(r.gatherUntil) || r.conn.SetReadDeadline(now.Add(time.Millisecond)) != nil {
		return false
	}
	// The error can be ignored here. Unless it is the timeout, the next read returns it again.
	_, err := r.in.Peek(r.format.header)
	return err == nil
}
