// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package stray notices that a single server runs at the address of a member of a cluster. That happens when a member
// loses its disk, and starts without --join. Producers still send to its address, but no consumer reads from it.
//
// The controllers of the cluster keep calling the address. A call is only a hint, because it may have followed an
// outdated DNS record. The server refuses messages while the caller's cluster lists an address that leads to it.
package stray

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// interval is the least time between two checks.
const interval = time.Second

// Deps holds the dependencies of a Detector.
type Deps struct {
	Logger *slog.Logger
	// ServersAt asks the controller at an address for the addresses of the servers of its cluster.
	ServersAt func(ctx context.Context, addr string) ([]string, error)
	// IsSelf reports whether an address leads to this server, and this server belongs to no cluster.
	IsSelf func(ctx context.Context, addr string) bool
}

// Detector finds out whether a cluster expects one of its members at the address of this server.
type Detector struct {
	d       Deps
	callers chan string
	refusal atomic.Pointer[protocol.Error]
	peers   []string // The other servers of that cluster. Only Run uses the field.
}

// New returns a Detector. The caller must call Run.
func New(d Deps) *Detector { return &Detector{d: d, callers: make(chan string, 1)} }

// CalledBy notes that the controller at addr has treated this server as a member. It does not block.
func (s *Detector) CalledBy(addr string) {
	if addr == "" {
		return
	}
	select {
	case s.callers <- addr:
	default:
	}
}

// Refusal returns why the server must accept no messages, or nil. s may be nil.
func (s *Detector) Refusal() *protocol.Error {
	if s == nil {
		return nil
	}
	return s.refusal.Load()
}

// Run checks the calls until ctx ends.
func (s *Detector) Run(ctx context.Context) error {
	for ; ctx.Err() == nil; sleep.For(ctx, interval) {
		if len(s.peers) > 0 {
			s.check(ctx, s.peers)
			continue
		}
		select {
		case <-ctx.Done():
		case addr := <-s.callers:
			s.check(ctx, []string{addr})
		}
	}
	return nil
}

// check follows the first of the controllers that answers. If none does, a refusal stays.
func (s *Detector) check(ctx context.Context, controllers []string) {
	for _, addr := range controllers {
		servers, err := s.d.ServersAt(ctx, addr)
		if err != nil || len(servers) == 0 {
			continue
		}
		if own := s.indexOfSelf(ctx, servers); own >= 0 {
			s.refuse(servers, own)
		} else if ctx.Err() == nil && s.refusal.Swap(nil) != nil {
			s.peers = nil
			s.d.Logger.Info("the cluster no longer lists the address of this server, which accepts messages again")
		}
		return
	}
}

// indexOfSelf returns the index of the address that leads to this server, or -1.
func (s *Detector) indexOfSelf(ctx context.Context, addrs []string) int {
	isSelf := make([]bool, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() { isSelf[i] = s.d.IsSelf(ctx, addr) })
	}
	asking.Wait()
	return slices.Index(isSelf, true)
}

// refuse begins or continues the refusal. servers[own] is the address of this server.
func (s *Detector) refuse(servers []string, own int) {
	s.peers = slices.Concat(servers[:own], servers[own+1:])
	reason := fmt.Sprintf("this server runs alone, but %s is the address of a member of a cluster: start it with an "+
		"empty data directory and --join %s, or run 'goddard cluster remove %[1]s' in that cluster",
		servers[own], strings.Join(servers, ","))
	if s.refusal.Swap(&protocol.Error{Code: protocol.ServiceNotAvailable, Remark: reason}) == nil {
		s.d.Logger.Error("messages are refused, because the consumers of the cluster would not get them", "err", reason)
	}
}
