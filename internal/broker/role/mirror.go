// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"context"

	"github.com/goddard-mq/goddard/internal/broker/mirror"
	"github.com/goddard-mq/goddard/internal/broker/registration"
	"github.com/goddard-mq/goddard/internal/broker/replication"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A broker of a mirror copies its source before it registers with the controllers:
//
//	mirror ──promotion──> register ──> as any other broker, see failover
//
// What it has copied counts as the epoch protocol.MirrorEpoch. So the first master and its followers find the common part of their logs as
// after any election.

// attachMirror is called when the store is open.
func (f *failover) attachMirror() {
	if m := f.d.Mirror; m != nil {
		m.Attach(mirror.Member{Store: f.store, CopyDamaged: f.slave.copyDamagedFrom, Relisted: f.d.Registrar.RoleChanged})
		f.mirroring.Store(f.identity.ID == 0)
	}
}

// runMirror copies the source until the promotion, or until ctx ends.
func (f *failover) runMirror(ctx context.Context) error {
	if !f.mirroring.Load() {
		return nil
	}
	if err := reopenForQueueType(f.d.Mirror.Run(ctx)); err != nil || ctx.Err() != nil {
		return err
	}
	if err := f.identity.Save(func(s *replication.Saved) { s.Epoch = max(s.Epoch, protocol.MirrorEpoch) }); err != nil {
		return err
	}
	return f.epochs.Begin(replication.Epoch{Number: protocol.MirrorEpoch})
}

// endsInMirror reports whether no master of this cluster has written to the log.
func (f *failover) endsInMirror() bool {
	all := f.epochs.All()
	return f.d.Mirror != nil && len(all) == 1 && all[0].Number == protocol.MirrorEpoch
}

func (f *failover) describeMirror(b *registration.Broker) {
	if b.ID = f.d.Mirror.Standing().BrokerID; b.ID == protocol.MasterID {
		b.StateVersion = protocol.MirrorEpoch
	}
}

// mirrorPhase returns protocol.MirrorDecision.Phase, or "" if the broker is no mirror or has registered since.
func (m *member) mirrorPhase() string {
	if !m.mirroring.Load() {
		return ""
	}
	return m.d.Mirror.Phase()
}

// askSource forwards a request to the source of a mirror once. The error wraps remoting.ErrNotSent if the source has not executed it.
func (f *forwarder) askSource(ctx context.Context, x *remoting.Exchange) (*remoting.Command, error) {
	remote, addr := f.d.Mirror.Remote(), f.d.Mirror.SourceAddr()
	if remote == nil || addr == "" {
		return nil, remoting.ErrNotSent
	}
	req := &remoting.Command{Code: x.Request.Code, Remark: ForwardedMark, Fields: x.Request.Fields, Body: x.Request.Body}
	if f.gate.Guard != nil && f.gate.Caller(x).HasKey {
		req.Remark = "" // the gRPC endpoint has checked its caller, and the source knows only the credentials of the mirror
	}
	resp, err := callOnce(ctx, remote.Client, addr, req)
	if err == nil && resp.Remark != ErrDeposed.Remark && refusedAsSlave(req.Code, resp) {
		return nil, remoting.ErrNotSent
	}
	return resp, err
}
