// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Log is the log of a master or of a follower.
type Log interface {
	// LogRange returns the physical offsets at which the log starts, and at which its written part ends.
	LogRange() (begin, end int64)
	// ReadLog appends up to limit bytes of the log to dst, starting at the given physical offset. It returns only bytes
	// that are written, and only from one file.
	ReadLog(dst []byte, offset int64, limit int) ([]byte, error)
}

// Source is the log that a master sends.
type Source interface {
	Log
	// ViewLog is like ReadLog, but returns consecutive parts of the log's memory instead of a copy. There are none if
	// offset is not in memory. The bytes do not change until release is called, and the log does not wait for that.
	ViewLog(offset int64, limit int) (parts [][]byte, release func())
	// AppendSummaries appends to dst what the log has derived from its records in the range [from, to), for
	// Copy.AppendSummarized. That is at most 1 MiB, and may be nothing.
	AppendSummaries(dst []byte, from, to int64) []byte
}

// MasterOptions configures a Master.
type MasterOptions struct {
	Logger *slog.Logger
	// FileSize is the size of each file of the log, in bytes.
	FileSize int64
	// Timing returns the current intervals and timeouts.
	Timing func() Timing
	// Key is the cluster key, with which followers are authenticated. It may be nil.
	Key *clusterkey.Key
	// Changed is called after a follower has connected, disconnected or reported the end of its log.
	Changed func()
	// Group receives the reports of the followers. It is nil if the group has no controller.
	Group Group
	// Formats refuses followers that do not understand the data format of the log. If it is nil, all followers are
	// accepted.
	Formats *dataformat.Gate
	// Memory is the budget that counts the frames waiting to be sent to followers. It may be nil. Replication never
	// waits for memory.
	Memory *budget.Budget
	// Compression describes this server. If it is willing, the followers that ask for it get compressed frames.
	Compression compression.Side
}

// Group is the master's view of a broker group that has a controller. The Master calls Reported and Disconnected while
// it holds its lock, and calls MasterOptions.Changed afterwards.
type Group interface {
	// Epochs returns the epochs of the master's log. Like Readable, it must not block.
	Epochs() Epochs
	// Readable returns the offset below which all messages are acknowledged.
	Readable() int64
	// Reported is called when a follower has reported the end of its log. registration is 0 if the follower cannot join
	// the in-sync set.
	Reported(id, registration, offset int64)
	// Disconnected is called when the connection of a follower was closed.
	Disconnected(id int64)
}

// Timing holds the intervals and timeouts of replication connections.
type Timing struct {
	// Retry is the longest pause of a follower between two attempts to connect.
	Retry time.Duration
	// Heartbeat is the time without data after which the master sends a heartbeat.
	Heartbeat time.Duration
	// Idle is the time without any received bytes after which a connection is closed.
	Idle time.Duration
}

// FollowerState describes a connected follower.
type FollowerState struct {
	// ID is the follower's broker id. It is set only if the group has a controller.
	ID   int64
	Addr string
	// Reported is the offset at which the follower's log ends.
	Reported int64
	// Sent is the offset up to which the master has sent the log to the follower.
	Sent int64
	// Rate is the number of bytes per second that the master has recently sent to the follower.
	Rate int64
}

const (
	// maxFollowers is the highest number of connections to the replication port.
	maxFollowers = 100
	// sendBytes is the size of the largest body of a frame.
	sendBytes = 1 << 20
)

// Master sends the log to followers. Create it with NewMaster, and then call Serve.
type Master struct {
	o      MasterOptions
	format *format
	full   faultlog.Fault
	// refused limits the log lines about connections that were refused, for example for a report that cannot be true.
	refused faultlog.Fault
	// log is set by Serve.
	log Source
	// plainBytes and sentBytes are the results of Traffic.
	plainBytes, sentBytes atomic.Int64

	// mu is held while followers, silent or departed is changed.
	mu       vsync.Mutex
	departed departures
	// silent lists the connections that have not sent a report yet. The oldest is first.
	silent []net.Conn
	// followers lists the connected followers. A change replaces the list, so readers need no lock.
	followers vsync.Pointer[[]*follower]
}

// NewMaster returns a Master without followers.
func NewMaster(o MasterOptions) *Master {
	m := &Master{o: o, format: plainFormat}
	if o.Group != nil {
		m.format = epochFormat
	}
	m.followers.Store(new([]*follower))
	return m
}

// Written wakes the senders after messages were written to the log. It does not block.
func (m *Master) Written() {
	for _, f := range *m.followers.Load() {
		select {
		case f.wake <- struct{}{}:
		default:
		}
	}
}

// Forward sends what was just written to the log on the caller's goroutine, which saves a wake-up for each follower. It
// waits neither for a follower nor for the disk. If it returns false, something is left to send, and the caller must
// call Written.
func (m *Master) Forward() (done bool) {
	done = true
	for _, f := range *m.followers.Load() {
		done = f.forward() && done
	}
	return done
}

// Followers returns the connected followers, sorted by address.
func (m *Master) Followers() []FollowerState {
	var states []FollowerState
	for _, f := range *m.followers.Load() {
		states = append(states, f.state())
	}
	slices.SortFunc(states, func(a, b FollowerState) int { return cmp.Compare(a.Addr, b.Addr) })
	return states
}

// Traffic returns the bytes of the log that all followers were sent, and the bytes of all frames that were sent to them.
func (m *Master) Traffic() (plain, sent int64) { return m.plainBytes.Load(), m.sentBytes.Load() }

// Serve accepts followers on l, and sends them the log. When ctx ends, it closes l, and returns as soon as all
// connections are closed.
func (m *Master) Serve(ctx context.Context, l net.Listener, log Source) error {
	m.log = log
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	defer l.Close()
	var running sync.WaitGroup
	defer running.Wait()
	// The port gets only a small share of the file descriptors, because each broker group of the process has such a
	// port.
	slots := make(chan struct{}, min(maxFollowers, max(vfs.OpenFileLimit()/128, 4)))
	for {
		conn, err := l.Accept()
		switch {
		case ctx.Err() != nil:
			if err == nil {
				_ = conn.Close()
			}
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept followers: %w", err)
		case err != nil: // For example, the process has run out of file descriptors.
			m.full.Failed(m.o.Logger, slog.LevelError, "cannot accept connections of slaves", "err", err)
			sleep.For(ctx, acceptPause)
			continue
		}
		select {
		case slots <- struct{}{}:
		default:
			m.full.Failed(m.o.Logger, slog.LevelWarn, "too many connections to the replication port, closing some",
				"limit", cap(slots), "addr", conn.RemoteAddr().String())
			m.closeSilent()
			select {
			case slots <- struct{}{}:
			case <-time.After(acceptPause):
				_ = conn.Close()
				continue
			}
		}
		m.mu.Lock()
		m.silent = append(m.silent, conn)
		m.mu.Unlock()
		running.Go(func() {
			defer func() { <-slots }()
			m.serve(ctx, conn)
		})
	}
}

// acceptPause is how long Serve waits after a failed Accept, and how long it waits for a free slot.
const acceptPause = 100 * time.Millisecond

// closeSilent closes the oldest connection that has not sent a report, so that idle connections cannot lock out real
// followers.
func (m *Master) closeSilent() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.silent) > 0 {
		_ = m.silent[0].Close()
	}
}

// begin authenticates a follower and receives its first report.
func (m *Master) begin(f *follower, conn net.Conn) (err error) {
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.silent = slices.DeleteFunc(m.silent, func(c net.Conn) bool { return c == conn })
	}()
	if f.conn, err = m.o.Key.AcceptReplication(conn); err != nil {
		return err
	}
	return f.begin()
}

// serve serves a connection until the connection fails or ctx ends. The peer counts as a follower from its first report
// on.
func (m *Master) serve(ctx context.Context, conn net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer conn.Close()
	// Closing the connection ends blocked reads and writes.
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	f := &follower{m: m, conn: conn, addr: conn.RemoteAddr().String(), wake: make(chan struct{}, 1)}
	f.left = func() {}
	defer func() { f.left() }()
	if err := m.begin(f, conn); err != nil {
		if ctx.Err() == nil && !errors.Is(err, io.EOF) {
			m.refused.Failed(m.o.Logger, slog.LevelWarn, "closed a connection to the replication port", "addr", f.addr,
				"reason", err)
		}
		return
	}
	m.o.Logger.Info("slave connected", "addr", f.addr, "offset", f.reported.Load())
	f.memory = m.o.Memory.Open(budget.Peer{Kind: "replication", Addr: f.addr})
	defer f.memory.Close()
	f.prepareSending()
	m.add(f)
	sent := make(chan error, 1)
	go func() {
		err := f.send(ctx)
		cancel()
		sent <- err
	}()
	err := f.receive()
	stopped := ctx.Err() != nil
	if tcp, ok := conn.(*net.TCPConn); ok && !stopped {
		if socket, err := tcp.SyscallConn(); err == nil && budget.Unsent(socket) > budget.SmallBytes {
			// The follower has failed, and will ask for these bytes again when it reconnects.
			budget.DiscardUnsent(socket)
		}
	}
	cancel()
	if sendErr := <-sent; stopped && sendErr != nil {
		err = sendErr // The failed send is the cause, and has made receive fail, too.
	}
	m.remove(f)
	m.o.Logger.Info("slave disconnected", "addr", f.addr, "offset", f.reported.Load(), "reason", err)
}

// add adds a follower to the list. If the group has a controller, the follower replaces any older connection of the
// same replica. The replica may have restarted, so reports that still arrive on the old connection must not count.
func (m *Master) add(f *follower) {
	m.mu.Lock()
	list := slices.DeleteFunc(slices.Clone(*m.followers.Load()), func(old *follower) bool {
		replaced := m.o.Group != nil && old.replica.id == f.replica.id
		if replaced {
			_ = old.conn.Close()
		}
		return replaced
	})
	list = append(list, f)
	m.followers.Store(&list)
	m.departed.arrived(f.host())
	m.mu.Unlock()
	m.report(f, f.reported.Load())
}

// remove removes a follower from the list, unless a newer connection has already replaced it.
func (m *Master) remove(f *follower) {
	m.mu.Lock()
	list := slices.Clone(*m.followers.Load())
	if i := slices.Index(list, f); i >= 0 {
		m.noteDepartureLocked(f, list[i+1:])
		list = slices.Delete(list, i, i+1)
		m.followers.Store(&list)
		if m.o.Group != nil {
			m.o.Group.Disconnected(f.replica.id)
		}
	}
	m.mu.Unlock()
	m.o.Changed()
}

// report records the offset at which the log of a follower ends. The Group is not told if a newer connection has
// replaced the follower.
func (m *Master) report(f *follower, end int64) {
	f.reported.Store(end)
	if g := m.o.Group; g != nil {
		// The lock keeps an old connection from reporting after the connection that has replaced it.
		m.mu.Lock()
		if slices.Contains(*m.followers.Load(), f) {
			registration := f.replica.registration
			if f.replica.learner {
				registration = 0
			}
			g.Reported(f.replica.id, registration, end)
		}
		m.mu.Unlock()
	}
	m.o.Changed()
}

// Confirmed returns the offset up to which at least n followers have the log. It ignores followers that are more than
// maxGap bytes behind end. ok is false if fewer than n followers remain.
func (m *Master) Confirmed(n int, end, maxGap int64) (offset int64, ok bool) {
	var space [8]int64
	reports := space[:0]
	for _, f := range *m.followers.Load() {
		if at := f.reported.Load(); end-at <= maxGap {
			reports = append(reports, at)
		}
	}
	if n <= 0 || len(reports) < n {
		return 0, false
	}
	slices.Sort(reports)
	return reports[len(reports)-n], true
}
