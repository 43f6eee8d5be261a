// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
)

// Run runs the background tasks of the broker, such as registering with name servers, delivering delayed messages and saving
// offsets. It blocks until ctx ends or Shutdown is called.
func (b *Broker) Run(ctx context.Context) error {
	if !b.background.Begin() {
		return nil
	}
	defer b.background.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(b.background.Context(), cancel)()
	return background.RunAll(ctx,
		b.pendingPulls.Run, b.members.Run, b.offsets.Run, b.filters.Run, b.stats.Run, b.broadcast.Run, b.checker.Run, b.lite.Run, b.role.Run,
		b.windows.Run, b.rates.Run, b.tier.Compactor.Run, b.upgrade.Run, b.reopenForSettings,
		func(ctx context.Context) error { return b.sharing.settings.Run(ctx, b.settings.setShared) },
	)
}

// WaitRegistered blocks until the broker is registered with every reachable name server, or until ctx ends. Run registers it.
func (b *Broker) WaitRegistered(ctx context.Context) { b.registrar.Wait(ctx) }

const (
	leaveInterval = 20 * time.Millisecond // how often Leave checks whether clients send
	leaveQuiet    = time.Second           // Leave waits no longer if nobody has sent a message for this time
)

// Leave makes another broker of the group the master, if there is a controller. Then it moves clients to other brokers before Shutdown, if
// enableShutdownGracefully is set: it unregisters the broker and responds with GO_AWAY to clients that support it. Others are still served. It
// waits for them while they send messages, at most for shutdownWaitTimeSeconds: they learn from the name servers to send elsewhere.
func (b *Broker) Leave() {
	b.role.Leave()
	c := b.cfg.Load().Stop
	if !c.GoAway {
		return
	}
	b.log.Info("asking clients to switch to other brokers", "max_wait", c.Wait)
	b.registrar.Stop()
	b.ports.goAway()
	sends, last := b.metrics.requests.sends(), time.Now()
	for end := last.Add(c.Wait); time.Now().Before(end) && time.Since(last) < leaveQuiet && b.ports.hasOldClients(); {
		time.Sleep(min(leaveInterval, time.Until(end)))
		if n := b.metrics.requests.sends(); n != sends {
			sends, last = n, time.Now()
		}
	}
}

// Shutdown stops the broker and closes its files. Requests in progress are completed until ctx ends; held pulls get a response
// immediately. Further calls return the same error.
func (b *Broker) Shutdown(ctx context.Context) error {
	b.stopping.Do(func() { b.stopped = b.shutdown(ctx) })
	return b.stopped
}

func (b *Broker) shutdown(ctx context.Context) error {
	b.background.End()
	b.pendingPulls.Close()
	b.Pop().EndPolls()
	b.ports.drain(ctx)
	b.background.Stop() // not before: requests may wait for slaves, or for another master
	b.ports.close()
	return b.close()
}
