// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// WithoutMaster returns the first slave of each group of which nodes has only slaves. nodes is sorted like the result of Nodes.
func WithoutMaster(nodes []admin.Node) (slaves []admin.Node) {
	for i, n := range nodes {
		if n.ID != protocol.MasterID && (i == 0 || nodes[i-1].Name != n.Name) {
			slaves = append(slaves, n)
		}
	}
	return slaves
}

// NodeInfo is the state of a node. Table has the names and texts of GET_BROKER_RUNTIME_INFO; it is nil if the node did not respond,
// or refused.
type NodeInfo struct {
	admin.Node
	Table   map[string]string
	Faults  []protocol.Fault `json:"-"` // are those that the node has found by itself
	Refused bool             // the caller has no right to read the state
	// Untrusted is set if the node runs, but the caller does not accept its certificate.
	Untrusted *tls.CertificateVerificationError `json:"-"`
}

// untrustedIn returns the reason for which a request has failed if that is the server's certificate, and otherwise nil.
func untrustedIn(err error) *tls.CertificateVerificationError {
	fault, _ := errors.AsType[*tls.CertificateVerificationError](err)
	return fault
}

// Number returns a number from the table, 0 if there is none.
func (n *NodeInfo) Number(key string) float64 {
	f, _ := strconv.ParseFloat(strings.TrimSpace(n.Table[key]), 64)
	return f
}

// Rate returns the first of the averages in the table, that of the last 10 seconds.
func (n *NodeInfo) Rate(key string) float64 {
	first, _, _ := strings.Cut(strings.TrimSpace(n.Table[key]), " ")
	f, _ := strconv.ParseFloat(first, 64)
	return f
}

// TopicRates returns the topics with new messages in the last minute, and how many there were per second. known is false if the broker does not
// report it.
func (n *NodeInfo) TopicRates() (rates map[string]float64, known bool) {
	text, known := n.Table[protocol.TopicRatesKey]
	rates = map[string]float64{}
	for part := range strings.FieldsSeq(text) {
		topic, number, _ := strings.Cut(part, ":")
		rates[topic], _ = strconv.ParseFloat(number, 64)
	}
	return rates, known
}

// NodeInfos returns the state of all nodes of a target. If some did not respond, their tables are nil and the error names them.
func NodeInfos(ctx context.Context, a *admin.Conn, t admin.Target) ([]NodeInfo, error) {
	return nodeInfos(ctx, a, t, &protocol.RuntimeInfoHeader{})
}

// ExtendedNodeInfos is NodeInfos with the values that only Goddard has, see protocol.RuntimeInfoHeader.
func ExtendedNodeInfos(ctx context.Context, a *admin.Conn, t admin.Target) ([]NodeInfo, error) {
	return nodeInfos(ctx, a, t, &protocol.RuntimeInfoHeader{Extended: true})
}

// Ping returns an error if the broker at addr does not respond. A refusal is a response.
func Ping(ctx context.Context, a *admin.Conn, addr string) error {
	_, err := a.Call(ctx, addr, &remoting.Command{Code: protocol.GetBrokerRuntimeInfo})
	return err
}

func nodeInfos(ctx context.Context, a *admin.Conn, t admin.Target, h *protocol.RuntimeInfoHeader) ([]NodeInfo, error) {
	nodes, err := a.Nodes(ctx, t)
	if err != nil {
		return nil, err
	}
	return admin.Each("ask for the state of the brokers", nodes, func(n admin.Node) (NodeInfo, error) {
		resp, err := a.Ask(ctx, n.Addr, &remoting.Command{Code: protocol.GetBrokerRuntimeInfo, Header: header.Of(h)})
		if err != nil {
			return NodeInfo{Node: n, Refused: protocol.HasCode(err, protocol.NoPermission), Untrusted: untrustedIn(err)}, err
		}
		info, err := admin.Read[protocol.RuntimeInfo](resp, "the state of "+n.String())
		if err != nil {
			return NodeInfo{Node: n}, err
		}
		return NodeInfo{Node: n, Table: info.Table, Faults: info.Faults}, nil
	})
}

// Replication is the replication state of a node.
type Replication struct {
	admin.Node
	protocol.HAStatus
}

// Replications returns the replication state of all nodes of a target. If some did not respond, the result contains the others.
func Replications(ctx context.Context, a *admin.Conn, t admin.Target) ([]Replication, error) {
	nodes, err := a.Nodes(ctx, t)
	if err != nil {
		return nil, err
	}
	states, err := admin.Each("ask for the replication state", nodes, func(n admin.Node) (*protocol.HAStatus, error) {
		req := &remoting.Command{Code: protocol.GetBrokerHAStatus}
		return admin.Fetch[protocol.HAStatus](ctx, a, n.Addr, req, "the replication state of "+n.String())
	})
	var all []Replication
	for i, s := range states {
		if s != nil {
			all = append(all, Replication{nodes[i], *s})
		}
	}
	return all, err
}

// Cleaning is a task of brokers that removes files.
type Cleaning int32

// The cleaning tasks.
const (
	CleanExpiredQueues = Cleaning(protocol.CleanExpiredConsumeQueue) // queue files without messages in the log
	CleanUnusedTopics  = Cleaning(protocol.CleanUnusedTopic)         // queues of topics that do not exist
	CleanExpiredLog    = Cleaning(protocol.DeleteExpiredCommitLog)   // log files older than fileReservedTime, at any hour
)

// Clean runs a cleaning task at all masters of a target. CleanExpiredLog returns before the files are removed.
func Clean(ctx context.Context, a *admin.Conn, t admin.Target, task Cleaning) ([]admin.Broker, error) {
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	return admin.Change("remove files", masters, func(b admin.Broker) error {
		_, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: int32(task)})
		return err
	})
}

// ClusterNames returns the names of all clusters, sorted.
func ClusterNames(ctx context.Context, a *admin.Conn) ([]string, error) {
	info, err := a.Clusters(ctx)
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(info.ClusterAddrTable)), nil
}

// NameServerState is the result of a query to one name server.
type NameServerState struct {
	Addr     string
	Responds bool
	Outdated bool // it lacks a master, or has no contact with the leader of the controllers
	// Open is the value of protocol.OpenField.
	Open string `json:"-"`
	// Untrusted is as in NodeInfo.
	Untrusted *tls.CertificateVerificationError `json:"-"`
	// Clashes maps broker names to the addresses of brokers that are refused, because another cluster has the name.
	Clashes url.Values
	// Groups has the names of the registered broker groups by cluster. It is nil if the name server has not responded, or if
	// it belongs to a cluster with controllers, whose brokers find it by themselves.
	Groups map[string][]string
	// Closed has what is closed for sends, by cluster.
	Closed map[string]protocol.ClosedRoutes `json:"-"`
}

// NameServerStates returns the state of each name server. It queries them concurrently.
func NameServerStates(ctx context.Context, a *admin.Conn) ([]NameServerState, error) {
	addrs, err := a.NameServers(ctx)
	if err != nil {
		return nil, err
	}
	states := make([]NameServerState, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() {
			resp, err := a.Ask(ctx, addr, &remoting.Command{Code: protocol.GetBrokerClusterInfo})
			states[i] = NameServerState{Addr: addr, Responds: err == nil, Outdated: err == nil && route.IsOutdated(resp)}
			states[i].Untrusted = untrustedIn(err)
			if err == nil {
				states[i].Clashes, _ = url.ParseQuery(resp.Fields.Text(protocol.ClashField)) // It returns the valid pairs.
				states[i].Groups = registeredGroups(resp)
				states[i].Open = resp.Fields.Text(protocol.OpenField)
			}
			if err == nil && !states[i].Outdated {
				states[i].Closed = closedRoutesAt(ctx, a, addr)
			}
		})
	}
	asking.Wait()
	return states, nil
}

// closedRoutesAt returns nil if the name server cannot tell.
func closedRoutesAt(ctx context.Context, a *admin.Conn, addr string) map[string]protocol.ClosedRoutes {
	req := &remoting.Command{Code: protocol.GetClosedRoutes}
	closed, err := admin.Fetch[map[string]protocol.ClosedRoutes](ctx, a, addr, req, "the closed routes")
	if err != nil {
		return nil
	}
	return *closed
}

// registeredGroups returns NameServerState.Groups from a response to GET_BROKER_CLUSTER_INFO.
func registeredGroups(resp *remoting.Command) map[string][]string {
	info, err := admin.Read[protocol.ClusterInfo](resp, "the clusters")
	if err != nil || resp.Fields.Text(protocol.SharedField) != "" {
		return nil
	}
	groups := map[string][]string{}
	maps.Copy(groups, info.ClusterAddrTable)
	return groups
}
