// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// static is the mode of a broker without controllers. It gives the broker the role that its settings name.
type static struct {
	*member
	// newRole receives a value when a request has changed the role.
	newRole chan struct{}

	// acting is true while the broker is a slave that is registered as the master. See Role.ActAsMaster.
	acting atomic.Bool
	// acted is true if acting has ever been true. Clients may then still send messages to this broker.
	acted atomic.Bool
}

func newStatic(m *member) *static { return &static{member: m, newRole: make(chan struct{}, 1)} }

func (s *static) kind() Kind {
	running, _ := s.d.Identity()
	return running.Kind
}

func (s *static) open(_ *store.Deps, master *replication.MasterOptions, follower *replication.FollowerOptions) error {
	if s.kind() == Slave {
		s.status.Store(&status{following, ErrSlave})
	} else {
		s.status.Store(&status{promoting, ErrFollower})
	}
	master.Timing = s.timing
	follower.Timing = s.timing
	follower.Find = s.slave.findMaster
	return replication.CheckAlone(s.d.FS, s.d.Files.Root)
}

// timing returns the current intervals and timeouts of the connections between master and slaves.
func (s *static) timing() replication.Timing {
	c := s.d.Config()
	return replication.Timing{Retry: s.d.Timings.Connect, Heartbeat: c.Heartbeat, Idle: c.Idle}
}

func (s *static) logOpened() error {
	s.update()
	return nil
}

func (s *static) start() error {
	if !s.IsMaster() {
		return nil
	}
	return s.promote(s.kind(), func() (*protocol.Error, error) { return nil, nil })
}

func (s *static) closed() error { return nil }

func (s *static) run(ctx context.Context) error {
	if !s.IsMaster() {
		s.d.Registrar.Wait(ctx) // The name servers answer the registration with the address of the master.
		err := background.RunAll(ctx, append(s.slaveTasks(), s.awaitRole)...)
		if err == nil || ctx.Err() != nil {
			return err
		}
		s.state.CopyLast(ctx, &s.slave)
		_, next := s.d.Identity()
		if !errors.Is(err, errNewRole) || next.Kind == Slave {
			s.state.CommitAllKept()
			return err
		}
		if err := s.takeOver(next.Kind); err != nil {
			return err
		}
	}
	return background.RunAll(ctx, append(s.masterTasks(s.settling), s.awaitRole)...)
}

// takeOver turns a slave into the master.
func (s *static) takeOver(kind Kind) error {
	if err := s.state.CatchUp(); err != nil {
		return err
	}
	// This is a planned takeover, and the old master will be stopped afterwards.
	if s.acting.Load() {
		old, _ := s.slave.master()
		s.d.Format.RetireMaster(old)
	}
	if err := s.promote(kind, func() (*protocol.Error, error) {
		err := s.state.EndLateTransactions()
		s.update()
		return nil, err
	}); err != nil {
		return err
	}
	s.log.Info("this broker is the master now", "log_end", s.store.LogEnd(), events.Election.Attr())
	return nil
}

// errNewRole means that a request has changed the role of the broker. A slave that becomes the master keeps running.
// After any other change, the broker is closed and opened again.
var errNewRole = &ReopenError{Reason: "its brokerRole was changed"}

// awaitRole blocks until a request changes the role of the broker, and then returns errNewRole. It returns nil when ctx
// ends.
func (s *static) awaitRole(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-s.newRole:
		return errNewRole
	}
}

func (s *static) applyIdentity() bool {
	now, next := s.d.Identity()
	if next.Kind == now.Kind && (next.Kind != Slave || next.ID == now.ID) {
		return false
	}
	// The broker stays the master, and only switches between synchronous and asynchronous replication.
	if now.Kind != Slave && next.Kind != Slave {
		if err := s.d.Assign(Identity{next.Kind, protocol.MasterID}); err == nil {
			s.update()
			return true
		}
	}
	background.Notify(s.newRole)
	return true
}

// update releases the messages that enough slaves have reported. It is called after each report of a slave, and after
// each change of the settings.
func (s *static) update() {
	cfg := s.d.Config()
	if s.kind() != SyncMaster || cfg.Replicas <= 1 {
		s.replicas.setRelease(func() store.Release { return store.Release{} })
		return
	}
	confirmed := int64(0)
	s.replicas.setRelease(func() store.Release {
		at, enough := s.replicas.master.Confirmed(int(cfg.Replicas)-1, s.store.LogEnd(), cfg.MaxGap)
		if !enough {
			return store.Release{Few: true}
		}
		confirmed = at
		return store.Release{Wait: true, Timeout: cfg.Timeout}
	})
	if confirmed > 0 {
		s.store.Confirm(confirmed)
	}
}

// always is a closed channel. A broker without controllers has its id from the start, so admitted returns this channel.
var always = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

func (s *static) admitted() <-chan struct{}   { return always }
func (s *static) settling() bool              { return false }
func (s *static) inSync(_, behind int64) bool { return behind <= s.d.Config().MaxGap }
func (s *static) beginDrain() bool            { return false }
func (s *static) leave()                      {}

func (s *static) describe(b *registration.Broker) {
	if s.acting.Load() {
		b.ID = protocol.MasterID
	}
}

func (s *static) masterFound(addr, haAddr string) {
	if addr == "" || haAddr == "" {
		// Keep the known master. Another name server may still list it, or it may come back.
		return
	}
	if fixed := s.d.Config().MasterAddr; fixed != "" {
		haAddr = fixed
	}
	s.slave.setMaster(addr, haAddr)
}

func (s *static) unready() string {
	if !s.IsMaster() && !s.slave.Copying() {
		return "the log of the master is not copied"
	}
	return ""
}

// ActAsMaster serves ACT_AS_MASTER (900011). If acting is true, a slave registers with the name servers as the master,
// before it really becomes the master. So clients already send to this broker at the moment when it takes over.
func (r *Role) ActAsMaster(acting bool) error {
	s, ok := r.mode.(*static)
	if !ok || (s.IsMaster() && !s.state.Copied()) {
		return protocol.Errorf(protocol.SystemError,
			"only a slave of a group without controllers can act as the master")
	}
	if acting && !(s.slave.Copying() && s.state.Copied() && s.state.Unapplied() == nil) {
		return protocol.Errorf(protocol.ServiceNotAvailable,
			"it does not copy the messages and topics of the master yet")
	}
	s.acting.Store(acting)
	if acting {
		s.acted.Store(true)
	}
	s.d.Registrar.RoleChanged()
	return nil
}

// Diverged reports whether a broker with a fixed role has stopped copying as a slave, because its master lacked some of
// its messages. The two then give the same offsets to different messages.
func (r *Role) Diverged() bool {
	_, fixed := r.mode.(*static)
	return fixed && r.slave.follower != nil && r.slave.follower.Diverged()
}
