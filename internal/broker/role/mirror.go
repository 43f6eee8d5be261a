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

// A mirror is a cluster that copies another cluster, the source cluster. Each broker of the mirror copies one broker
// group of the source cluster. The copying ends when the mirror is promoted, which means that it takes over from the
// source cluster. Only then does the broker register with the mirror's own controllers. From then on, the broker takes
// part in elections like any other broker. The file failover.go describes these elections.
//
// Every message in a log must belong to an epoch, the term of one master. After an election, brokers compare their
// epochs to find the part that their logs have in common. So the promotion puts all messages that the mirror has copied
// into a single epoch, with the number protocol.MirrorEpoch.

// attachMirror prepares a broker of a mirror cluster to copy messages from the source cluster. It gives the broker's
// store, which must be open, to the component that does the copying. On other brokers, attachMirror does nothing.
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

// runMirror copies a broker group of another cluster, if this broker belongs to a mirror of that cluster. It blocks
// until the mirror is promoted (takes over from that cluster), or until ctx ends.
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

// endsInMirror reports whether the log comes from a promoted mirror, and no elected master has continued it yet. All
// messages in such a log were copied from another cluster, and protocol.MirrorEpoch is its only epoch. The result
// changes over time:
//  1. It is false while the mirror copies, because the copied messages have no epoch yet.
//  2. It becomes true at the promotion, which puts these messages into protocol.MirrorEpoch.
//  3. It becomes false again when the log gets the epoch of an elected master.
func (f *failover) endsInMirror() bool {
	all := f.epochs.All()
	return f.d.Mirror != nil && len(all) == 1 && all[0].Number == protocol.MirrorEpoch
}

// describeMirror sets the broker id that a broker of a mirror cluster reports to the name servers. A mirror has no
// master, because all its brokers only copy another cluster. But admin tools send their requests only to masters, so
// one broker in each group reports the id of a master.
func (f *failover) describeMirror(b *registration.Broker) {
	b.ID = f.d.Mirror.Standing().BrokerID
	if b.ID == protocol.MasterID {
		b.StateVersion = protocol.MirrorEpoch
	}
}

// mirrorPhase returns the phase of a broker that mirrors (copies) another cluster:
//   - protocol.MirrorFollowing: it copies that cluster.
//   - protocol.MirrorForwarding: it also serves clients, and forwards their writes to that cluster.
//   - protocol.MirrorPromoted: it has taken over from that cluster.
//
// It returns "" if the broker is not part of a mirror. It also returns "" once the broker has taken over and has
// registered with the controllers.
func (m *member) mirrorPhase() string {
	if !m.mirroring.Load() {
		return ""
	}
	return m.d.Mirror.Phase()
}

// askSource forwards a request from this mirror to its source, the broker whose data it copies. It does not retry. If
// the error wraps remoting.ErrNotSent, the source has not executed the request.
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
		// The caller has the cluster key, so it is one of the mirror's own servers, such as the gRPC endpoint. It has
		// already checked its client's rights. Only for such a caller may the request be signed with the mirror's
		// credentials for the source cluster.
		//
		// router.Signer does not sign a request whose remark is ForwardedMark, so clear the remark.
		req.Remark = ""
	}
	resp, err := callOnce(ctx, remote.Client, addr, req)
	if err == nil && resp.Remark != ErrDeposed.Remark && refusedAsSlave(req.Code, resp) {
		return nil, remoting.ErrNotSent
	}
	return resp, err
}
