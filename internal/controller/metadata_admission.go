// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// What the leader checks before a change of the metadata enters the raft log.

import (
	"net/netip"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// proposeAdmitted proposes a change unless it needs the room that is reserved for users. It runs on the goroutine of
// consensus.
func (md *sharedMetadata) proposeAdmitted(e *ChangeMetadata, done func(Result)) {
	growth, err := md.view.state.Metadata.Table.Admit(&e.Change, md.growth)
	if err != nil {
		done(Result{Err: err})
		return
	}
	md.growth += growth
	md.proposer.propose(Event{Metadata: e}, func(r Result) {
		md.growth -= growth
		done(r)
	})
}

// protectSecretKeys returns the response to a request that changes secret keys without the right to that, otherwise
// nil. An import only loses these users, so that a server that joins keeps its topics. That server logs the users, and
// keeps them in a file.
func (md *sharedMetadata) protectSecretKeys(x *remoting.Exchange, e *ChangeMetadata) *remoting.Command {
	changesKeys := func(kind metadata.Kind, key string, value []byte) bool {
		return kind == auth.Users && auth.ChangesKeys(md.view.storedUser(key), value)
	}
	importsKeys := func(e metadata.Entry) bool { return changesKeys(e.Kind, e.Key, e.Value) }
	inOps := slices.ContainsFunc(e.Ops, func(op metadata.Op) bool { return changesKeys(op.Kind, op.Key, op.Value) })
	if !inOps && !slices.ContainsFunc(e.Imports, importsKeys) {
		return nil
	}
	gate := md.gate
	err := gate.CheckSecretKeys(gate.Caller(x), x.Conn.IsLocal() || md.view.hasServerAt(x.Conn.RemoteAddrPort().Addr()),
		"change a user with a secret key")
	switch {
	case err == nil:
	case inOps:
		resp := respond(nil, err)
		resp.Fields = header.Collect(header.Of(&protocol.ChangeMetadataResponse{Refusal: resp.Remark}))
		return resp
	default:
		e.Imports = slices.DeleteFunc(e.Imports, importsKeys)
	}
	return nil
}

// storedUser returns the value of a user in the metadata, or nil.
func (v *view) storedUser(name string) []byte {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.state.Metadata == nil {
		return nil
	}
	return v.state.Metadata.Table.Value(auth.Users, name)
}

// hasServerAt reports whether a server of the cluster has an IP address. Host names are not resolved.
func (v *view) hasServerAt(ip netip.Addr) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.ContainsFunc(v.state.Nodes, func(n Node) bool {
		addr, err := netip.ParseAddrPort(v.addrOfNode(n))
		return err == nil && addr.Addr().Unmap() == ip.Unmap()
	})
}

// isDecision reports whether the response to a change of metadata is final. After any other, the request is repeated.
func isDecision(resp *remoting.Command) bool {
	var h protocol.ChangeMetadataResponse
	return resp.Code == protocol.Success || header.Decode(resp.Fields, &h) == nil && h.Refusal != ""
}
