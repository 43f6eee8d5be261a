// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// State is the data that raft replicates. All controllers of a cluster apply the same events to it in the same order.
type State struct {
	// ID is the random id of the cluster. A controller uses it to detect messages that come from another cluster.
	ID string `json:"id"`
	// Cluster is the name of the broker cluster.
	Cluster string `json:"cluster"`
	// DefaultGroup is the name of the broker group with which the cluster begins, usually "broker-a". All servers use
	// this name as the default of the setting brokerName.
	DefaultGroup string `json:"defaultGroup"`
	// GroupCount is the number of broker groups that each server runs. For example, with the value 2, each server runs
	// one broker of broker-a and one of broker-b (see ServerGroups). The value 0 means that the number is not known
	// yet. Brokers report it when they register.
	//
	// GroupCount does not apply to a cluster that assigns each group to only some of its servers (see Placement).
	GroupCount int `json:"groupCount"`
	// Groups lists the broker groups, sorted by name.
	Groups []*Group `json:"groups"`
	// Nodes lists the servers of the cluster, sorted by id.
	Nodes []Node `json:"nodes"`
	// Removed lists the ids of the servers that were removed from the cluster, the newest last. Only the newest
	// maxRemoved ids are kept.
	Removed []uint64 `json:"removed"`
	// Former lists the earlier identities of this cluster, the newest last. When a cluster has lost the majority of its
	// controllers, Recover lets one controller continue under a new cluster id, and adds the old id here.
	Former []Former `json:"former"`

	// Placement lists, for each broker group, the servers that run its brokers. A server is one Goddard process, and
	// can run several brokers, for example one of broker-a and one of broker-b. If Placement is nil, all servers run
	// brokers of the same groups (see ServerGroups).
	Placement *Placement `json:"placement,omitempty"`
	// Released lists the broker stores that servers may delete, because their replicas have moved to other servers.
	// A broker generates a random id at each start (Replica.Instance), and saves that id in its store. Each entry is
	// such an id, so a server finds the store by looking for the id.
	Released []string `json:"released,omitempty"`

	// Mirror is set if this cluster was created as a mirror, a cluster that copies another one. It holds the state of
	// that mirror.
	Mirror *Mirror `json:"mirror,omitempty"`

	// Metadata holds topics, consumer groups, settings and users. It is nil until the first servers have joined.
	Metadata *Metadata `json:"metadata,omitempty"`
	// RefuseOlder keeps versions of Goddard that lack the field Metadata from loading this state. They would silently
	// drop Metadata, and their state would differ from that of the other controllers. The field is set whenever
	// Metadata is set.
	//
	// It works through its JSON key. Go's JSON decoder ignores case, so an old version takes "GroupCount" for its own
	// key "groupCount". It expects an int, finds a string, and fails.
	RefuseOlder string `json:"GroupCount,omitempty"`

	// Format is the number of the highest data format that the servers may write. Installing a new version of Goddard
	// does not raise it at once, so the operator can still return to the previous version. Format rises to the newest
	// format when the operator declares the upgrade finished, or automatically after a delay.
	//
	// The value 0 allows the formats up to dataformat.Reversible, which is 4. Up to that limit, a server moves to a
	// newer format as soon as a feature needs it.
	Format int `json:"dataFormat,omitempty"`
	// RefuseFormat4 keeps old releases of Goddard, which know only the data formats up to 4, from loading this state.
	// These releases do not have the field Format. Whenever Format is set, RefuseFormat4 is set too.
	//
	// The JSON key makes the loading fail. Go's JSON decoder ignores case, so an old release mistakes "DefaultGroup"
	// for its own key "defaultGroup". It expects a string, finds a number, and fails.
	RefuseFormat4 int `json:"DefaultGroup,omitempty"`
}

// Group is a broker group: all brokers with the same broker name.
type Group struct {
	Name    string `json:"name"`
	Cluster string `json:"cluster"`
	// Epoch is the number of the newest election. It is 0 until the first master is elected.
	Epoch int32 `json:"epoch"`
	// Master is the id of the group's master, or 0 if there is none. It is 0 before the first election. It also becomes
	// 0 when the master restarts, because a restarted broker must be elected again.
	Master int64 `json:"master"`
	// InSync lists the ids of the brokers in the in-sync set, sorted.
	InSync []int64 `json:"inSync"`
	// SetEpoch is the version of the in-sync set. It increases with each change of InSync.
	SetEpoch int32 `json:"setEpoch"`
	// MaxEpoch is the highest epoch that a broker has reported in its registration. The next election uses a higher
	// epoch, so that no epoch on a broker's disk is used a second time.
	MaxEpoch int32 `json:"maxEpoch"`
	// NextID is the id that the next new broker gets.
	NextID int64 `json:"nextId"`
	// Replicas lists the brokers of the group, sorted by id.
	Replicas []*Replica `json:"replicas"`
	// Origin is the id of the server that created the cluster, if that server already had messages of this broker
	// group. Otherwise it is "". It also becomes "" when the server is removed. The id has the same format as
	// Replica.Server.
	//
	// The group's first election waits for this server, just as for the servers in Holders. Old snapshots and
	// events have only Origin.
	Origin string `json:"origin,omitempty"`
	// Holders lists the ids of the servers that already had messages of this broker group before the cluster was
	// created. For example, a server ran broker-a alone, and then formed a cluster with two empty servers. Only the
	// first server is listed.
	//
	// The group's first election waits until a broker has registered from each listed server. Otherwise an empty broker
	// could register first and become the master, and these messages could be lost.
	Holders []string `json:"holders,omitempty"`
	// TwoCopies is true if a master with minInSyncReplicas=0 needs a second in-sync replica to accept messages. See
	// Liveness.affordsTwoCopies.
	TwoCopies bool `json:"twoCopies,omitempty"`

	// The next four fields are set only in groups that acknowledge by majority, and need data format 11. See
	// majority.go.

	// Quorum is the number of members of the in-sync set that have each acknowledged message, at least. If the set is
	// not larger, all members have it. The master sets the value, and an election keeps it.
	Quorum int `json:"quorum,omitempty"`
	// Size is the number of replicas of which a quorum must be a majority.
	Size int `json:"size,omitempty"`
	// Shrinks is true while a move waits until it can release a member of the in-sync set.
	Shrinks bool `json:"shrinks,omitempty"`
	// Fence is set between the two steps of an election. The value is replaced, and never modified.
	Fence *Fence `json:"fence,omitempty"`
}

// Replica is one broker of a group.
type Replica struct {
	ID   int64  `json:"id"`
	Addr string `json:"addr"`
	// Registration counts the starts of the broker's process. It is 0 if the replica is one of RocketMQ's Java brokers.
	// A Java broker can copy the master's messages, but is never elected master.
	Registration int64 `json:"registration"`
	// Instance identifies the registered process of the broker. It is a random string that the process generated at its
	// start. For a Java broker, it is the registerCheckCode from the broker's request for an id.
	Instance string `json:"instance"`
	// Server is the id of the server on which the broker runs, written in base 36, or "" if that is unknown. A server
	// with a controller uses the controller's id (Node.ID). A server without a controller uses a random number.
	Server string `json:"server"`
	// Suspect is the reason why the broker may have lost messages, or "" if there is none. It normally prevents the
	// broker's election as master. Only members of the in-sync set keep this mark (see Group.clearSuspects).
	Suspect protocol.Suspicion `json:"suspect"`
	// Epoch is the newest epoch that the broker had on its disk when it registered.
	Epoch int32 `json:"epoch"`
	// LogEnd is the offset at which the broker's log ended when it registered.
	LogEnd int64 `json:"logEnd"`
	// Lease is true if the broker, as master, needs a lease: a permission from the controllers to acknowledge messages
	// for a limited time. Brokers that run with allAckInSyncStateSet=false need a lease, unless Group.Quorum is set.
	Lease bool `json:"lease"`
	// Since (an epoch number) limits when the broker may be the master: only in epochs higher than this value. It is
	// set to the group's present epoch when the broker is new, or is outside the in-sync set and may have lost
	// messages.
	//
	// For example, the value 5 prevents step 2 of this sequence:
	//  1. The broker is the master of epoch 5, and writes a message at offset 100. A follower copies it.
	//  2. The broker loses that message, but continues as the master of epoch 5.
	//  3. It writes another message at offset 100. The two logs now differ, although epoch and offset are the same.
	Since int32 `json:"since"`
	// Keeps is set if an in-sync replica lacked old messages of this broker when the broker last ran. It is the offset
	// in the log at which the broker's unexpired messages begin. The value is replaced, and never modified.
	Keeps *int64 `json:"keeps,omitempty"`
}

// Node is a server of the cluster.
type Node struct {
	ID uint64 `json:"id"`
	// Addr is the HOST:PORT at which the server accepts controller requests.
	Addr string `json:"addr"`
	// NameServer is true if a name server answers at Addr, too.
	NameServer bool `json:"nameServer"`
}

// MaxGroups is the highest number of broker groups that each server can run (State.GroupCount). The limit does not
// apply to a cluster that assigns each group to only some of its servers (State.Placement).
const MaxGroups = 16

// ServerGroups returns the names of the broker groups that a server runs, usually broker-a, broker-b and so on. The
// first is State.DefaultGroup. Every server of the cluster runs one broker of each of these groups.
//
// A cluster can instead assign each group to only some of its servers. In that case, use State.Placement to find out
// which groups a server runs.
func (s *State) ServerGroups() []string {
	return s.groupNames(max(s.GroupCount, s.Mirror.count(), 1))
}

// setNode adds a server or replaces its entry.
func (s *State) setNode(n Node) {
	s.Removed = slices.DeleteFunc(s.Removed, func(id uint64) bool { return id == n.ID })
	i, ok := slices.BinarySearchFunc(s.Nodes, n.ID, func(n Node, id uint64) int { return cmp.Compare(n.ID, id) })
	if ok {
		s.Nodes[i] = n
		return
	}
	s.Nodes = slices.Insert(s.Nodes, i, n)
}

// removeNode removes a server from the cluster, and adds its id to State.Removed.
func (s *State) removeNode(id uint64) {
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n Node) bool { return n.ID == id })
	for _, g := range s.Groups {
		// A group's first election waits for the servers in Origin and Holders, which already had messages when the
		// cluster was created. It must not wait forever for a removed server.
		if g.Origin == nodeName(id) {
			g.Origin = ""
		}
		g.Holders = slices.DeleteFunc(g.Holders, func(server string) bool { return server == nodeName(id) })
	}
	s.Removed = append(s.Removed, id)
	s.Removed = s.Removed[max(len(s.Removed)-maxRemoved, 0):]
}

// ServerOf returns the entry of s.Nodes for the server on which the broker r runs, or nil if that is unclear.
func (s *State) ServerOf(r *Replica) *Node {
	var onHost []*Node
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if nodeName(n.ID) == r.Server {
			return n
		}
		if hostOf(n.Addr) == hostOf(r.Addr) {
			onHost = append(onHost, n)
		}
	}
	// No entry has the server id that the broker has reported. That happens if the broker runs in a separate process,
	// because s.Nodes lists only processes with a controller. Use the entry on the broker's host, if there is exactly
	// one.
	if len(onHost) != 1 {
		return nil
	}
	return onHost[0]
}

// Group returns the group with the given name, or nil.
func (s *State) Group(name string) *Group {
	i, ok := s.searchGroup(name)
	if !ok {
		return nil
	}
	return s.Groups[i]
}

// searchGroup returns the index of the named broker group in Groups, and whether the group exists. For a missing group,
// the index is the position at which to insert it.
func (s *State) searchGroup(name string) (int, bool) {
	return slices.BinarySearchFunc(s.Groups, name, func(g *Group, name string) int {
		return strings.Compare(g.Name, name)
	})
}

// addGroup returns the group with the given name. It creates the group if necessary.
func (s *State) addGroup(cluster, name string) *Group {
	i, ok := s.searchGroup(name)
	if !ok {
		s.Groups = slices.Insert(s.Groups, i, &Group{Name: name, Cluster: cluster, NextID: 1})
	}
	return s.Groups[i]
}

// Replica returns the broker with the given id, or nil.
func (g *Group) Replica(id int64) *Replica {
	for _, r := range g.Replicas {
		if r.ID == id {
			return r
		}
	}
	return nil
}

// IsInSync reports whether a broker is in the in-sync set.
func (g *Group) IsInSync(id int64) bool { return slices.Contains(g.InSync, id) }

// addReplica adds a broker with the next free id.
func (g *Group) addReplica() *Replica {
	// A broker that seems new may really be the group's master, restarted with an empty disk. If it acted as master in
	// the same epoch again, it would write new messages at offsets that it has already used. So set Replica.Since to
	// the present epoch, which lets the broker be the master only after another election.
	r := &Replica{ID: g.NextID, Since: g.Epoch}
	g.NextID++
	g.Replicas = append(g.Replicas, r)
	return r
}

// setInSync replaces the in-sync set, and increases its version.
func (g *Group) setInSync(ids []int64) {
	g.InSync = slices.Clone(ids)
	slices.Sort(g.InSync)
	g.InSync = slices.Compact(g.InSync)
	g.SetEpoch++
}

// These constants limit what brokers can register. Limits are needed because each controller connects to each broker,
// and because the whole state must fit into one raft message.
const (
	// maxReplicas is the highest number of brokers in all groups together.
	maxReplicas = 1000
	// maxText is the greatest length of a name, an address or another text, in bytes.
	maxText = 400
	// maxPrevious is the highest number of entries in Register.Previous, the ids of a broker's earlier processes.
	maxPrevious = 1000
)

// check returns an error if a broker cannot register with the values in e.
//
// The epoch that the broker reports must normally not exceed maxEpoch. But elections ignore that limit: after a broker
// has reported maxEpoch, the next election uses maxEpoch+1. The brokers of that group must still be able to register.
// So check also accepts any epoch up to newest, which is the epoch of the group's latest election.
func (e *Register) check(newest int32) error {
	host, port, err := net.SplitHostPort(e.Addr)
	switch {
	case e.Group == "" || len(e.Group) > maxText || len(e.Cluster) > maxText:
		return protocol.Errorf(protocol.ControllerInvalidRequest,
			"the name of the broker or of its cluster is empty or too long")
	case err != nil || host == "" || port == "" || len(e.Addr) > maxText:
		return protocol.Errorf(protocol.ControllerInvalidRequest, "brokerAddress %.100q is not HOST:PORT", e.Addr)
	case len(e.Instance) > maxText || len(e.Server) > maxText || len(e.Suspect) > maxText ||
		len(e.Previous) > maxPrevious:
		return protocol.Errorf(protocol.ControllerInvalidRequest, "the registration is too long")
	case e.Epoch < 0 || e.Epoch > max(maxEpoch, newest) || e.LogEnd < 0:
		return protocol.Errorf(protocol.ControllerInvalidRequest, "epoch %d or log end %d is invalid", e.Epoch,
			e.LogEnd)
	}
	return nil
}

// check returns an error if the state is invalid, which means that no sequence of events can lead to it.
//
// A controller checks each state that it receives from another controller before it stores that state. An invalid state
// would stop the controller, and a restart would only load the same state again.
func (s *State) check() error {
	replicas := 0
	for i, g := range s.Groups {
		switch {
		case g == nil || g.Name == "" || (i > 0 && g.Name <= s.Groups[i-1].Name):
			return errors.New("the broker groups are not sorted, or a name is missing")
		case min(g.Epoch, g.SetEpoch, g.MaxEpoch) < 0 || max(g.Epoch, g.SetEpoch, g.MaxEpoch) > math.MaxInt32/4*3 ||
			g.NextID <= 0 || g.NextID > math.MaxInt64/2 || min(g.Quorum, g.Size) < 0:
			return fmt.Errorf("the numbers of group %.100q are invalid", g.Name)
		}
		for _, r := range g.Replicas {
			if r == nil || r.ID <= 0 || r.ID >= g.NextID || r.Registration < 0 || r.Registration > math.MaxInt64/2 {
				return fmt.Errorf("a broker of group %.100q is invalid", g.Name)
			}
		}
		if g.Master != 0 && g.Replica(g.Master) == nil {
			return fmt.Errorf("the master %d of group %.100q does not exist", g.Master, g.Name)
		}
		for _, id := range g.InSync {
			if g.Replica(id) == nil {
				return fmt.Errorf("broker %d of group %.100q does not exist", id, g.Name)
			}
		}
		replicas += max(len(g.Replicas), 1)
	}
	if replicas > maxReplicas || s.GroupCount < 0 || s.GroupCount > MaxGroups || len(s.Nodes) > 2*maxNodes ||
		len(s.Removed) > maxRemoved || len(s.Released) > maxReleased {
		return errors.New("it has too many brokers, groups or servers")
	}
	return s.Placement.check()
}

// hasRoom returns an error if one more broker would exceed maxReplicas.
func (s *State) hasRoom() error {
	n := 0
	for _, g := range s.Groups {
		n += max(len(g.Replicas), 1)
	}
	if n >= maxReplicas {
		return protocol.Errorf(protocol.ControllerInvalidRequest,
			"%d brokers are registered, which is the limit: remove those that do not exist any more with mqadmin "+
				"cleanBrokerMetadata", n)
	}
	return nil
}

// maxEpoch limits the epoch that a broker may report in its registration. The next election must use a higher epoch, so
// a reported epoch near the maximum of int32 would leave no room for further elections.
const maxEpoch = 1 << 30

// Register is the event that records the start of a broker process (request CONTROLLER_REGISTER_BROKER, 1003). For
// Addr, Suspect, Epoch, LogEnd and Lease, see the fields with the same names in the type Replica.
type Register struct {
	Cluster, Group string
	// ID is the id of the broker. It is 0 for a new broker, to which the controller assigns an id.
	ID   int64
	Addr string
	// Instance is a random string that the broker's process generated at its start. The controllers save it in
	// Replica.Instance.
	//
	// For a Java broker, the field is "". Before a Java broker registers, it asks for a broker id with the request
	// CONTROLLER_APPLY_BROKER_ID. The controllers take its Replica.Instance from that request.
	Instance string
	// Previous lists the Instance strings of the broker's earlier starts, which the broker keeps in its store. The
	// first is from the last start that completed its registration. The others are from later starts that did not.
	//
	// The controllers use the list to detect a broker that was restored from an old backup:
	//  1. A broker registers with the Instance "A". An operator makes a backup of its store.
	//  2. The broker restarts, and registers with "B". The controllers save "B" in Replica.Instance.
	//  3. The operator restores the backup. At its next start, the broker sends only "A" in Previous.
	//  4. The controllers see that "B" is missing, so they know that the broker's data is old.
	//
	// Counting the starts would not be enough: a restored broker could reach the expected count just by starting again.
	Previous []string
	Suspect  protocol.Suspicion
	Epoch    int32
	LogEnd   int64
	// Server is the id of the server on which the broker runs, written in base 36, or "" if that is unknown. A server
	// with a controller uses the controller's id (Node.ID). A server without a controller uses a random number.
	Server string
	// Groups is the number of broker groups that the broker's process is configured to run. The cluster keeps the
	// highest reported number in State.GroupCount. For example, if one server reports 3, every server normally runs
	// brokers of 3 groups.
	//
	// The number counts only if it comes from one of the cluster's own servers (State.Nodes). Otherwise any broker that
	// registers could make all servers start more brokers.
	Groups int
	Lease  bool
}

// register adds a broker to its group, or records that a known broker has started a new process.
func (s *State) register(e *Register) (*Group, *Replica, error) {
	if e.Instance == "" {
		return s.registerJava(e)
	}
	newest := int32(0)
	if g := s.Group(e.Group); g != nil {
		newest = g.Epoch
	}
	if err := cmp.Or(e.check(newest), s.Placement.admits(e.Server, e.Group), s.admitsMirrored(e, newest)); err != nil {
		return nil, nil, err
	}
	if s.Group(e.Group) == nil {
		if err := s.hasRoom(); err != nil {
			return nil, nil, err
		}
	}
	g := s.addGroup(e.Cluster, e.Group)
	r := g.Replica(e.ID)
	// A new broker has no id yet. But its request may be a retry, and the first attempt may already have added it. So
	// also look it up by e.Instance, the random string that identifies its process.
	if r == nil {
		r = g.withInstance(e.Instance)
	}
	switch {
	case r == nil:
		// Once a group has had a master, a new broker must join with an empty log. Messages that the broker already has
		// could differ from those in the master's log.
		//
		// The exception is a broker of a mirror cluster. Its log agrees with the master's log, because both were copied
		// from the same source cluster.
		copied := s.Mirror.Group(e.Group) != nil && e.Epoch == protocol.MirrorEpoch
		if e.LogEnd > 0 && g.Epoch > 0 && !copied {
			return g, nil, protocol.Errorf(protocol.ControllerInvalidReplicas,
				"the broker has messages of another group, or was removed from group %s, "+
					"which has a master with other messages. To keep its messages, start it with another brokerName. "+
					"To discard them, start it with an empty data directory", g.Name)
		}
		if err := s.hasRoom(); err != nil {
			return g, nil, err
		}
		r = g.addReplica()
	case r.Instance == e.Instance: // This process is already registered, and has only repeated its request.
		return g, r, nil
	case r.Registration > 0 && !slices.Contains(e.Previous, r.Instance):
		// The broker does not know of its own latest registration: e.Previous lacks r.Instance, the random string of
		// the process that registered last. There are two possible reasons:
		//   - The request is from an earlier start, and the network has delayed it.
		//   - The broker runs on a copy or an old backup of its store.
		//
		// Refuse the request. registry.registerBroker explains how a broker with an old store can still register.
		return g, r, protocol.Errorf(protocol.ControllerBrokerIDInvalid, "broker %d has an old copy of its data", r.ID)
	}
	r.Registration++
	r.Addr = e.Addr
	r.Instance = e.Instance
	r.Server = e.Server
	r.Epoch = e.Epoch
	r.LogEnd = e.LogEnd
	r.Lease = e.Lease
	r.Suspect = cmp.Or(r.Suspect, e.Suspect)
	for _, old := range g.Replicas {
		if old.Addr == r.Addr {
			// The group may still list an old broker at this address. Give it the server's present id, so that removing
			// the server also removes the old broker. For example:
			//  1. Broker 1 runs on a server with the id X.
			//  2. The server's disk is replaced. The server gets the id Y, and its broker registers as broker 4.
			//  3. Broker 1 no longer exists, but is still listed. The line below changes its server id from X to Y.
			old.Server = r.Server
		}
	}
	g.clearSuspects()
	g.MaxEpoch = max(g.MaxEpoch, e.Epoch)
	if slices.ContainsFunc(s.Nodes, func(n Node) bool { return nodeName(n.ID) == e.Server }) {
		s.GroupCount = max(s.GroupCount, min(e.Groups, MaxGroups))
	}
	if g.Master == r.ID {
		// The master has restarted. Its new process is not the master until it is elected again.
		if g.laggards() > 0 {
			g.fence(Fence{Reason: masterRestarted})
		}
		g.Master = 0
	}
	return g, r, nil
}

// registerJava stores the address of a Java broker. The broker must already have obtained its id with the request
// CONTROLLER_APPLY_BROKER_ID.
func (s *State) registerJava(e *Register) (*Group, *Replica, error) {
	if len(e.Addr) > maxText {
		return nil, nil, protocol.Errorf(protocol.ControllerInvalidRequest, "brokerAddress %.100q is too long", e.Addr)
	}
	g := s.Group(e.Group)
	if g == nil {
		return nil, nil, protocol.Errorf(protocol.ControllerBrokerNeedToBeRegistered,
			"Broker-set: %s hasn't been registered in controller", e.Group)
	}
	r := g.Replica(e.ID)
	if r == nil || r.Registration != 0 {
		return nil, nil, protocol.Errorf(protocol.ControllerBrokerNeedToBeRegistered,
			"BrokerId: %d hasn't been registered in broker-set: %s", e.ID, e.Group)
	}
	r.Addr = e.Addr
	return g, r, nil
}

// withInstance looks up a broker by Replica.Instance, the random string that its process generated at its start. It
// returns nil if no broker of the group has registered with that string.
func (g *Group) withInstance(instance string) *Replica {
	for _, r := range g.Replicas {
		if r.Instance == instance {
			return r
		}
	}
	return nil
}

// ApplyID is the event that records a Java broker's request for a broker id (CONTROLLER_APPLY_BROKER_ID, 1013).
type ApplyID struct {
	Cluster, Group string
	ID             int64
	CheckCode      string
}

// applyID adds a Java broker to its group under the id that the broker has requested. That id must be the next free id
// of the group. If the broker repeats the request, it succeeds again.
func (s *State) applyID(e *ApplyID) error {
	if e.Group == "" || len(e.Group) > maxText || len(e.Cluster) > maxText || len(e.CheckCode) > maxText {
		return protocol.Errorf(protocol.ControllerInvalidRequest,
			"the name of the broker or its check code is empty or too long")
	}
	if g := s.Group(e.Group); g != nil {
		r := g.Replica(e.ID)
		if r != nil && r.Instance == e.CheckCode && r.Registration == 0 {
			return nil // The broker has repeated a request that had already succeeded.
		}
	}
	if err := s.hasRoom(); err != nil {
		return err
	}
	g := s.addGroup(e.Cluster, e.Group)
	if e.ID != g.NextID {
		return protocol.Errorf(protocol.ControllerBrokerIDInvalid,
			"Fail to apply brokerId: %d in broker-set: %s, the next one is %d", e.ID, e.Group, g.NextID)
	}
	r := g.addReplica()
	r.Instance = e.CheckCode
	r.Addr, _, _ = strings.Cut(e.CheckCode, ";")
	return nil
}

// Alter is the event with which a master changes the in-sync set (request CONTROLLER_ALTER_SYNC_STATE_SET, 1001).
type Alter struct {
	Group  string
	Master int64
	// Epoch is the epoch in which the requesting master was elected.
	Epoch int32
	// InSync is the new in-sync set.
	InSync []int64
	// Quorum is the new value of Group.Quorum.
	Quorum int `json:",omitempty"`
	// SetEpoch is the version of the in-sync set that the master wants to replace.
	SetEpoch int32
	// Registrations holds, by broker id, the registration number (Replica.Registration) of each broker that joins the
	// in-sync set, as the master knows it.
	//
	// The controllers refuse the request if they have a different number. The joining broker has then restarted since
	// it caught up with the master, and may have lost messages in that restart.
	Registrations map[int64]int64
}

// alter replaces the in-sync set of a broker group, at the request of its master. It refuses the request as outdated if
// one of these things has happened in the meantime:
//   - The sender has lost the master role, or a new election has taken place.
//   - The set has got a new version.
//   - A broker that the request adds to the set has restarted.
//
// So a delayed duplicate of a request cannot change the set. If the original was accepted, the set has a new version,
// and the duplicate is outdated. If the original was outdated, the duplicate is too, because epochs, versions of the
// set and registration numbers only grow.
func (s *State) alter(e *Alter) (*Group, error) {
	g := s.Group(e.Group)
	if g == nil {
		return nil, protocol.Errorf(protocol.ControllerAlterSyncStateSetFailed, "Broker metadata is not existed")
	}
	switch {
	case e.Master != g.Master:
		return g, protocol.Errorf(protocol.ControllerInvalidMaster, "broker %d is not the master, broker %d is",
			e.Master, g.Master)
	case e.Epoch != g.Epoch:
		return g, protocol.Errorf(protocol.ControllerFencedMasterEpoch, "master epoch %d is not the newest, %d is",
			e.Epoch, g.Epoch)
	case e.SetEpoch != g.SetEpoch:
		return g, protocol.Errorf(protocol.ControllerFencedSyncStateSetEpoch,
			"the request replaces in-sync set %d, but the newest is %d", e.SetEpoch, g.SetEpoch)
	case !slices.Contains(e.InSync, e.Master):
		return g, protocol.Errorf(protocol.ControllerAlterSyncStateSetFailed,
			"the requested in-sync set does not contain the master, broker %d", e.Master)
	case e.Quorum != 0 && (e.Quorum < 2 || e.Quorum > maxReplicas || !s.Allows(dataformat.V11)):
		return g, protocol.Errorf(protocol.ControllerAlterSyncStateSetFailed,
			"the quorum %d is invalid, or the upgrade of the cluster is not finished", e.Quorum)
	}
	for _, id := range e.InSync {
		r := g.Replica(id)
		if r == nil || r.Registration == 0 {
			return g, protocol.Errorf(protocol.ControllerInvalidReplicas,
				"broker %d cannot be in the in-sync set of group %s", id, g.Name)
		}
		if !g.IsInSync(id) && e.Registrations[id] != r.Registration {
			return g, protocol.Errorf(protocol.ControllerInvalidReplicas,
				"broker %d has registered again since: its number is %d, not %d",
				id, r.Registration, e.Registrations[id])
		}
	}
	g.setInSync(e.InSync)
	g.Quorum = e.Quorum
	g.clearSuspects()
	return g, nil
}

// clearSuspects clears Replica.Suspect ("may have lost messages") for each broker outside the in-sync set.
//
// That is safe, because the only purpose of Suspect is to prevent the broker's election. Normally only members of the
// set are elected, and a broker must copy all missing messages from the master before it rejoins the set.
func (g *Group) clearSuspects() {
	for _, r := range g.Replicas {
		if r.Suspect != "" && !g.IsInSync(r.ID) {
			r.Suspect = ""
			// The broker may still lack messages that it once had, so it must not act as master in an epoch that has
			// already begun. It could write different messages at the same offsets. Setting r.Since to the present
			// epoch lets it be the master only in later epochs.
			r.Since = g.Epoch
		}
	}
}

// Elect is the event that records the election of a master.
type Elect struct {
	Group string
	// Epoch is the epoch that the group had when the leader of the controllers chose the new master. If the group has
	// another epoch by now, another election has come first, and this event is refused.
	Epoch  int32
	Master int64
	// InSync is the new in-sync set. The new master is added to it.
	InSync []int64
	// Lossy allows the election of a broker that may lack acknowledged messages. Without it, each member of the new
	// in-sync set must meet two conditions:
	//   - It has not reported that it may have lost messages (Replica.Suspect is "").
	//   - It was in the old in-sync set. This does not apply to the group's first election.
	Lossy bool
	// Fence turns the event into the first of two steps, in a group that acknowledges by majority. The group then only
	// loses its master, and the fields Master and InSync have no effect.
	Fence *Fence `json:",omitempty"`
	// Proven marks the second step: the choice is based on the logs that the members have reported after the first.
	Proven bool `json:",omitempty"`
}

// elect makes a broker the master of its group, and begins a new epoch.
func (s *State) elect(e *Elect) (*Group, error) {
	g := s.Group(e.Group)
	if g == nil {
		return nil, protocol.Errorf(protocol.ControllerElectMasterFailed, "there is no broker group %s", e.Group)
	}
	if e.Epoch != g.Epoch {
		return g, protocol.Errorf(protocol.ControllerElectMasterFailed,
			"another election came first: the newest epoch is %d, not %d", g.Epoch, e.Epoch)
	}
	if err := g.checkStep(e); err != nil {
		return g, err
	}
	if e.Fence != nil {
		g.fence(*e.Fence)
		return g, nil
	}
	keepsSet := e.Proven && slices.Equal(e.InSync, g.InSync)
	for _, id := range append([]int64{e.Master}, e.InSync...) {
		r := g.Replica(id)
		stays := keepsSet && id != e.Master // It remains suspect, and the new master removes it.
		hasAllMessages := r != nil && (r.Suspect == "" || stays) && (g.Epoch <= 0 || g.IsInSync(id))
		if r == nil || r.Registration == 0 || (!hasAllMessages && !e.Lossy) {
			return g, protocol.Errorf(protocol.ControllerElectMasterFailed,
				"broker %d of group %s may lack acknowledged messages", id, g.Name)
		}
	}
	g.Epoch = max(g.Epoch, g.MaxEpoch) + 1
	g.Master = e.Master
	g.Fence = nil
	g.setInSync(append([]int64{e.Master}, e.InSync...))
	g.clearSuspects()
	if e.Lossy {
		g.Replica(e.Master).Suspect = ""
		g.TwoCopies = false // The other replicas may be lost for good.
		g.Quorum = 0
	}
	return g, nil
}

// Remove is an event that removes brokers from a broker group at an operator's request (CLEAN_BROKER_DATA, 1011).
type Remove struct {
	Group string
	// IDs lists the brokers to remove. If it is empty, the whole group is removed.
	IDs []int64
}

// remove removes the brokers in e.IDs from their group. It returns an error if they include the master, or all members
// of the in-sync set. If e.IDs is empty, remove removes the whole group without these checks.
func (s *State) remove(e *Remove) (*Group, error) {
	g := s.Group(e.Group)
	if g == nil {
		return nil, protocol.Errorf(protocol.ControllerInvalidCleanBrokerMetadata, "Broker set %s is not existed",
			e.Group)
	}
	if len(e.IDs) == 0 {
		s.Groups = slices.DeleteFunc(s.Groups, func(other *Group) bool { return other == g })
		return g, nil
	}
	rest := slices.DeleteFunc(slices.Clone(g.InSync), func(id int64) bool { return slices.Contains(e.IDs, id) })
	switch {
	case slices.Contains(e.IDs, g.Master):
		return g, protocol.Errorf(protocol.ControllerInvalidCleanBrokerMetadata,
			"broker %d is the master of group %s: elect another one first", g.Master, g.Name)
	case len(rest) == 0 && len(g.InSync) > 0:
		return g, protocol.Errorf(protocol.ControllerInvalidCleanBrokerMetadata,
			"the brokers to remove are the only ones with all messages of group %s", g.Name)
	case len(rest) < len(g.InSync) && g.laggards() > 0:
		return g, protocol.Errorf(protocol.ControllerInvalidCleanBrokerMetadata,
			"the other brokers of group %s may lack acknowledged messages of the brokers to remove: stop these, and "+
				"try again when 'goddard cluster describe' shows a master, and no longer shows them as in sync", g.Name)
	}
	if len(rest) < len(g.InSync) {
		g.setInSync(rest)
	}
	g.Replicas = slices.DeleteFunc(g.Replicas, func(r *Replica) bool { return slices.Contains(e.IDs, r.ID) })
	return g, nil
}
