// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"log/slog"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// outbox sends raft messages to the other controllers, and chooses the servers to which links stay open. It belongs to
// the goroutine of consensus.
type outbox struct {
	log       *slog.Logger
	view      *view
	storage   *storage
	consensus *consensus
	links     *links

	// senders maps ids to the addresses that raft messages have named. It is used for controllers that the State does
	// not list yet.
	senders map[uint64]string
	// newSenders counts the additions to senders since the map was last emptied.
	newSenders int
}

// send implements sender.
func (o *outbox) send(m *raftpb.Message) {
	addr := o.addrOf(m.GetTo())
	if addr == "" {
		return
	}
	b, err := proto.Marshal(m)
	if err != nil {
		o.log.Error("cannot encode a raft message", "err", err)
		return
	}
	o.links.send(addr, &remoting.Command{
		Code: protocol.ControllerRaftMessage,
		Header: header.Of(&protocol.ControllerRaftHeader{
			ClusterID:    o.storage.cluster,
			Format:       dataformat.Current,
			FromAddr:     o.view.addr,
			ServerReport: o.view.report(),
		}),
		Body: b,
	})
	if m.GetType() == raftpb.MsgSnap {
		o.consensus.node.ReportSnapshot(m.GetTo(), raft.SnapshotFinish) // a lost one is sent again
	}
}

// addrOf returns the address of another controller, or "".
func (o *outbox) addrOf(id uint64) string {
	i := slices.IndexFunc(o.view.state.Nodes, func(n Node) bool { return n.ID == id })
	if i < 0 {
		return o.senders[id]
	}
	return o.view.addrOfNode(o.view.state.Nodes[i])
}

// maxSenders limits the number of addresses of controllers outside the state to which there are connections.
const maxSenders = 100

// noteSender stores the address that a controller has named as its own in a raft message.
func (o *outbox) noteSender(id uint64, addr string) {
	if o.addrOf(id) == addr {
		return
	}
	o.newSenders++
	if o.newSenders >= maxSenders || o.senders == nil {
		o.senders = map[uint64]string{}
		o.newSenders = 0
		o.connect() // This closes the connections to the forgotten senders.
	}
	o.senders[id] = addr
	o.view.mu.Lock()
	o.view.hintLocked(id, addr)
	o.view.mu.Unlock()
}

// connect keeps connections to all controllers and, unless this controller is a bystander, to all brokers.
func (o *outbox) connect() {
	addrs := map[string]bool{}
	for _, n := range o.view.state.Nodes {
		if n.ID != o.view.id {
			addrs[o.view.addrOfNode(n)] = true
		}
	}
	if !o.view.bystander {
		for _, g := range o.view.state.Groups {
			for _, r := range g.Replicas {
				addrs[r.Addr] = true
			}
		}
	}
	o.links.set(addrs)
}
