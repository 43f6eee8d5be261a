// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// This file has the tasks of a broker with controllers while that broker is the master.

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// refusalOfMaster returns the reason why the master accepts no messages now, or nil if it accepts them.
func (f *failover) refusalOfMaster(isolated bool) *protocol.Error {
	f.mu.Lock()
	defer f.mu.Unlock()
	cfg := f.d.Config()
	least := f.minInSyncLocked()
	setting, value := "minInSyncReplicas", int(cfg.MinInSync)
	// A send that is not confirmed gets an error, so each retry would store another copy of its message.
	if f.replica.ByMajority() && int(cfg.Replicas) >= least {
		least = int(cfg.Replicas)
		setting, value = "inSyncReplicas", least
	}
	switch {
	case isolated:
		return ErrIsolated
	case f.replica.Few(least):
		inSync := len(f.replica.Decision().InSync)
		remedy := "Start or reconnect the replicas that 'goddard cluster describe' shows as missing"
		if advice, _ := f.vitals.currentAdvice(); advice.FollowersFull {
			remedy = "The disks of replicas are full: free or add space where 'goddard cluster describe' shows that"
		}
		present := "only the master is"
		if inSync > 1 {
			present = fmt.Sprintf("only %d brokers of the group are", inSync)
		}
		return protocol.Errorf(protocol.SystemError,
			"%s in sync, and a message needs %d copies (%s). %s. "+
				"To accept fewer copies, run 'goddard config set %[3]s=%[5]d', with the cluster key if there is one. "+
				"Set it back to %[6]d when the replicas are in sync again: until then, a failure can lose acknowledged messages",
			present, least, setting, remedy, inSync, value)
	}
	return nil
}

// minInSyncLocked returns the size of the in-sync set below which the master refuses messages. The setting
// minInSyncReplicas=0 stands for two if the controllers have found the group large enough, and otherwise for one.
func (f *failover) minInSyncLocked() int {
	cfg := f.d.Config()
	switch {
	case cfg.MinInSync > 0:
		return int(cfg.MinInSync)
	case f.partialAcks && cfg.Replicas < 2: // The user has asked for acknowledgements after one copy.
		return 1
	case f.replica.Decision().TwoCopies:
		return 2
	}
	return 1
}

// resignPause is the time between two attempts of an unhealthy master to resign in favour of another broker.
const resignPause = time.Second

// handOverPause is the time between two attempts at a planned switch of the master. It is long because the master
// accepts no messages during an attempt.
const handOverPause = 30 * time.Second

// watch is a background task of the master. It removes failed followers from the in-sync set, and adds followers that
// have caught up. It also resigns if the disk fails, or if the controllers ask for a switch.
func (f *failover) watch(ctx context.Context) error {
	var asking sync.WaitGroup
	defer asking.Wait()
	// idle holds a value while no request to change the in-sync set is in progress.
	idle := make(chan struct{}, 1)
	idle <- struct{}{}
	var handedOver, resignedAt time.Time
	tick := time.NewTimer(sleep.UntilBeat(replication.TickInterval))
	defer tick.Stop()
	defer f.vitals.forgetStalls()
	defer f.majority.forgetLeases()
	for {
		handOver := false
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-f.lost: // React at once, because messages wait for the disconnected follower.
		case <-f.handOver:
			handOver = true
		}
		advice, avoided := f.vitals.currentAdvice()
		_, end := f.store.LogRange()
		f.observeFollowers(end)
		working := f.Refusal() == nil && f.store.Disk().Stuck() == 0
		interval := replication.TickInterval
		f.mu.Lock()
		now := f.now()
		f.replica.Avoid(avoided, f.leastCopiesLocked())
		f.requireCopiesLocked()
		f.replica.Tick(now, end)
		request := f.replica.Request(now)
		isolated := f.replica.Isolated(now)
		ahead := f.replica.HasSuccessor(end, now)
		size := f.replica.Decision().Size
		if working && f.replica.Rest() {
			interval = replication.RestInterval
		}
		f.mu.Unlock()
		tick.Reset(sleep.UntilBeat(interval))
		f.update()
		f.advance(leading, leading, f.refusalOfMaster(isolated))
		f.warnOfLeases(size)
		if isolated {
			f.d.Isolated()
			f.store.FailWaiting(ErrIsolated)
		}
		// With a lease, the next master may lack acknowledged messages. Even an urgent switch then has to wait until the
		// followers have caught up.
		urgent := handOver && advice.Urgent
		switch fault := f.logFault(ahead && (urgent || !advice.Judged)); {
		case !f.Leads() || time.Since(resignedAt) <= resignPause:
		case fault != nil:
			resignedAt = time.Now()
			f.disk.Failed(f.log, slog.LevelError,
				"the disk of this broker does not work, another one has to become the master", "err", fault,
				events.Health.Attr())
			asking.Go(func() { f.resign(0, false) })
		case urgent && (!f.partialAcks || f.majority.applies.Load()):
			resignedAt = time.Now()
			f.log.Info("a healthier broker becomes the master")
			asking.Go(func() { f.resign(resignWait, false) })
		case handOver && time.Since(handedOver) > handOverPause:
			handedOver = time.Now()
			f.log.Info("another broker becomes the master")
			asking.Go(func() { f.resign(resignWait, true) })
		}
		if request == nil {
			continue
		}
		select {
		case <-idle:
			asking.Go(func() {
				f.requestSet(ctx, request)
				idle <- struct{}{}
			})
		default:
		}
	}
}

// logFault returns the reason why the master has to resign without waiting for its log, or nil. A write that hangs is
// such a reason only if orHangs is true, because the disks of the other brokers may be just as slow. The controllers
// know whether they are, unless they run a release that does not judge health.
func (f *failover) logFault(orHangs bool) error {
	if stuck := f.store.Disk().Stuck(); orHangs && stuck > f.d.Timings.Stuck {
		return fmt.Errorf("a write or sync of the log has taken %s so far", stuck.Round(time.Millisecond))
	}
	return f.store.Disk().Failed()
}

// update releases the messages that all needed followers have, so that they are acknowledged and readable. With
// allAckInSyncStateSet=false, enough of the followers suffice. update also sets what new messages have to wait for.
func (f *failover) update() {
	confirmed, stored := int64(0), f.storedEnd()
	f.replicas.setRelease(func() store.Release {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.replica == nil || f.replica.Role() != replication.RoleMaster {
			r := store.Release{Wait: true, Keep: true}
			// The waiting messages of a replaced master must fail, because the broker cannot be opened again while its
			// tasks wait for them.
			if f.wasMaster {
				r.Failed = ErrDeposed
			}
			return r
		}
		cfg := f.d.Config()
		f.requireCopiesLocked()
		// The in-sync set may have shrunk since the messages were accepted.
		few := f.replica.Few(f.leastCopiesLocked())
		if len(f.replica.Needed()) == 0 {
			return store.Release{Few: few}
		}
		confirmed = max(f.replica.Confirmed(), f.replica.Agreed(stored))
		return store.Release{Wait: true, Keep: true, Timeout: cfg.Timeout, Few: few}
	})
	if confirmed > 0 {
		f.store.Confirm(confirmed)
	}
	if f.partialAcks {
		f.store.ConfirmWith(f.copiedTo)
	}
}

// leastCopiesLocked returns the number of brokers that must have a message before the master answers with success.
func (f *failover) leastCopiesLocked() int {
	if f.partialAcks {
		return max(f.minInSyncLocked(), int(f.d.Config().Replicas))
	}
	return f.minInSyncLocked()
}

// copiedTo returns the offset below which messages may be acknowledged with a lease, although the next master may lack
// them.
func (f *failover) copiedTo() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.replica == nil || !f.replica.Leased(f.now()) {
		return 0
	}
	return f.replica.CopiedTo(f.leastCopiesLocked())
}

// renew extends the lease of the master after the controllers' leader has answered a heartbeat. sent is the time at
// which the heartbeat was sent.
func (f *failover) renew(epoch int32, sent time.Duration) {
	f.mu.Lock()
	if f.Leads() { // A master that is resigning must not extend its lease.
		f.replica.Renew(epoch, sent)
	}
	f.mu.Unlock()
	f.update()
}

// settling reports whether this broker is a new master whose queues may still lack messages that consumers have already
// received. These messages are in the log, and become readable when the other brokers of the group have confirmed them.
func (f *failover) settling() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.wasMaster && f.store.Readable() < f.logEndAtRoleStart
}

// Epochs implements replication.Group.
func (f *failover) Epochs() replication.Epochs { return f.epochs.All() }

// Readable implements replication.Group.
func (f *failover) Readable() int64 { return f.store.Readable() }

// Reported implements replication.Group.
func (f *failover) Reported(id, registration, offset int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	// A follower may have restarted since it sent this report, and may have other data now. The report then carries an
	// old registration number, for example 4 while the controllers have reported 5. The controllers would refuse to add
	// the follower to the in-sync set with that number, so messages must not wait for it. Passing the number 0 keeps
	// the follower from joining the set.
	//
	// Until a controller has sent the numbers, f.registrations is empty.
	if len(f.registrations) > 0 && f.registrations[id] != registration {
		registration = 0
	}
	f.replica.Report(id, registration, offset, f.now())
}

// learnRegistrations stores the registration numbers that a controller has sent. It keeps the highest number of each
// broker, because a controller that lags may send older numbers.
func (f *failover) learnRegistrations(known map[int64]int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, n := range known {
		f.registrations[id] = max(f.registrations[id], n)
	}
}

// Disconnected implements replication.Group.
func (f *failover) Disconnected(id int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.replica.Disconnected(id)
	background.Notify(f.lost)
}
