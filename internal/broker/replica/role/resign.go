// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"context"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// resignWait limits how long a master that stops waits until its followers have all messages, and resignTimeout how long it waits for
// the election of another one.
const (
	resignWait     = 300 * time.Millisecond
	weakResignWait = 3 * time.Second // with allAckInSyncStateSet=false: the messages were acknowledged already
	resignTimeout  = 500 * time.Millisecond
)

// These constants limit how long a master that stops waits for a complete successor.
const (
	// successorWait applies while a follower with all old messages gets ready. The master still accepts messages.
	successorWait = 5 * time.Second
	// lastCopyWait applies while the followers are copying messages that were acknowledged already.
	lastCopyWait = 20 * time.Second
)

// announceWait limits how long a broker that stops waits until the controllers know that.
const announceWait = 100 * time.Millisecond

// leave hands over to another replica before this one stops. A slave announces its stop, too: if all servers are stopped together, it may
// still be elected, and its end would then count as a failure.
func (f *failover) leave() {
	f.awaitSuccessor()
	// A replaced master is closing already, and the new one may wait for it. So it must not begin to forward sends.
	if !f.replaced() {
		f.setLeaving(true)
	}
	f.stopPlanned.Store(true)
	background.Notify(f.ask)
	end := time.Now().Add(announceWait)
	f.resign(resignWait, false)
	for int(f.stopsSent.Load()) < len(f.voters()) && time.Now().Before(end) {
		time.Sleep(time.Millisecond)
	}
}

// beginDrain implements mode. Unlike leave, it lets a follower go on following the controllers' decisions, and lets a
// master without a successor go on accepting messages.
func (f *failover) beginDrain() (handedOver bool) {
	f.stopPlanned.Store(true)
	background.Notify(f.ask)
	if !f.Leads() || !f.hasFollowerInSync() {
		return false
	}
	f.awaitSuccessor()
	f.setLeaving(true) // otherwise the news of the election would reopen the broker, and close its connections
	if f.resign(resignWait, false) {
		return true
	}
	f.setLeaving(false)
	f.stay()
	background.Notify(f.wake) // a decision may have arrived meanwhile
	return false
}

// awaitSuccessor lets a master wait for a follower that has everything, if the controllers expect one. If there is none
// in the end, it logs what the followers lack.
func (f *failover) awaitSuccessor() {
	for end := time.Now().Add(successorWait); f.Leads(); time.Sleep(heartbeatInterval / 5) {
		advice, _ := f.vitals.currentAdvice()
		if advice.Lack == "" {
			return
		}
		if !advice.Expected || time.Now().After(end) {
			f.log.Warn("this master stops without a complete successor: keep its data, and start it again",
				"lacks", advice.Lack)
			return
		}
	}
}

func (f *failover) setLeaving(leaving bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.leaving = leaving
}

func (f *failover) hasFollowerInSync() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.replica.Decision().InSync) > 1
}

// stay reverts a failed resignation: the broker accepts messages again, unless it stops or has been replaced meanwhile.
func (f *failover) stay() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.replica.HandOver(false)
	if !f.leaving && !f.changed {
		f.advance(resigned, leading, ErrFollower) // watch admits messages again
	}
}

// copied reports whether all members of the in-sync set have the whole log, and at least the part below accepted.
// With a quorum, the controllers must know that, too.
func (f *failover) copied(accepted int64) bool {
	end := max(f.store.LogEnd(), accepted)
	f.mu.Lock()
	defer f.mu.Unlock()
	all, d := f.store.Readable() >= end && f.replica.Confirmed() >= end, f.replica.Decision()
	if all && d.Partial() {
		background.Notify(f.lost) // watch requests a quorum of all members.
	}
	return all && !d.Partial()
}

// awaitCopies waits until the method copied returns true, and reports whether it has. If the missing messages were
// acknowledged already, a master that stops goes on waiting while its best follower makes progress.
func (f *failover) awaitCopies(accepted int64, wait time.Duration, planned bool) bool {
	// An urgent switch need not wait if the election finds the follower that has the acknowledged messages.
	urgent := !planned && !f.stopPlanned.Load()
	acknowledged := f.partialAcks && wait > 0 && !(urgent && f.majority.applies.Load())
	if acknowledged {
		wait = weakResignWait
		f.passingOn.Store(true)
		defer f.passingOn.Store(false)
	}
	lastChance := acknowledged && f.stopPlanned.Load()
	began := time.Now()
	progressed := began
	best := f.bestCopy()
	for !f.copied(accepted) {
		if at := f.bestCopy(); lastChance && at > best {
			best = at
			progressed = time.Now()
		}
		if time.Since(progressed) >= wait || time.Since(began) >= lastCopyWait {
			if lastChance && best < accepted && f.hasFollowerInSync() && !f.majority.applies.Load() {
				f.log.Warn("this master stops, although its followers lack acknowledged messages",
					"copied_to", best, "log_end", accepted)
			}
			return false
		}
		time.Sleep(time.Millisecond)
	}
	return true
}

// bestCopy returns the highest offset that a follower in the in-sync set has reported.
func (f *failover) bestCopy() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.replica.CopiedTo(2)
}

// resign makes another replica the master. It waits up to a time until that has all messages. If it has not got them by then, a planned
// switch is given up. resign reports whether another replica was elected.
func (f *failover) resign(wait time.Duration, planned bool) bool {
	if !f.Leads() {
		return false
	}
	f.close()
	f.mu.Lock()
	f.replica.HandOver(true)
	f.mu.Unlock()
	accepted := f.store.Accepted()
	copied := f.awaitCopies(accepted, wait, planned)
	if planned && !copied {
		f.log.Info("this broker remains the master for now: the others do not have all messages")
		f.stay()
		return false
	}
	f.mu.Lock()
	f.replica.Resign()
	stops := f.leaving
	f.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), resignTimeout)
	defer cancel()
	self := f.d.Broker()
	req := &remoting.Command{Code: protocol.ControllerElectMaster, Header: header.Of(&protocol.ElectMasterRequest{
		ClusterName: self.Cluster, BrokerName: self.Name, BrokerID: f.identity.ID, InvokeTime: time.Now().UnixMilli(),
		ResignedEpoch: f.epoch(), Stops: stops, Copied: copied, Planned: planned,
	})}
	_, err := response.Check(f.callControllers(ctx, req))
	if err != nil && stops { // if others were to become the master, the controllers log an error
		f.log.Info("no other broker becomes the master", "err", err)
		return false
	}
	if err != nil {
		f.unelected.Failed(f.log, slog.LevelWarn, "the controllers have not elected another master", "err", err)
		f.stay()
		return false
	}
	f.log.Info("another broker has become the master")
	return true
}
