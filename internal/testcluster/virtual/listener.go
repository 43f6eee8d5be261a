// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"net"
	"os"
	"syscall"
	"time"
)

type listener struct {
	owner    *Process
	addr     *net.TCPAddr
	wake     chan struct{}
	backlog  []*conn
	deadline time.Time
	closed   bool
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	defer notify(l.wake) // for another Accept
	for {
		switch {
		case l.closed:
			return nil, net.ErrClosed
		case passed(l.deadline):
			return nil, os.ErrDeadlineExceeded
		case len(l.backlog) > 0 && l.owner.exhausted:
			return nil, opError("accept", syscall.EMFILE)
		case len(l.backlog) > 0:
			c := l.backlog[0]
			l.backlog = l.backlog[1:]
			return c, nil
		}
		l.owner.waitLocked(l.wake, l.deadline)
	}
}

func (l *listener) SetDeadline(t time.Time) error {
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	l.deadline = t
	notify(l.wake)
	return nil
}

func (l *listener) Close() error {
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	l.closeLocked()
	return nil
}

func (l *listener) closeLocked() {
	if !l.closed {
		l.closed = true
		delete(l.owner.listeners, l.addr.String())
		for _, c := range l.backlog {
			c.closeLocked()
		}
		notify(l.wake)
	}
}
