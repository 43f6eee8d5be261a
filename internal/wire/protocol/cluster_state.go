// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "slices"

// ClusterState is the body, in JSON, of the response to CONTROLLER_GET_CLUSTER_STATE (900200, Goddard only). Each controller answers with what
// it knows itself, so that tools can explain why there is no leader.
type ClusterState struct {
	Cluster string        `json:"cluster"`
	Leader  string        `json:"leader"`  // ServerState.Addr; "": this controller has no contact with one
	Servers []ServerState `json:"servers"` // sorted by address
	Groups  []GroupState  `json:"groups"`  // sorted by name

	Impaired []Impairment `json:"impaired,omitempty"` // sorted by server
	// BrokenLinks lists the pairs of running servers that cannot talk to each other, sorted by From and To.
	BrokenLinks []BrokenLink `json:"brokenLinks,omitempty"`

	// Stop is what has been announced about the responding server: "" or one of the stages below.
	Stop string `json:"stop,omitempty"`
}

// BrokenLink says that one running server has got no answer from another one for several seconds. A cut usually appears
// twice, once for each direction. A server that no other server reaches counts as down, and appears in no BrokenLink.
type BrokenLink struct {
	From string `json:"from"` // ServerState.Addr of the server that asks
	To   string `json:"to"`   // ServerState.Addr of the server that does not answer it
}

// These are the stages of a planned stop of a server.
const (
	StopWaiting  = "waiting"  // The server is to stop as soon as the cluster can do without it.
	StopReleased = "released" // An operator has asked to end the wait, although the cluster needs the server.
	StopReserved = "reserved" // The server is about to stop, so no other server may count on it.
)

// AnnounceStopRequest is the header of CONTROLLER_ANNOUNCE_STOP (900201, Goddard only). The request is about the server
// that receives it.
type AnnounceStopRequest struct {
	Stage string `header:"stage"` // a stage such as StopWaiting, or "" to withdraw the announcement
}

// ServerState is a server in a ClusterState.
type ServerState struct {
	ID    string `json:"id"`
	Addr  string `json:"addr"`  // of its controller
	Votes bool   `json:"votes"` // it counts for the majority
	Rack  string `json:"rack"`  // "": it has none, or the cluster has no placement
	// OtherKey is set if the responding controller cannot connect to the server, because they have no cluster key in common.
	OtherKey bool `json:"otherKey,omitempty"`
}

// GroupState is a broker group in a ClusterState.
type GroupState struct {
	Name    string        `json:"name"`
	Cluster string        `json:"cluster"`
	Epoch   int32         `json:"epoch"`   // 0: it has had no master yet
	Brokers []BrokerState `json:"brokers"` // without those that a broker of the same server has replaced after the loss of a disk

	// Unstarted lists the ServerState.Addr of each server that should run a broker of the group, but has never registered one.
	Unstarted []string `json:"unstarted,omitempty"`
	// Quorum is the number of in-sync replicas that a send waits for. It is 0 unless the master acknowledges by majority.
	Quorum int `json:"quorum,omitempty"`
	// Succession is set if no in-sync follower could replace the master without a loss.
	Succession *Succession `json:"succession,omitempty"`
}

// BrokerState is a broker in a GroupState.
type BrokerState struct {
	ID     int64  `json:"id"`
	Addr   string `json:"addr"`
	Server string `json:"server"` // ServerState.Addr; "": its process has no controller
	Master bool   `json:"master"` // it was elected last
	InSync bool   `json:"inSync"` // it has all acknowledged messages; with GroupState.Quorum, it may lack the newest
	Runs   bool   `json:"runs"`   // this controller receives its heartbeats
	Move   string `json:"move"`   // "", MoveCopying or MoveLeaving
}

// HasMaster reports whether the master of the group runs.
func (g *GroupState) HasMaster() bool {
	return slices.ContainsFunc(g.Brokers, func(b BrokerState) bool { return b.Master && b.Runs })
}
