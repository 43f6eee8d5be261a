// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// MinFiles is the number of open files that the operating system must allow the process. If the limit is lower, the
// server refuses to start. Client connections could otherwise use up the file descriptors that the server needs to
// reach the other servers.
//
// RaiseFileLimit is the advice that tells the operator how to raise the limit on open files.
const (
	MinFiles       = 1000
	RaiseFileLimit = "raise the limit to 65536 or more (LimitNOFILE in systemd, ulimit -Hn, --ulimit nofile in Docker)"
)

// Run starts the roles that cfg configures, such as the name server and the broker, and runs them until ctx ends or a
// role fails. It returns after everything has stopped. The error is nil if ctx has ended and all state was saved.
//
// When ctx ends, Run first gives clients time to move to other servers, and then stops the roles.
//
// Run writes the numbers of the ports that it has opened into the configurations of the roles, to which cfg points.
func Run(ctx context.Context, cfg Config) (err error) {
	if limit := vfs.OpenFileLimit(); limit < MinFiles {
		return fmt.Errorf("this process may open %d files, and needs at least %d: %s",
			limit, MinFiles, RaiseFileLimit)
	}
	// If a newer release has written the data, refuse to start now, before the name server and the controller use their
	// files.
	if cfg.Broker != nil {
		root := cfg.Broker.Store.Root
		if _, err := dataformat.Read(inventory.View(cfg.Env.FS(), root), root); errors.Is(err, dataformat.ErrNewer) {
			return err
		}
	}
	n := newNode(cfg)
	if cfg.Cluster != nil && cfg.Broker != nil {
		cfg.Broker.Replication.Controller = true
	}
	n.openAudit()
	if err := n.startTLS(); err != nil {
		return err
	}
	if err := n.cfg.refuseWrongData(ctx, n.key); err != nil {
		return err
	}
	if n.ports, err = openPorts(ctx, &n.cfg); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.stop()) }()
	n.checkConnections()
	if err := n.openMirror(ctx); err != nil {
		return err
	}
	if err := n.openMetadata(); err != nil {
		return err
	}
	n.openCA()
	if err := n.acceptRestoredEdit(); err != nil {
		return err
	}
	if err := n.openAccess(); err != nil {
		return err
	}
	n.openQuotas()
	n.openJudge()
	n.openDiagnostics()
	if err := n.openBackups(); err != nil {
		return err
	}
	if err := n.newProxy(); err != nil {
		return err
	}
	n.startHTTP()
	n.startExporter(ctx)
	n.startPush()
	steps := []func(context.Context) error{
		n.openSharedConnections,
		n.newListeners,
		n.startNameServer,
		n.startController,
		n.startClock,
		n.startBrokers,
		n.startProxy,
		n.startKafka,
		n.startListeners,
		n.startConsole,
		n.startBackups,
		n.startJudge,
	}
	for _, start := range steps {
		err := start(ctx)
		if stopped := ctx.Err(); stopped != nil && (err == nil || errors.Is(err, stopped)) {
			return nil // the node was stopped during its start, which is no error
		}
		if err != nil {
			return err
		}
		select {
		case <-n.failed:
			return nil // the deferred call of stop returns the errors
		default:
		}
	}
	n.watchContact(n.controller)
	if cfg.Prepare == nil {
		n.reportStart()
	}
	n.startAccess()
	n.startPreparation()
	n.startScrubbing()
	n.followChanges(ctx)
	if ctx.Err() != nil {
		n.drain()
	}
	return nil // the deferred call of stop returns the errors
}

// reportStart marks the node as started for the health checks, and calls Config.Started.
func (n *node) reportStart() {
	n.health.started.Store(true)
	n.history.Started(n.cfg.Version)
	if n.cfg.Started != nil {
		n.cfg.Started(n.addresses())
	}
}
