// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// Controller is one controller of a cluster. The caller must call Run, and serve the requests that Routes lists.
//
// Controller only creates and starts its parts, and answers the questions of the other roles of the server. No part
// refers back to the Controller. The package documentation describes the parts.
type Controller struct {
	cfg     Config
	log     *slog.Logger
	view    *view
	metrics metrics

	// client has the connections for raft messages and for questions to other servers.
	client *remoting.Client
	// forwards has separate connections for requests that are passed on to the leader, so that raft messages do not
	// wait behind these requests.
	forwards *remoting.Client
	links    *links

	// These parts form the raft node.
	storage   *storage
	consensus *consensus
	proposer  *proposer
	outbox    *outbox
	inbox     *inbox
	stalls    *stallDetector
	health    *healthGuard

	// These parts decide which servers belong to the cluster, and find their addresses.
	joiner     *joiner
	admissions *admissions
	conflicts  *conflictFinder
	locator    *locator
	membership *membership

	// These parts serve brokers and tools.
	forwarder  *forwarder
	heartbeats *heartbeats
	registry   *registry
	queries    *queries
	elections  *elections
	upgrades   *upgrades
	placer     *placer
	metadata   *sharedMetadata
}

// New opens the files of a controller, or creates them.
func New(cfg Config) (*Controller, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.FS == nil {
		cfg.FS = vfs.Private // The metadata contains secrets.
	}
	s, err := openOrReplaceStorage(cfg.FS, cfg.Dir, cmp.Or(cfg.NewID, newNodeID()), cfg.Logger)
	if err != nil {
		return nil, err
	}
	c := assemble(cfg, s)
	if cfg.Metrics != nil {
		err := errors.Join(
			cfg.Metrics.Register(newCollector(c.view, &c.metrics, cfg.FS, cfg.Dir)),
			cfg.Metrics.Register(healthCollector{view: c.view, queries: c.queries}),
		)
		if err != nil {
			return nil, errors.Join(err, c.client.Close(), c.forwards.Close(), s.close())
		}
	}
	return c, nil
}

// ID returns the id of this server. It remains the same as long as the files exist and are intact.
func (c *Controller) ID() uint64 { return c.view.id }

// Member reports whether this server belonged to a cluster when it started. It must be called before Run.
func (c *Controller) Member() bool { return c.storage.cluster != "" }

// Run takes part in the cluster until ctx ends. If this server belongs to no cluster yet, Run first joins one or
// creates one. Run closes the files before it returns.
func (c *Controller) Run(ctx context.Context) (err error) {
	defer func() {
		c.links.close()
		err = errors.Join(err, c.client.Close(), c.forwards.Close(), c.storage.close())
	}()
	member := c.Member()
	if !member {
		if err := c.joiner.join(ctx); err != nil {
			close(c.consensus.done)
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
	}
	when := afterJoin
	if member {
		when = afterRestart
		// The cluster may have continued without this server. That must be known before its brokers start.
		state, err := c.storage.state()
		if err == nil {
			err = c.conflicts.findConflict(ctx, state, c.conflicts.everybody(state), beforeStart)
		}
		if err != nil {
			close(c.consensus.done)
			return err
		}
	}
	if err := c.consensus.open(); err != nil {
		close(c.consensus.done)
		return err
	}
	c.admissions.takesPart.Store(true)
	c.links.running.Go(func() { c.stalls.detectPauses(c.links.ctx) })
	c.links.running.Go(func() { c.locator.locate(c.links.ctx) })
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	c.links.running.Go(func() {
		if err := c.conflicts.watchConflicts(c.links.ctx, when); err != nil {
			stop(err)
		}
	})
	err = c.consensus.run(running)
	if ctx.Err() == nil && running.Err() != nil {
		err = errors.Join(context.Cause(running), err)
	}
	return err
}

// Info describes the cluster to the other roles of a server.
type Info struct {
	// ID is the random id of the cluster.
	ID string
	// Addr is the HOST:PORT at which this server accepts controller requests.
	Addr string
	// Controllers lists the HOST:PORT of all controllers.
	Controllers []string
	// NameServers lists the HOST:PORT of the servers that also run a name server.
	NameServers []string
	// Cluster is the name of the broker cluster.
	Cluster string
	// Groups lists the broker groups of which each server runs a broker, unless its settings name another group.
	Groups []string
	// GroupCount is the number of Groups. It is 0 until a server with a broker has decided the number.
	GroupCount int
	// OwnGroup is true if this server has restored a group that it does not share with the other servers.
	OwnGroup bool
	// Format is State.Format: the data format up to which the upgrade of the cluster is finished.
	Format int
}

// WaitJoined blocks until this server belongs to a cluster and has looked for its own address. It returns the
// description of the cluster.
func (c *Controller) WaitJoined(ctx context.Context) (Info, error) {
	select {
	case <-ctx.Done():
		return Info{}, ctx.Err()
	case <-c.consensus.done:
		return Info{}, errors.New("the controller has stopped")
	case <-c.locator.located:
		return c.view.info(), nil
	}
}

// Info describes the cluster. This server must have joined the cluster, see WaitJoined.
func (c *Controller) Info() Info { return c.view.info() }

// Masters returns the address of each group's master, by broker name. The address is "" if a group has no master. known
// is false if this controller has no contact with a leader, so that the result may be out of date.
func (c *Controller) Masters() (addrs map[string]string, known bool) {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	addrs = make(map[string]string, len(c.view.state.Groups))
	for _, g := range c.view.state.Groups {
		addrs[g.Name] = masterInfo(g).MasterAddr
	}
	return addrs, c.view.hasLeaderLocked()
}

// Unready returns the reasons why this controller cannot take part in electing masters at present, or nil.
func (c *Controller) Unready() []string {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	if c.stalls.stalledLocked() {
		return []string{fmt.Sprintf("has waited %s for its disk", c.stalls.waited.Truncate(time.Second))}
	}
	// If there is a leader, the other servers can use the address, and only this machine cannot.
	if !c.view.lostLeaderLocked() {
		return nil
	}
	if c.locator.lost.Load() {
		return []string{fmt.Sprintf("no leader: the other servers use the address %s for this one, "+
			"but it does not answer there. If it has a new one, start it with that in --join or --advertise",
			c.view.addr)}
	}
	return []string{"no leader: less than half of the controllers can be reached"}
}

// Shutdown does nothing, because Run stops when its context ends.
func (c *Controller) Shutdown(context.Context) error { return nil }

// ChangeSettings does nothing, because no setting of a controller can change while it runs.
func (c *Controller) ChangeSettings([]config.KV) error { return nil }
