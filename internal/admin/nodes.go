// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// Node is one broker process, a master or a slave.
type Node struct {
	Broker
	ID int64 // 0: master
}

// Nodes returns the masters and slaves of a target, sorted by cluster, name and id. A target with the address of a node has only
// this node. It is an error if there is none.
func (a *Conn) Nodes(ctx context.Context, t Target) ([]Node, error) {
	if n, ok := a.detours.unlisted.Load(t.Broker); ok {
		return []Node{n.(Node)}, nil
	}
	info, _, noLeader, err := a.clusters(ctx)
	if err != nil {
		return nil, err
	}
	var nodes []Node
	for _, b := range info.BrokerAddrTable {
		for id, addr := range b.BrokerAddrs {
			n := Node{Cluster: b.Cluster, Name: b.BrokerName, Addr: addr, ID: id}
			if t.Has(n.Broker) {
				nodes = append(nodes, n)
			}
		}
	}
	if len(nodes) == 0 {
		if a.IsListener(t.Broker) {
			return nil, listenerAsBroker(info, t)
		}
		if _, err := MastersOf(info, t); err != nil { // names what exists
			return nil, err
		}
		return nil, noBroker(t.Cluster, noLeader)
	}
	slices.SortFunc(nodes, func(a, b Node) int {
		return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return nodes, nil
}

// Title returns the name of a broker process: broker-a, or broker-a slave 1.
func (n *Node) Title() string {
	if n.ID == 0 {
		return n.Name
	}
	return fmt.Sprintf("%s slave %d", n.Name, n.ID)
}
