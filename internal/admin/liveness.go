// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrNoResponse is wrapped by the error about a server that responds to no request, see Config.Patience.
var ErrNoResponse = errors.New("no response")

// liveness contains the servers that have not responded in time. A server that is slow with a request, but responds to others, is not
// among them.
type liveness struct {
	mu      sync.Mutex // guards the following field and the states
	servers map[string]*serverState
}

type serverState struct {
	silent bool          // the last check had no response in time
	check  chan struct{} // closed when the running check ends; nil if none runs
	began  time.Time     // of the running check
}

// Silent reports whether a server has not responded in time, and not since.
func (a *Conn) Silent(addr string) bool {
	a.live.mu.Lock()
	defer a.live.mu.Unlock()
	s := a.live.servers[addr]
	return s != nil && s.silent
}

// responds checks a server with a small request, and reports whether it responds in time. Concurrent callers share a check.
func (a *Conn) responds(addr string) bool {
	l := &a.live
	l.mu.Lock()
	s := l.servers[addr]
	if s == nil {
		s = &serverState{}
		l.servers[addr] = s
	}
	if s.check == nil {
		s.check, s.began = make(chan struct{}), time.Now()
		go a.checkServer(addr, s)
	}
	ended, left := s.check, a.patience-time.Since(s.began)
	l.mu.Unlock()
	timer := time.NewTimer(left)
	defer timer.Stop()
	select {
	case <-ended:
	case <-timer.C:
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.check == ended { // it still runs
		s.silent = true
	}
	return !s.silent
}

// checkServer waits longer than responds does, so that a server that continues is noticed at once.
func (a *Conn) checkServer(addr string, s *serverState) {
	ctx, cancel := context.WithTimeout(context.Background(), a.timeout)
	defer cancel()
	req := &remoting.Command{Code: protocol.GetBrokerRuntimeInfo, Header: header.Of(&protocol.RuntimeInfoHeader{})}
	if a.servers.Has(addr) { // name servers of RocketMQ 4 do not respond to requests that they do not know
		req = &remoting.Command{Code: protocol.GetBrokerClusterInfo}
	}
	_, err := a.conns.Call(ctx, addr, req)
	a.live.mu.Lock()
	defer a.live.mu.Unlock()
	s.silent = errors.Is(err, context.DeadlineExceeded) // the requests themselves return other errors
	close(s.check)
	s.check = nil
}

// callOnce sends a request to one server. It fails early if the server does not respond to other requests, either.
func (a *Conn) callOnce(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	if addr == "" { // see Masters
		return nil, ErrNoMaster
	}
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	if a.patience <= 0 {
		return a.conns.Call(ctx, addr, req)
	}
	if a.Silent(addr) && !a.responds(addr) {
		return nil, fmt.Errorf("%w from %s", ErrNoResponse, addr)
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	slow := time.AfterFunc(a.patience, func() {
		if !a.responds(addr) {
			abort(ErrNoResponse)
		}
	})
	defer slow.Stop()
	resp, err := a.conns.Call(ctx, addr, req)
	if err != nil && errors.Is(context.Cause(ctx), ErrNoResponse) {
		return nil, fmt.Errorf("%w from %s", ErrNoResponse, addr)
	}
	return resp, err
}
