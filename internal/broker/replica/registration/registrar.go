// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package registration

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	firstRetry        = 20 * time.Millisecond // after a failed registration; doubles with each failure
	maxRetry          = 5 * time.Second
	refusedRetry      = 50 * time.Millisecond  // longest pause while the port of the name server refuses connections
	dialRetry         = 500 * time.Millisecond // longest pause while it cannot be reached
	unregisterTimeout = 300 * time.Millisecond
	lastAnswerTimeout = time.Second // how long a stop waits for a registration that is on its way
	minPeriod         = 10 * time.Second
	maxPeriod         = time.Minute
)

// Options configures a Registrar.
type Options struct {
	Logger *slog.Logger
	Client *remoting.Client // for the connections to name servers, which other brokers may use too
	Topics *topic.Table
	Config func() *Config // returns the current settings
	Broker func() Broker  // returns the current description of the broker
	// Registered is called with the addresses of the master, for clients and for slaves, that a name server has returned to a
	// slave. They are empty if it has no master of this name, and for masters. May be nil.
	Registered func(masterAddr, haAddr string)
}

// Registrar registers the broker with all name servers. Each name server has its own goroutine, so that a slow one does
// not delay the others. Changes that happen during a registration are combined in the next one.
type Registrar struct {
	Options
	splitWarning sync.Once
	namespaces   atomic.Bool // see ClusterHasNamespaces
	// readInOrder holds the names of SetReadInOrder. The map is never modified.
	readInOrder vsync.Pointer[map[string]bool]

	started   chan struct{} // closed when Run has read the addresses
	addresses chan struct{} // has an element if they have changed since
	stopping  context.Context
	stop      context.CancelFunc

	mu       vsync.Mutex
	servers  map[string]*nameServer // by address
	revision uint64                 // incremented by each change that has to be registered
	progress chan struct{}          // closed and replaced after each registration
}

// nameServer is the state of registration with one name server. Registrar.mu guards the fields below the blank line.
type nameServer struct {
	addr string
	wake chan struct{} // has an element if there are changes to register
	stop context.CancelFunc
	// last describes the last request with all topics. Used by keepRegistered only.
	last fullRegistration
	// sent is the data version in the last request. While the name server has a full registration and has confirmed all changes since, sent
	// stands for the version covered of the topics. Otherwise covered is nil. Used by keepRegistered only.
	sent    protocol.DataVersion
	covered *protocol.DataVersion
	// oneAddress is the connection to a name server that has ignored a mapped address, or nil. Such a name server gets the address for clients
	// alone, as from a Java broker. Used by keepRegistered, and after its end.
	oneAddress *remoting.Conn
	// unanswered is true if the last request had no response in time. Used by keepRegistered, and after its end.
	unanswered bool

	role       bool                // the next registration has few topics, because the role of the broker has changed
	full       bool                // the next registration is full
	changed    map[string]struct{} // names of topics that changed since the last registration
	registered uint64              // the revision that the name server has
	failed     bool                // the last registration failed
	namespaces bool                // the last response said that the cluster has namespaces
}

// New returns a Registrar. Nothing is registered before Run.
func New(o Options) *Registrar {
	if o.Registered == nil {
		o.Registered = func(string, string) {}
	}
	r := &Registrar{
		Options: o, started: make(chan struct{}), addresses: make(chan struct{}, 1), servers: map[string]*nameServer{}, revision: 1, progress: make(chan struct{}),
	}
	r.readInOrder.Store(new(map[string]bool))
	r.stopping, r.stop = context.WithCancel(context.Background())
	return r
}

// Run keeps the broker registered until ctx ends or Stop is called. Then it unregisters the broker.
func (r *Registrar) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.stopping, cancel)()
	var running sync.WaitGroup
	r.updateServers(ctx, &running)
	close(r.started)
	for {
		select {
		case <-r.addresses:
			r.updateServers(ctx, &running)
		case <-ctx.Done():
			running.Wait()
			r.unregister()
			return nil
		}
	}
}

// AddressesChanged reads the configured addresses of the name servers again. It does not block.
func (r *Registrar) AddressesChanged() {
	select {
	case r.addresses <- struct{}{}:
	default:
	}
}

// Stop ends Run, which unregisters the broker first. It does not wait for that.
func (r *Registrar) Stop() { r.stop() }

// updateServers starts a goroutine for each configured name server that has none, and stops those of removed ones.
func (r *Registrar) updateServers(ctx context.Context, running *sync.WaitGroup) {
	addrs := r.Config().Addrs
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, addr := range addrs {
		if r.servers[addr] != nil {
			continue
		}
		serverCtx, stop := context.WithCancel(ctx)
		n := &nameServer{addr: addr, wake: make(chan struct{}, 1), stop: stop, full: true, changed: map[string]struct{}{}}
		r.servers[addr] = n
		running.Go(func() { r.keepRegistered(serverCtx, n) })
	}
	for addr, n := range r.servers {
		if !slices.Contains(addrs, addr) {
			n.stop()
			delete(r.servers, addr)
		}
	}
}

// TopicsChanged registers topics that were created, changed or deleted. It does not block.
func (r *Registrar) TopicsChanged(names []string) {
	r.change(func(n *nameServer) {
		for _, name := range names {
			n.changed[name] = struct{}{}
		}
	})
}

// Refresh registers the broker again, with its cluster topic only, to learn the addresses of the master. It does not block.
func (r *Registrar) Refresh() { r.TopicsChanged([]string{r.Broker().Cluster}) }

// BrokerChanged registers all topics again, after the description of the broker changed. It does not block.
func (r *Registrar) BrokerChanged() { r.change(func(n *nameServer) { n.full = true }) }

// RoleChanged registers the broker with the topics of its own names, and then all topics again. So name servers return a new master at once:
// with tens of thousands of topics, a full registration takes a second. It does not block.
func (r *Registrar) RoleChanged() { r.change(func(n *nameServer) { n.role, n.full = true, true }) }

func (r *Registrar) change(mark func(n *nameServer)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.revision++
	for _, n := range r.servers {
		mark(n)
		select {
		case n.wake <- struct{}{}:
		default:
		}
	}
}

// Wait blocks until all changes made before the call are registered with every reachable name server, or until ctx ends.
func (r *Registrar) Wait(ctx context.Context) {
	select {
	case <-r.started:
	case <-ctx.Done():
		return
	}
	r.mu.Lock()
	revision := r.revision
	for {
		waiting := false
		for _, n := range r.servers {
			waiting = waiting || n.registered < revision && !n.failed
		}
		progress := r.progress
		r.mu.Unlock()
		if !waiting {
			return
		}
		select {
		case <-progress:
		case <-ctx.Done():
			return
		}
		r.mu.Lock()
	}
}

// Unreachable returns the addresses of the name servers with which the last registration failed, and whether these are all.
func (r *Registrar) Unreachable() (addrs []string, all bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for addr, n := range r.servers {
		if n.failed {
			addrs = append(addrs, addr)
		}
	}
	slices.Sort(addrs)
	return addrs, len(addrs) == len(r.servers)
}

// keepRegistered registers the broker with one name server until ctx ends.
func (r *Registrar) keepRegistered(ctx context.Context, n *nameServer) {
	retry := firstRetry
	for ctx.Err() == nil {
		u := r.nextUpdate(n)
		// A name server that restarts has lost all registrations. Its connection is looked up first: if it breaks during the registration,
		// a new one may lead to another process already.
		conn, err := r.Client.Conn(ctx, n.addr)
		longest := dialRetry
		if err == nil {
			longest, err = maxRetry, r.registerToTheEnd(ctx, n, conn, u)
		}
		n.unanswered = errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
		r.finish(ctx, n, u, err)
		if err != nil {
			if errors.Is(err, syscall.ECONNREFUSED) {
				// It is being restarted. Without this broker, it returns incomplete routes, such as one without a master.
				longest = refusedRetry
			}
			retry = min(retry, longest)
			r.pause(ctx, n, retry, nil, nil)
			retry *= 2
			continue
		}
		retry = firstRetry
		r.pause(ctx, n, r.Config().UsedPeriod(), n.wake, conn.Done())
	}
}

// registerToTheEnd is like register, but outlasts ctx for a moment if the name server has answered so far. Without the
// answer, unregister would have to close the connection, which interrupts the routes of the brokers that share it.
func (r *Registrar) registerToTheEnd(ctx context.Context, n *nameServer, conn *remoting.Conn, u update) error {
	if n.unanswered {
		return r.register(ctx, n, conn, u)
	}
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		sleep.For(longer, lastAnswerTimeout)
		cancel()
	})()
	return r.register(longer, n, conn, u)
}

// pause blocks until the next registration is due: after the period, when wake reports a change, or when the name server
// disconnected. Unless there is a change the next registration is full.
func (r *Registrar) pause(ctx context.Context, n *nameServer, period time.Duration, wake, disconnected <-chan struct{}) {
	timer := time.NewTimer(period)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-wake:
		return
	case <-disconnected:
	case <-timer.C:
	}
	r.mu.Lock()
	n.full = true
	r.mu.Unlock()
}

// update is the content of one registration.
type update struct {
	full     bool
	periodic bool     // nothing has changed since the last registration, which has succeeded
	names    []string // of changed topics; only if not full
	revision uint64
}

// nextUpdate returns the changes that the name server does not have, and clears them.
func (r *Registrar) nextUpdate(n *nameServer) update {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n.role {
		n.role = false
		select { // for the full registration
		case n.wake <- struct{}{}:
		default:
		}
		b := r.Broker()
		return update{names: []string{b.Cluster, b.Name}, revision: n.registered} // name servers may refuse a single topic
	}
	u := update{full: n.full || len(n.changed) == 0, names: slices.Sorted(maps.Keys(n.changed)), revision: r.revision}
	u.periodic = n.registered == r.revision && !n.failed
	n.full = false
	clear(n.changed)
	select { // the changes behind this wakeup are in u
	case <-n.wake:
	default:
	}
	return u
}

// finish stores the result of a registration. After a failure the next one is full.
func (r *Registrar) finish(ctx context.Context, n *nameServer, u update, err error) {
	if err != nil && ctx.Err() != nil {
		return // canceled
	}
	r.mu.Lock()
	failedBefore := n.failed
	n.failed = err != nil
	if err != nil {
		n.full = true
	} else {
		n.registered = u.revision
	}
	close(r.progress)
	r.progress = make(chan struct{})
	r.mu.Unlock()
	switch {
	case err != nil && !failedBefore:
		r.Logger.Warn("cannot register with name server, retrying: clients may not find this broker", "addr", n.addr, "err", err)
	case err == nil && failedBefore:
		r.Logger.Info("registered with name server again", "addr", n.addr)
	}
}
