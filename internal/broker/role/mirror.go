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

// This file handles a broker that belongs to a mirror. A mirror is a cluster that copies another cluster, its source.
// Such a broker goes through these steps:
//  1. It copies one broker group of the source. It is not registered with the mirror's controllers yet.
//  2. The mirror is promoted, which means that it takes over from the source. The broker stops copying.
//  3. The broker assigns all copied messages to one epoch (the term of one master), protocol.MirrorEpoch. Every message
//     needs an epoch, because after an election, brokers compare epochs to find the common part of their logs.
//  4. The broker registers with the mirror's controllers, and takes part in elections like any other (failover.go).

// attachMirror passes the broker's open store to Deps.Mirror, which later copies the source cluster's messages into
// that store. It does nothing if the broker has never been part of a mirror.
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

// endsInMirror reports whether this broker's log holds only what it has copied from another cluster as a mirror, and
// that copying has ended. A newly elected master calls it to learn whether it is the first master after the mirror's
// promotion. The first master has extra work to do (mirror.Follower.Lead).
//
// The result comes from the log's list of epochs, in which each epoch is the term of one master:
//  1. While the mirror copies, the list is empty. The result is false.
//  2. The promotion adds protocol.MirrorEpoch, an epoch that covers all copied messages. The result is true.
//  3. The first elected master adds its own epoch. From then on, the result is false.
func (f *failover) endsInMirror() bool {
	all := f.epochs.All()
	return f.d.Mirror != nil && len(all) == 1 && all[0].Number == protocol.MirrorEpoch
}

// describeMirror sets the broker id with which a broker of a mirror registers at the name servers. One broker of each
// group uses the master's id, although a mirror has no real master. Otherwise admin tools could not work with the
// mirror, because they send their requests only to masters.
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
		// The incoming request comes from one of the mirror's own servers, because its caller has presented the cluster
		// key (HasKey in the condition above). That server, for example the gRPC endpoint, has already checked the
		// rights of its client. Only for such a caller is it safe to sign req with the mirror's credentials for the
		// source cluster.
		//
		// remote.Client does not sign a request whose remark is ForwardedMark (see router.Signer), so clear the remark.
		req.Remark = ""
	}
	resp, err := callOnce(ctx, remote.Client, addr, req)
	if err == nil && resp.Remark != ErrDeposed.Remark && refusedAsSlave(req.Code, resp) {
		return nil, remoting.ErrNotSent
	}
	return resp, err
}
