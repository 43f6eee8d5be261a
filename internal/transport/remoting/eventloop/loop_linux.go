// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package eventloop

import (
	"encoding/binary"
	"os"
	"runtime"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// loop watches many connections. One goroutine runs it, the runner. If a handler or a commit blocks, the monitor of the
// group starts another runner (replaceRunnerLocked); the old one finishes its call and ends.
type loop struct {
	commit func()
	wakeUp func() // starts the monitor

	epoll  *os.File // watched by the runtime's poller, so that waiting for events blocks no thread
	raw    syscall.RawConn
	epfd   int
	wakeFD int // eventfd that ends the wait for events

	mu          sync.Mutex
	slots       []slot
	freeSlots   []int32
	interrupted []*Handle // to be called although nothing may have arrived
	flushes     []*Handle // to be flushed
	spare       []*Handle // memory for flushes
	ready       []*Handle // to be called in this round
	next        int       // index into ready
	handled     []*Handle // handled requests in this round that are not committed yet
	bytes       int       // read for handled
	runner      uint64    // number of the goroutine that runs the loop; others have been replaced
	busy        bool      // not waiting for events
	wakeSent    bool      // wakeFD will end the wait
	closing     bool
	current     *Handle // being called
	steps       uint64  // grows with every step, for the monitor

	// Used by the runner only.
	events    []unix.EpollEvent
	numEvents int
	poll      func(epfd uintptr) bool

	runners sync.WaitGroup
}

// slot maps the number in an epoll event to a connection.
type slot struct {
	handle *Handle
	epoch  uint32 // distinguishes events of connections that had the slot before
}

const (
	maxEvents = 256
	// maxRoundBytes is how much is read before the work is committed and answered although more input waits.
	maxRoundBytes = 1 << 20

	noSlot   = -1
	wakeSlot = -1 // in events of wakeFD
)

// newLoop returns a loop without a runner.
func newLoop(commit, wakeUp func()) (*loop, error) {
	epfd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	wakeFD, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		_ = unix.Close(epfd)
		return nil, os.NewSyscallError("eventfd", err)
	}
	err = unix.EpollCtl(epfd, unix.EPOLL_CTL_ADD, wakeFD, &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET, Fd: wakeSlot})
	if err == nil {
		err = unix.SetNonblock(epfd, true) // the runtime's poller accepts only non-blocking files
	}
	l := &loop{commit: commit, wakeUp: wakeUp, epoll: os.NewFile(uintptr(epfd), "epoll"), epfd: epfd, wakeFD: wakeFD}
	if err == nil {
		l.raw, err = l.epoll.SyscallConn()
	}
	if err != nil {
		l.release()
		return nil, os.NewSyscallError("epoll", err)
	}
	l.events = make([]unix.EpollEvent, maxEvents)
	l.poll = func(epfd uintptr) bool {
		n, err := unix.EpollWait(int(epfd), l.events, 0)
		l.numEvents = max(n, 0)
		return n > 0 || err != nil && err != unix.EINTR
	}
	return l, nil
}

func (l *loop) release() { _, _ = l.epoll.Close(), unix.Close(l.wakeFD) }

// start starts a runner.
func (l *loop) start() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.startLocked()
}

func (l *loop) startLocked() {
	l.runner++
	l.runners.Add(1)
	go l.run(l.runner)
}

// stop ends the loop, which must have no connections left.
func (l *loop) stop() {
	l.mu.Lock()
	l.closing = true
	l.signal()
	l.mu.Unlock()
	l.runners.Wait()
	l.release()
}

// watch assigns a slot to h and adds its socket to epoll.
func (l *loop) watch(h *Handle) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := len(l.freeSlots); n > 0 {
		h.slot, l.freeSlots = l.freeSlots[n-1], l.freeSlots[:n-1]
	} else {
		h.slot = int32(len(l.slots))
		l.slots = append(l.slots, slot{})
	}
	s := &l.slots[h.slot]
	s.handle = h
	err := control(h.sock, func(fd int) error {
		return unix.EpollCtl(l.epfd, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{
			Events: unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET, Fd: h.slot, Pad: int32(s.epoch),
		})
	})
	if err != nil {
		l.freeSlotLocked(h)
		return err
	}
	if h.interrupted {
		l.interruptLocked(h)
	}
	return nil
}

// control calls f with the descriptor of the socket, unless it is closed.
func control(sock syscall.RawConn, f func(fd int) error) error {
	var err error
	if closed := sock.Control(func(fd uintptr) { err = f(int(fd)) }); closed != nil {
		return closed
	}
	return err
}

// detachLocked stops watching h. A socket that is closed has left epoll by itself.
func (l *loop) detachLocked(h *Handle) {
	_ = control(h.sock, func(fd int) error { return unix.EpollCtl(l.epfd, unix.EPOLL_CTL_DEL, fd, nil) })
	l.freeSlotLocked(h)
}

func (l *loop) freeSlotLocked(h *Handle) {
	s := &l.slots[h.slot]
	s.handle = nil
	s.epoch++
	l.freeSlots = append(l.freeSlots, h.slot)
	h.slot = noSlot
	h.detached.Store(true)
}

func (l *loop) interruptLocked(h *Handle) {
	l.interrupted = append(l.interrupted, h)
	l.wakeLocked()
}

// queueFlush has the runner flush h. It returns false if h is detached.
func (l *loop) queueFlush(h *Handle) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if h.detached.Load() {
		return false
	}
	if h.flushQueued.CompareAndSwap(false, true) {
		l.flushes = append(l.flushes, h)
		l.wakeLocked()
	}
	return true
}

// wakeLocked ends the runner's wait for events.
func (l *loop) wakeLocked() {
	if !l.busy && !l.wakeSent {
		l.wakeSent = true
		l.signal()
	}
}

func (l *loop) signal() {
	var one [8]byte
	binary.NativeEndian.PutUint64(one[:], 1)
	_, _ = unix.Write(l.wakeFD, one[:])
}

func (l *loop) clearSignal() {
	var b [8]byte
	_, _ = unix.Read(l.wakeFD, b[:])
}

// run reads, handles and answers until the loop is closed or another runner has taken over.
func (l *loop) run(id uint64) {
	defer l.runners.Done()
	for {
		h, peerClosed := l.nextReady(id)
		if h == nil || !l.finishCall(id, h, h.conn.HandleInput(peerClosed)) {
			return
		}
	}
}

// nextReady returns the next connection to call. Before that it flushes, commits and waits for events as necessary. It
// returns nil if the runner has to end.
func (l *loop) nextReady(id uint64) (h *Handle, peerClosed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.runner == id {
		switch {
		case len(l.flushes) > 0:
			l.flushLocked()
		case len(l.handled) > 0 && (l.next == len(l.ready) || l.bytes >= maxRoundBytes):
			l.commitLocked()
		case l.next < len(l.ready):
			h := l.ready[l.next]
			l.ready[l.next] = nil
			l.next++
			if h.blocked || h.slot == noSlot {
				continue
			}
			l.current = h
			l.steps++
			return h, h.peerClosed
		case l.closing:
			return nil, false
		default:
			l.ready, l.next = l.ready[:0], 0
			l.collectLocked()
		}
	}
	return nil, false
}

// flushLocked flushes the queued connections. It releases the lock meanwhile.
func (l *loop) flushLocked() {
	flushes := l.flushes
	l.flushes, l.spare = l.spare, nil
	l.steps++
	l.mu.Unlock()
	for i, h := range flushes {
		h.flushQueued.Store(false) // before Flush: what is queued from now on may not be part of it
		h.conn.Flush()
		flushes[i] = nil
	}
	l.mu.Lock()
	l.spare = flushes[:0]
}

// commitLocked commits the work of this round and writes the responses. It releases the lock meanwhile.
func (l *loop) commitLocked() {
	handled := l.handled
	l.handled, l.bytes = nil, 0
	l.steps++
	l.mu.Unlock()
	l.commit()
	for _, h := range handled {
		h.conn.Flush()
	}
	clear(handled)
	runtime.Gosched() // a runner that never waits would leave other goroutines only the scheduler's preemptions (10 ms)
	l.mu.Lock()
	if l.handled == nil {
		l.handled = handled[:0]
	}
}

// collectLocked starts a round with the connections that were interrupted or have events. If there are none it waits for
// events and releases the lock meanwhile.
func (l *loop) collectLocked() {
	if len(l.interrupted) == 0 {
		l.busy = false
		l.mu.Unlock()
		err := l.raw.Read(l.poll)
		l.mu.Lock()
		l.busy, l.wakeSent = true, false
		l.closing = l.closing || err != nil
		l.steps++
		l.wakeUp()
	}
	l.ready = append(l.ready, l.interrupted...)
	clear(l.interrupted)
	l.interrupted = l.interrupted[:0]
	for _, e := range l.events[:l.numEvents] {
		if e.Fd == wakeSlot {
			l.clearSignal()
			continue
		}
		s := &l.slots[e.Fd]
		if s.handle == nil || s.epoch != uint32(e.Pad) {
			continue
		}
		if e.Events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0 {
			s.handle.peerClosed = true
		}
		l.ready = append(l.ready, s.handle)
	}
	l.numEvents = 0
}

// finishCall processes the result of HandleInput. It returns false if another runner has taken over.
func (l *loop) finishCall(id uint64, h *Handle, r Result) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	running := l.runner == id
	if running {
		l.current = nil
	}
	switch {
	case r.Detach || r.Err != nil:
		l.detachLocked(h)
		go h.conn.Detached(r.Err)
	case running:
		if r.Handled {
			l.handled = append(l.handled, h)
			l.bytes += r.Bytes
		}
		if r.More {
			l.ready = append(l.ready, h)
		}
	default:
		if r.Handled {
			l.mu.Unlock()
			l.commit()
			h.conn.Flush()
			l.mu.Lock()
		}
		h.blocked = false
		l.interruptLocked(h) // the new runner has skipped its events
	}
	return running
}

// replaceRunnerLocked starts another runner. The connection that is being called stays with the old one.
func (l *loop) replaceRunnerLocked() {
	if l.current != nil {
		l.current.blocked = true
		l.current = nil
	}
	l.startLocked()
}
