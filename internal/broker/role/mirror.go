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

// A broker of a mirror first copies its source, which is a broker group of another cluster. It registers with its own
// controllers only after the promotion, which ends the copying:
//
//	mirror ──promotion──> register ──> like any other broker, see failover
//
// An epoch is the part of the log that one master has written. The copied log counts as one epoch, with the number
// protocol.MirrorEpoch. So after the promotion, the first master and its followers can compare their epochs to find the
// common part of their logs, as after any election.

// attachMirror passes the store to Deps.Mirror, which copies the source. It does nothing if Deps.Mirror is nil. It is
// called when the store is open.
func (f *failover) attachMirror() {
	if m := f.d.Mirror; m != nil {
		m.Attach(mirror.Member{
			Store:       f.store,
			CopyDamaged: f.slave.copyDamagedFrom,
			Relisted:    f.d.Registrar.RoleChanged,
		})
		f.mirroring.Store(f.identity.ID == 0)
	}
}

// runMirror copies the broker group of the other cluster (the source) until the mirror is promoted, or until ctx ends.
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

// endsInMirror reports whether the whole log was copied from the source of the mirror, and no master of this cluster
// has written to it.
func (f *failover) endsInMirror() bool {
	all := f.epochs.All()
	return f.d.Mirror != nil && len(all) == 1 && all[0].Number == protocol.MirrorEpoch
}

// describeMirror sets the broker id with which a broker of a mirror registers with the name servers.
func (f *failover) describeMirror(b *registration.Broker) {
	b.ID = f.d.Mirror.Standing().BrokerID
	if b.ID == protocol.MasterID {
		b.StateVersion = protocol.MirrorEpoch
	}
}

// mirrorPhase returns the phase of the mirror, see protocol.MirrorDecision. It returns "" if the broker is not a
// mirror, or has already registered with the controllers.
func (m *member) mirrorPhase() string {
	if !m.mirroring.Load() {
		return ""
	}
	return m.d.Mirror.Phase()
}

// askSource forwards a request to the source of a mirror, without retries. The error wraps remoting.ErrNotSent if the
// source has not executed the request.
func (f *forwarder) askSource(ctx context.Context, x *remoting.Exchange) (*remoting.Command, error) {
	remote, addr := f.d.Mirror.Remote(), f.d.Mirror.SourceAddr()
	if remote == nil || addr == "" {
		return nil, remoting.ErrNotSent
	}
	req := &remoting.Command{
		Code:   x.Request.Code,
		Remark: ForwardedMark,
		Fields: x.Request.Fields,
		Body:   x.Request.Body,
	}
	if f.gate.Guard != nil && f.gate.Caller(x).HasKey {
		// Remove the mark of a forwarded request, so that the request is signed with the mirror's own credentials. The
		// source knows only these credentials. The gRPC endpoint has already checked the rights of the original caller.
		req.Remark = ""
	}
	resp, err := callOnce(ctx, remote.Client, addr, req)
	if err == nil && resp.Remark != ErrDeposed.Remark && refusedAsSlave(req.Code, resp) {
		return nil, remoting.ErrNotSent
	}
	return resp, err
}
