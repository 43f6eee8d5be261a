// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Probe lets the tests of package broker, which run whole brokers, cause situations that otherwise depend on timing. Servers do not use it.
type Probe struct {
	*member
	f *failover // nil without controllers
}

// Probe returns the Probe of a role.
func (r *Role) Probe() Probe {
	f, _ := r.mode.(*failover)
	return Probe{r.member, f}
}

// Refuse makes a master without controllers refuse messages.
func (p Probe) Refuse(err *protocol.Error) { p.advance(leading, leading, err) }

// SetRelease sets what the messages of a master wait for.
func (p Probe) SetRelease(r store.Release) { p.replicas.setRelease(func() store.Release { return r }) }

// FindMaster returns the master that a slave without controllers would copy.
func (p Probe) FindMaster(ctx context.Context) (replication.Origin, error) {
	return p.slave.findMaster(ctx)
}

// Admitted returns a channel that is closed when the controllers have admitted the broker.
func (p Probe) Admitted() <-chan struct{} { return p.f.ready }

// MasterAddr returns the address of the newest master that the broker knows.
func (p Probe) MasterAddr() string { return p.f.masterAddr() }

// Membership returns what the follower calls when its log differs from that of the master.
func (p Probe) Membership() *replication.Membership { return p.f.membership() }

// Repair replaces the damaged record at a physical offset.
func (p Probe) Repair(offset int64) error { return p.f.repair(offset) }

// Copied reports whether the in-sync set has the whole log.
func (p Probe) Copied() bool { return p.f.copied(0) }

// HandOver begins a planned switch of the master that waits a time for the followers.
func (p Probe) HandOver(wait time.Duration) { p.f.resign(wait, true) }

// SettleAt makes a master wait until its log is readable up to a physical offset.
func (p Probe) SettleAt(offset int64) {
	p.f.mu.Lock()
	defer p.f.mu.Unlock()
	p.f.logEndAtRoleStart = offset
}

// Reported is called for the report of a follower.
func (p Probe) Reported(id, registration, offset int64) { p.f.Reported(id, registration, offset) }

// Inspect calls use with the state machine of the broker, its time, and the registration numbers of the group.
func (p Probe) Inspect(use func(r *replication.Replica, now time.Duration, registrations map[int64]int64)) {
	p.f.mu.Lock()
	defer p.f.mu.Unlock()
	use(p.f.replica, p.f.now(), p.f.registrations)
}
