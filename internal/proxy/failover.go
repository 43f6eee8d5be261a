// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// This file ends the requests that wait for a master whose server hangs. Such a server neither answers nor closes its
// connections. So without this file, a receive would wait until the end of its long poll, although another broker has
// long been elected.

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// masterCheckInterval is the time between two checks of the route of a master that has requests in progress.
	masterCheckInterval = 200 * time.Millisecond
	// formerMasterWait is how long a former master has to show that it still responds.
	formerMasterWait = 400 * time.Millisecond
)

// errFormerMaster is the error of a request to a master that has been replaced and does not respond. The request may
// have been executed. Its code makes it repeatable.
var errFormerMaster = protocol.Errorf(protocol.ServiceNotAvailable,
	"the master has stopped responding, and another broker has replaced it")

// masterCalls counts the requests in progress at the address of one master.
type masterCalls struct {
	count atomic.Int32
	// last is the remote of the latest request. It names a topic whose route shows who the master is now.
	last atomic.Pointer[remote]
	// abandoned counts how often the connections to the address were closed because the master was replaced.
	abandoned atomic.Uint32
	wake      chan<- struct{} // is masters.wake
}

// begin counts a request until the caller calls end with the result of begin. m may be nil.
func (m *masterCalls) begin(r *remote) (abandoned uint32) {
	if m == nil {
		return 0
	}
	m.last.Store(r)
	if m.count.Add(1) == 1 {
		select {
		case m.wake <- struct{}{}:
		default:
		}
	}
	return m.abandoned.Load()
}

// end ends a request, and reports whether the master was abandoned since begin. m may be nil.
func (m *masterCalls) end(abandoned uint32) bool {
	if m == nil {
		return false
	}
	m.count.Add(-1)
	return m.abandoned.Load() != abandoned
}

// masters holds a masterCalls for each address that a route has named as a master.
type masters struct {
	wake chan struct{} // has an element if a master has got a request while it had none

	mu     sync.Mutex
	byAddr map[string]*masterCalls
}

// at returns the masterCalls of an address.
func (all *masters) at(addr string) *masterCalls {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byAddr[addr] == nil {
		all.byAddr[addr] = &masterCalls{wake: all.wake}
	}
	return all.byAddr[addr]
}

// busy returns the masters that have requests in progress.
func (all *masters) busy() []*masterCalls {
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(all.byAddr)), func(m *masterCalls) bool {
		return m.count.Load() == 0
	})
}

// followMasters checks the masters that have requests in progress, until ctx ends. It sleeps while there are none.
func (c *cluster) followMasters(ctx context.Context, log *slog.Logger) {
	for {
		if len(c.masters.busy()) == 0 {
			select {
			case <-c.masters.wake:
			case <-ctx.Done():
			}
		}
		if !sleep.For(ctx, masterCheckInterval) {
			return
		}
		busy := c.masters.busy()
		parallel.For(maxParallel, len(busy), func(i int) { c.checkMaster(ctx, busy[i], log) })
	}
}

// checkMaster closes the connections to a master if another broker has replaced it and it does not respond. A former
// master that responds keeps its connections, because it answers or forwards the requests itself.
func (c *cluster) checkMaster(ctx context.Context, m *masterCalls, log *slog.Logger) {
	old := m.last.Load()
	route, err := c.routes.get(ctx, old.topic, masterCheckInterval/2)
	if err != nil {
		return
	}
	g := route.group(old.name)
	if g == nil || g.master == nil || g.master.addr == old.addr {
		return
	}
	c.routes.expire(func(cached *topicRoute) bool { // the routes of other topics
		g := cached.group(old.name)
		return g != nil && g.master != nil && g.master.addr == old.addr
	})
	conns := []*remoting.Conn{c.client.Current(old.addr), c.bulk.client.Current(old.addr)}
	conns = slices.DeleteFunc(conns, func(conn *remoting.Conn) bool { return conn == nil })
	if len(conns) == 0 {
		return
	}
	// Any response will do, also a refusal.
	probe := &remoting.Command{Code: protocol.GetServerIdentity}
	if _, err := conns[0].CallUntil(ctx, time.Now().Add(formerMasterWait), probe); !errors.Is(err, remoting.ErrTimeout) {
		return
	}
	log.Info("a former master does not respond, so the requests of gRPC clients move to the new master",
		"broker", old.name, "former", old.addr, "master", g.master.addr)
	m.abandoned.Add(1)
	for _, conn := range conns {
		conn.DiscardUnsentOnClose()
		_ = conn.Close()
	}
}
