// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
)

// Run runs the background tasks of the broker, such as registering with name servers, delivering delayed messages and
// saving offsets. It blocks until ctx ends or Shutdown is called.
func (b *Broker) Run(ctx context.Context) error {
	if !b.background.Begin() {
		return nil
	}
	defer b.background.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(b.background.Context(), cancel)()
	return background.RunAll(ctx,
		b.pendingPulls.Run,
		b.members.Run,
		b.offsets.Run,
		b.filters.Run,
		b.stats.Run,
		b.broadcast.Run,
		b.checker.Run,
		b.permits.Rollouts.Run,
		b.lite.Run,
		b.role.Run,
		b.windows.Run,
		b.rates.Run,
		b.tier.Compactor.Run,
		b.upgrade.Run,
		b.isolation.Run,
		b.warnOfEarlyNamespaces,
		b.scrubber.Run,
		func(ctx context.Context) error { return b.scrubber.Watch(ctx, b.deleted) },
		b.losses.keeper.Run,
		b.reopenForSettings,
		func(ctx context.Context) error { return b.sharing.Settings.Run(ctx, b.settings.SetShared) },
	)
}

// WaitRegistered blocks until the broker is registered with every reachable name server, or until ctx ends. The
// registration happens only while Run is running.
func (b *Broker) WaitRegistered(ctx context.Context) { b.registrar.Wait(ctx) }

const (
	leaveInterval = 20 * time.Millisecond // how often Leave checks whether clients still send messages
	leaveQuiet    = time.Second           // Leave stops waiting when no message has arrived for this long
)

// Leave prepares the broker for Shutdown. If the broker group has controllers, Leave first notifies them. A master of
// such a group also stops accepting messages, and tries to pass its role to another broker.
//
// If enableShutdownGracefully is set, Leave then moves the clients to other brokers. It unregisters the broker from the
// name servers, and responds with GO_AWAY to clients that support this code.
//
// Older clients do not support GO_AWAY, and keep using this broker until their next route refresh. Leave waits for them
// until one of these is true:
//   - No older client is connected.
//   - No message has arrived for a second.
//   - shutdownWaitTimeSeconds has passed.
func (b *Broker) Leave() {
	b.role.Leave()
	c := b.cfg.Load().Stop
	if !c.GoAway {
		return
	}
	b.log.Info("asking clients to switch to other brokers", "max_wait", c.Wait)
	b.registrar.Stop()
	b.ports.goAway()
	sends, last := b.metrics.Requests.Sends(), time.Now()
	end := last.Add(c.Wait)
	for time.Now().Before(end) && time.Since(last) < leaveQuiet && b.ports.hasOldClients() {
		time.Sleep(min(leaveInterval, time.Until(end)))
		if n := b.metrics.Requests.Sends(); n != sends {
			sends, last = n, time.Now()
		}
	}
}

// Shutdown stops the broker and closes its files. Requests in progress may finish until ctx ends. Pulls that wait for
// messages get a response immediately. Further calls return the result of the first call.
func (b *Broker) Shutdown(ctx context.Context) error {
	b.stopping.Do(func() { b.stopped = b.shutdown(ctx) })
	return b.stopped
}

func (b *Broker) shutdown(ctx context.Context) error {
	b.background.End()
	b.longPolls.EndAll()
	draining, drained := context.WithCancel(ctx)
	var ending sync.WaitGroup
	ending.Go(func() { b.role.EndForwardedPolls(draining) })
	b.ports.drain(ctx)
	drained()
	ending.Wait()
	// Stop the background tasks only now, after the requests in progress have finished. Some requests need these tasks:
	// for example, a send that waits for a slave needs the task that replicates the log.
	b.background.Stop()
	b.ports.close()
	return b.close()
}

// Unready returns the reasons why the broker cannot serve clients fully now. It returns none when the broker is ready.
func (b *Broker) Unready() []string {
	var reasons []string
	if err := b.store.Writable(); err != nil {
		reasons = append(reasons, "messages are refused: "+err.Error())
	}
	if failed, all := b.registrar.Unreachable(); all && len(failed) > 0 {
		reasons = append(reasons, "cannot register at "+strings.Join(failed, ", "))
	}
	if reason := b.role.Unready(); reason != "" {
		reasons = append(reasons, reason)
	}
	return reasons
}
