// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"context"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// This file handles a broker that belongs to a mirror. A mirror is a cluster that copies another cluster, its source.
// Such a broker goes through these steps:
//  1. It copies one broker group of the source. It is not registered with the mirror's controllers yet.
//  2. The mirror is promoted, which means that it takes over from the source. The broker stops copying.
//  3. The broker assigns all copied messages to one epoch (the term of one master), protocol.MirrorEpoch. Every message
//     needs an epoch, because after an election, brokers compare epochs to find the common part of their logs.
//  4. The broker registers with the mirror's controllers, and takes part in elections like any other (failover.go).

// attachMirror prepares this broker for its work in a mirror, a standby cluster that copies another cluster's messages.
// It passes the open store to Deps.Mirror, which later writes the copied messages into that store. It does nothing if
// Deps.Mirror is nil.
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

// runMirror continuously copies messages from another cluster into this broker's store. It does so only if this broker
// belongs to a mirror, which is a standby cluster. It blocks until the mirror takes over from the other cluster, or
// until ctx ends.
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

// mirrorAwaitsFirstMaster reports whether this broker belongs to a mirror that has replaced its source cluster, and its
// broker group has had no master since then. A mirror is a standby cluster that copies another cluster, its source.
func (f *failover) mirrorAwaitsFirstMaster() bool {
	// f.epochs lists the terms of the group's masters: each new master adds an entry. When a mirror stops copying, it
	// starts this list with the placeholder protocol.MirrorEpoch. If that is still the only entry, the group has had no
	// master yet.
	all := f.epochs.All()
	return f.d.Mirror != nil && len(all) == 1 && all[0].Number == protocol.MirrorEpoch
}

// describeMirror sets the broker id that this broker reports to the name servers while it belongs to a mirror.
//
// A mirror is a standby cluster. Its brokers only copy another cluster, so they elect no master. But admin tools send
// their requests only to masters. One broker of each group therefore reports the id of a master.
func (f *failover) describeMirror(b *registration.Broker) {
	b.ID = f.d.Mirror.Standing().BrokerID
	if b.ID == protocol.MasterID {
		b.StateVersion = protocol.MirrorEpoch
	}
}

// mirrorPhase returns the current phase of the mirror to which this broker belongs. A mirror is a cluster that copies
// another cluster, the source, and can replace it. The phases are:
//   - protocol.MirrorFollowing: the mirror only copies the source.
//   - protocol.MirrorForwarding: the mirror also serves clients, and forwards their writes to the source.
//   - protocol.MirrorPromoted: the mirror has taken over, but this broker has not registered with the controllers yet.
//
// After that registration, the broker is an ordinary broker. For an ordinary broker, the result is "".
func (m *member) mirrorPhase() string {
	if !m.mirroring.Load() {
		return ""
	}
	return m.d.Mirror.Phase()
}

// askSource forwards a request from this broker, which belongs to a mirror (a standby cluster), to the broker whose
// data it copies. It does not retry. If the error wraps remoting.ErrNotSent, that broker has not executed the request.
func (f *forwarder) askSource(ctx context.Context, x *remoting.Exchange) (*remoting.Command, error) {
	remote, addr := f.d.Mirror.Remote(), f.d.Mirror.SourceAddr()
	if remote == nil || addr == "" {
		return nil, remoting.ErrNotSent
	}
	req := &remoting.Command{
		Code:   x.Request.Code,
		Remark: router.ForwardedMark,
		Fields: x.Request.Fields,
		Body:   x.Request.Body,
	}
	if f.gate.Guard != nil && f.gate.Caller(x).HasKey {
		// The sender of x has proved that it has this cluster's secret key. Normally it is one of the mirror's own
		// servers, such as the gRPC endpoint, and has already checked the rights of its client. Only for such a trusted
		// sender is it safe to run the request with the rights of the mirror's account in the source cluster.
		//
		// To use that account, clear the remark. A request without ForwardedMark counts as the mirror's own, and is
		// signed with the mirror's account when it is sent (see router.Signer).
		req.Remark = ""
	}
	resp, err := callOnce(ctx, remote.Client, addr, req)
	if err == nil && !protocol.MarkDeposed.Matches(resp.Remark) && refusedAsSlave(req.Code, resp) {
		return nil, remoting.ErrNotSent
	}
	return resp, err
}
