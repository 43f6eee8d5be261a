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

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// State is what all controllers of a cluster store. They change it with the same events in the same order.
type State struct {
	ID           string   `json:"id"`           // random, so that messages of another cluster are recognized
	Cluster      string   `json:"cluster"`      // name of the broker cluster
	DefaultGroup string   `json:"defaultGroup"` // name of the first broker group of servers without a setting for it
	GroupCount   int      `json:"groupCount"`   // number of broker groups of these servers, see ServerGroups; 0: not decided yet
	Groups       []*Group `json:"groups"`       // sorted by name
	Nodes        []Node   `json:"nodes"`        // sorted by id
	Removed      []uint64 `json:"removed"`      // ids of servers that were removed, the newest last
	Former       []Former `json:"former"`       // clusters that this one has continued after Recover, the newest last

	Placement *Placement `json:"placement,omitempty"` // nil: every server has every group
	Released  []string   `json:"released,omitempty"`  // see Assignment; the newest last

	Mirror *Mirror `json:"mirror,omitempty"` // nil: the cluster never was one

	Metadata *Metadata `json:"metadata,omitempty"` // nil: not all controllers understand it yet
	// RefuseOlder is set with Metadata. Older versions would drop Metadata from a snapshot, and later have another state than the others.
	// They take this key for groupCount, cannot decode a text there, and stop.
	RefuseOlder string `json:"GroupCount,omitempty"`

	// Format is the data format of the last finished upgrade, or of a cluster that began empty; 0: none above dataformat.LastAutomatic.
	Format int `json:"dataFormat,omitempty"`
	// RefuseFormat4 is set with Format, and stops the versions that do not know Format: they take this key for defaultGroup.
	RefuseFormat4 int `json:"DefaultGroup,omitempty"`
}

// Group is a broker group: all brokers with the same name.
type Group struct {
	Name     string     `json:"name"`
	Cluster  string     `json:"cluster"`
	Epoch    int32      `json:"epoch"`    // newest epoch; 0: no master was elected yet
	Master   int64      `json:"master"`   // id of the master of Epoch; 0: none, its process has ended
	InSync   []int64    `json:"inSync"`   // ids of the in-sync set, sorted
	SetEpoch int32      `json:"setEpoch"` // increases with each change of InSync
	MaxEpoch int32      `json:"maxEpoch"` // highest epoch with which a broker has registered
	NextID   int64      `json:"nextId"`
	Replicas []*Replica `json:"replicas"` // sorted by id
	// Origin is the id of the server that had messages of this group before there was a cluster, see Replica.Server. Its broker has to become
	// the first master. "": there was none, or the server was removed.
	Origin string `json:"origin,omitempty"`
	// Holders are the ids of all servers that had messages of this group when the cluster was created. The first election waits for their
	// brokers. Earlier releases know only Origin.
	Holders []string `json:"holders,omitempty"`
}

// Replica is one broker of a group.
type Replica struct {
	ID           int64  `json:"id"`
	Addr         string `json:"addr"`
	Registration int64  `json:"registration"` // counts its processes; 0: a RocketMQ broker. It copies messages, but is never elected
	Instance     string `json:"instance"`     // random text of the registered process; of a RocketMQ broker its check code
	Server       string `json:"server"`       // id of the server, see protocol.RegisterReplicaRequest; "": unknown
	Suspect      string `json:"suspect"`      // why the broker may have lost messages; "": it has not. Only members of InSync are suspect
	Epoch        int32  `json:"epoch"`        // newest epoch on its disk when it registered
	LogEnd       int64  `json:"logEnd"`       // end of its log when it registered
	Lease        bool   `json:"lease"`        // as master it needs a lease, see package lease
	// Since is the newest epoch at the time when the broker was new, or was no longer suspect. It must not act in this epoch or an older
	// one: its earlier process may have been master there.
	Since int32 `json:"since"`
}

// Node is a server of the cluster.
type Node struct {
	ID         uint64 `json:"id"`
	Addr       string `json:"addr"`       // for controller requests
	NameServer bool   `json:"nameServer"` // Addr is also a name server
}

// MaxGroups is the highest number of broker groups of a server.
const MaxGroups = 16

// ServerGroups returns the names of the broker groups of which each server of the cluster has a broker: the default group, then
// broker-b, broker-c and so on.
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

func (s *State) removeNode(id uint64) {
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n Node) bool { return n.ID == id })
	for _, g := range s.Groups {
		if g.Origin == nodeName(id) {
			g.Origin = ""
		}
		g.Holders = slices.DeleteFunc(g.Holders, func(server string) bool { return server == nodeName(id) })
	}
	s.Removed = append(s.Removed, id)
	s.Removed = s.Removed[max(len(s.Removed)-maxRemoved, 0):]
}

// ServerOf returns the server to which a broker belongs, or nil. A broker in a process without a controller belongs to the server on its host,
// if there is only one.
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
	if len(onHost) != 1 {
		return nil
	}
	return onHost[0]
}

// Group returns the group with a name, or nil.
func (s *State) Group(name string) *Group {
	i, ok := slices.BinarySearchFunc(s.Groups, name, func(g *Group, name string) int { return strings.Compare(g.Name, name) })
	if !ok {
		return nil
	}
	return s.Groups[i]
}

// addGroup returns the group with a name. It creates the group if necessary.
func (s *State) addGroup(cluster, name string) *Group {
	i, ok := slices.BinarySearchFunc(s.Groups, name, func(g *Group, name string) int { return strings.Compare(g.Name, name) })
	if !ok {
		s.Groups = slices.Insert(s.Groups, i, &Group{Name: name, Cluster: cluster, NextID: 1})
	}
	return s.Groups[i]
}

// Replica returns the broker with an id, or nil.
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
	r := &Replica{ID: g.NextID, Since: g.Epoch}
	g.NextID++
	g.Replicas = append(g.Replicas, r)
	return r
}

// setInSync replaces the in-sync set.
func (g *Group) setInSync(ids []int64) {
	g.InSync = slices.Clone(ids)
	slices.Sort(g.InSync)
	g.InSync = slices.Compact(g.InSync)
	g.SetEpoch++
}

// Limits of what brokers can register. Each controller connects to each broker, and the whole state must fit into one message.
const (
	maxReplicas = 1000 // of all groups
	maxText     = 400  // bytes of each text
	maxPrevious = 1000 // instances
)

// check returns an error if a broker cannot register with these values. newest is the newest epoch of its group.
func (e *Register) check(newest int32) error {
	host, port, err := net.SplitHostPort(e.Addr)
	switch {
	case e.Group == "" || len(e.Group) > maxText || len(e.Cluster) > maxText:
		return protocol.Errorf(protocol.ControllerInvalidRequest, "the name of the broker or of its cluster is empty or too long")
	case err != nil || host == "" || port == "" || len(e.Addr) > maxText:
		return protocol.Errorf(protocol.ControllerInvalidRequest, "brokerAddress %.100q is not HOST:PORT", e.Addr)
	case len(e.Instance) > maxText || len(e.Server) > maxText || len(e.Suspect) > maxText || len(e.Previous) > maxPrevious:
		return protocol.Errorf(protocol.ControllerInvalidRequest, "the registration is too long")
	case e.Epoch < 0 || e.Epoch > max(maxEpoch, newest) || e.LogEnd < 0:
		return protocol.Errorf(protocol.ControllerInvalidRequest, "epoch %d or log end %d is invalid", e.Epoch, e.LogEnd)
	}
	return nil
}

// check returns an error if no events can lead to this state. It is used for states of other controllers: with some of them, this controller
// could not continue, not even after a restart.
func (s *State) check() error {
	replicas := 0
	for i, g := range s.Groups {
		switch {
		case g == nil || g.Name == "" || i > 0 && g.Name <= s.Groups[i-1].Name:
			return errors.New("the broker groups are not sorted, or a name is missing")
		case min(g.Epoch, g.SetEpoch, g.MaxEpoch) < 0 || max(g.Epoch, g.SetEpoch, g.MaxEpoch) > math.MaxInt32/4*3 || g.NextID <= 0 || g.NextID > math.MaxInt64/2:
			return fmt.Errorf("the numbers of group %.100q are invalid", g.Name)
		}
		for _, r := range g.Replicas {
			if r == nil || r.ID <= 0 || r.ID >= g.NextID || r.Registration < 0 || r.Registration > math.MaxInt64/2 {
				return fmt.Errorf("a broker of group %.100q is invalid", g.Name)
			}
		}
		for _, id := range append([]int64{cmp.Or(g.Master, g.NextID)}, g.InSync...) {
			if id != g.NextID && g.Replica(id) == nil {
				return fmt.Errorf("broker %d of group %.100q does not exist", id, g.Name)
			}
		}
		replicas += max(len(g.Replicas), 1)
	}
	if replicas > maxReplicas || s.GroupCount < 0 || s.GroupCount > MaxGroups || len(s.Nodes) > 2*maxNodes || len(s.Removed) > maxRemoved || len(s.Released) > maxReleased {
		return errors.New("it has too many brokers, groups or servers")
	}
	if err := s.Placement.check(); err != nil {
		return err
	}
	return nil
}

// hasRoom returns an error if a new broker would exceed the limit.
func (s *State) hasRoom() error {
	n := 0
	for _, g := range s.Groups {
		n += max(len(g.Replicas), 1)
	}
	if n >= maxReplicas {
		return protocol.Errorf(protocol.ControllerInvalidRequest,
			"%d brokers are registered, which is the limit: remove those that do not exist any more with mqadmin cleanBrokerMetadata", n)
	}
	return nil
}

// maxEpoch is the highest epoch that a broker may bring along, unless its group has a higher one. Elections need higher ones.
const maxEpoch = 1 << 30

// Register is the event that a broker process has started (1003).
type Register struct {
	Cluster, Group string
	ID             int64 // 0: new, the controller assigns an id
	Addr           string
	Instance       string   // random text of the process; "": a RocketMQ broker
	Previous       []string // of earlier processes, from the last one that was admitted on
	Suspect        string
	Epoch          int32
	LogEnd         int64
	Server         string // id of the server, see protocol.RegisterReplicaRequest; "": unknown
	Groups         int    // the cluster gets at least this number of broker groups on each server, if Server belongs to it
	Lease          bool
}

// register adds a broker or its new process.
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
	if r == nil { // new, or its group was removed
		r = g.withInstance(e.Instance)
	}
	switch {
	case r == nil:
		copied := s.Mirror.Group(e.Group) != nil && e.Epoch == protocol.MirrorEpoch // from the same source as the master
		if e.LogEnd > 0 && g.Epoch > 0 && !copied {
			return g, nil, protocol.Errorf(protocol.ControllerInvalidReplicas,
				"the broker has messages of another group, or was removed from group %s, which has a master with other messages. To keep its messages, start it with another brokerName. To discard them, start it with an empty data directory", g.Name)
		}
		if err := s.hasRoom(); err != nil {
			return g, nil, err
		}
		r = g.addReplica()
	case r.Instance == e.Instance: // a repeated request
		return g, r, nil
	case r.Registration > 0 && !slices.Contains(e.Previous, r.Instance):
		// The store is a copy or an old backup, or this request is late. The process registers again as suspect. Nothing changes
		// until then, because a late request must not affect the present process.
		return g, r, protocol.Errorf(protocol.ControllerBrokerIDInvalid, "broker %d has an old copy of its data", r.ID)
	}
	r.Registration++
	r.Addr, r.Instance, r.Server, r.Epoch, r.LogEnd, r.Lease = e.Addr, e.Instance, e.Server, e.Epoch, e.LogEnd, e.Lease
	r.Suspect = cmp.Or(r.Suspect, e.Suspect)
	for _, old := range g.Replicas {
		if old.Addr == r.Addr {
			old.Server = r.Server // it had another disk of the same server
		}
	}
	g.clearSuspects()
	g.MaxEpoch = max(g.MaxEpoch, e.Epoch)
	if slices.ContainsFunc(s.Nodes, func(n Node) bool { return nodeName(n.ID) == e.Server }) {
		s.GroupCount = max(s.GroupCount, min(e.Groups, MaxGroups))
	}
	if g.Master == r.ID {
		g.Master = 0 // the process that was master has ended
	}
	return g, r, nil
}

// registerJava stores the address of a RocketMQ broker, which has got its id by an ApplyID event.
func (s *State) registerJava(e *Register) (*Group, *Replica, error) {
	if len(e.Addr) > maxText {
		return nil, nil, protocol.Errorf(protocol.ControllerInvalidRequest, "brokerAddress %.100q is too long", e.Addr)
	}
	g := s.Group(e.Group)
	if g == nil {
		return nil, nil, protocol.Errorf(protocol.ControllerBrokerNeedToBeRegistered, "Broker-set: %s hasn't been registered in controller", e.Group)
	}
	r := g.Replica(e.ID)
	if r == nil || r.Registration != 0 {
		return nil, nil, protocol.Errorf(protocol.ControllerBrokerNeedToBeRegistered, "BrokerId: %d hasn't been registered in broker-set: %s", e.ID, e.Group)
	}
	r.Addr = e.Addr
	return g, r, nil
}

func (g *Group) withInstance(instance string) *Replica {
	for _, r := range g.Replicas {
		if r.Instance == instance {
			return r
		}
	}
	return nil
}

// ApplyID is the event that a RocketMQ broker has chosen an id (1013).
type ApplyID struct {
	Cluster, Group string
	ID             int64
	CheckCode      string
}

func (s *State) applyID(e *ApplyID) error {
	if e.Group == "" || len(e.Group) > maxText || len(e.Cluster) > maxText || len(e.CheckCode) > maxText {
		return protocol.Errorf(protocol.ControllerInvalidRequest, "the name of the broker or its check code is empty or too long")
	}
	if err := s.hasRoom(); err != nil {
		return err
	}
	g := s.addGroup(e.Cluster, e.Group)
	r := g.Replica(e.ID)
	switch {
	case r != nil && r.Instance == e.CheckCode && r.Registration == 0:
		return nil
	case e.ID != g.NextID:
		return protocol.Errorf(protocol.ControllerBrokerIDInvalid, "Fail to apply brokerId: %d in broker-set: %s, the next one is %d", e.ID, e.Group, g.NextID)
	}
	r = g.addReplica()
	r.Instance = e.CheckCode
	r.Addr, _, _ = strings.Cut(e.CheckCode, ";")
	return nil
}

// Alter is the event that a master changes the in-sync set (1001).
type Alter struct {
	Group         string
	Master        int64
	Epoch         int32   // of the master
	InSync        []int64 // the new set
	SetEpoch      int32   // of the set that it replaces
	Registrations map[int64]int64
}

// alter replaces the in-sync set, if the request is from the master of the newest epoch and knows the present set. A refused
// request would be refused again later, so its sender may forget it.
func (s *State) alter(e *Alter) (*Group, error) {
	g := s.Group(e.Group)
	if g == nil {
		return nil, protocol.Errorf(protocol.ControllerAlterSyncStateSetFailed, "Broker metadata is not existed")
	}
	switch {
	case e.Master != g.Master:
		return g, protocol.Errorf(protocol.ControllerInvalidMaster, "broker %d is not the master, broker %d is", e.Master, g.Master)
	case e.Epoch != g.Epoch:
		return g, protocol.Errorf(protocol.ControllerFencedMasterEpoch, "master epoch %d is not the newest, %d is", e.Epoch, g.Epoch)
	case e.SetEpoch != g.SetEpoch:
		return g, protocol.Errorf(protocol.ControllerFencedSyncStateSetEpoch, "the request replaces in-sync set %d, but the newest is %d", e.SetEpoch, g.SetEpoch)
	case !slices.Contains(e.InSync, e.Master):
		return g, protocol.Errorf(protocol.ControllerAlterSyncStateSetFailed, "the requested in-sync set does not contain the master, broker %d", e.Master)
	}
	for _, id := range e.InSync {
		r := g.Replica(id)
		if r == nil || r.Registration == 0 {
			return g, protocol.Errorf(protocol.ControllerInvalidReplicas, "broker %d cannot be in the in-sync set of group %s", id, g.Name)
		}
		if !g.IsInSync(id) && e.Registrations[id] != r.Registration {
			return g, protocol.Errorf(protocol.ControllerInvalidReplicas, "broker %d has registered again since: its number is %d, not %d",
				id, r.Registration, e.Registrations[id])
		}
	}
	g.setInSync(e.InSync)
	g.clearSuspects()
	return g, nil
}

// clearSuspects ends the suspect state of brokers that have left the in-sync set.
func (g *Group) clearSuspects() {
	for _, r := range g.Replicas {
		if r.Suspect != "" && !g.IsInSync(r.ID) {
			r.Suspect, r.Since = "", g.Epoch
		}
	}
}

// Elect is the event that a master is elected.
type Elect struct {
	Group  string
	Epoch  int32 // newest epoch when the leader decided; other elections may have come first
	Master int64
	InSync []int64 // the new in-sync set
	// Lossy allows a master that may lack acknowledged messages. Without it, master and new set must be in the old set.
	Lossy bool
}

// elect begins a new epoch.
func (s *State) elect(e *Elect) (*Group, error) {
	g := s.Group(e.Group)
	if g == nil {
		return nil, protocol.Errorf(protocol.ControllerElectMasterFailed, "there is no broker group %s", e.Group)
	}
	if e.Epoch != g.Epoch {
		return g, protocol.Errorf(protocol.ControllerElectMasterFailed, "another election came first: the newest epoch is %d, not %d", g.Epoch, e.Epoch)
	}
	for _, id := range append([]int64{e.Master}, e.InSync...) {
		r := g.Replica(id)
		if r == nil || r.Registration == 0 || !e.Lossy && (g.Epoch > 0 && !g.IsInSync(id) || r.Suspect != "") {
			return g, protocol.Errorf(protocol.ControllerElectMasterFailed, "broker %d of group %s may lack acknowledged messages", id, g.Name)
		}
	}
	g.Epoch = max(g.Epoch, g.MaxEpoch) + 1
	g.Master = e.Master
	g.setInSync(append([]int64{e.Master}, e.InSync...))
	g.clearSuspects()
	if e.Lossy {
		g.Replica(e.Master).Suspect = ""
	}
	return g, nil
}

// Remove is the event that an operator removes brokers from a group (1011).
type Remove struct {
	Group string
	IDs   []int64 // none: all
}

// remove removes brokers, but never the master or the last member of the in-sync set while the group remains.
func (s *State) remove(e *Remove) (*Group, error) {
	g := s.Group(e.Group)
	if g == nil {
		return nil, protocol.Errorf(protocol.ControllerInvalidCleanBrokerMetadata, "Broker set %s is not existed", e.Group)
	}
	if len(e.IDs) == 0 {
		s.Groups = slices.DeleteFunc(s.Groups, func(other *Group) bool { return other == g })
		return g, nil
	}
	rest := slices.DeleteFunc(slices.Clone(g.InSync), func(id int64) bool { return slices.Contains(e.IDs, id) })
	switch {
	case slices.Contains(e.IDs, g.Master):
		return g, protocol.Errorf(protocol.ControllerInvalidCleanBrokerMetadata, "broker %d is the master of group %s: elect another one first", g.Master, g.Name)
	case len(rest) == 0 && len(g.InSync) > 0:
		return g, protocol.Errorf(protocol.ControllerInvalidCleanBrokerMetadata,
			"the brokers to remove are the only ones with all messages of group %s", g.Name)
	}
	if len(rest) < len(g.InSync) {
		g.setInSync(rest)
	}
	g.Replicas = slices.DeleteFunc(g.Replicas, func(r *Replica) bool { return slices.Contains(e.IDs, r.ID) })
	return g, nil
}
