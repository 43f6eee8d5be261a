// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Outage is the one cause of the many things that go wrong when servers fail.
type Outage struct {
	Cause           Cause
	Servers, Groups int      // of the cluster
	Down            []string // addresses of servers
	OtherKey        []string // addresses of servers that run, but are cut off by their cluster key
	Refusing        []string // groups that accept no messages
	Start           []string // addresses of servers or brokers whose return ends it
	NoOther         bool     // the first group of Refusing has no broker besides those of Start
	Needed          int      // with NoMajority: how many of Start
	Refusal         string   // with MasterRefuses: the reason that the master of the first group of Refusing gives

	names []string // of all groups
}

// Cause is a kind of Outage.
type Cause string

// Causes, the gravest first.
const (
	NoMajority    Cause = "noMajority"    // too many controllers that vote are down
	NoLeader      Cause = "noLeader"      // enough of them run, but they have no leader
	NoMaster      Cause = "noMaster"      // the leader cannot elect the master of a group
	MasterRefuses Cause = "masterRefuses" // all groups have masters, but one refuses sends, for example for lack of replicas
	ServersDown   Cause = "serversDown"   // all groups accept messages nevertheless
)

// AddRefusals adds the groups whose masters report that they refuse sends, which the controllers do not know. infos is
// a result of ExtendedNodeInfos. o may be nil.
func (o *Outage) AddRefusals(infos []NodeInfo) {
	if o == nil {
		return
	}
	for _, n := range infos {
		reason := n.Table[protocol.SendRefusalKey]
		if reason == "" || !slices.Contains(o.names, n.Name) || slices.Contains(o.Refusing, n.Name) {
			continue
		}
		o.Refusing = append(o.Refusing, n.Name)
		if o.Cause == ServersDown {
			o.Cause = MasterRefuses
			o.Refusal = reason
		}
	}
}

// Describe returns the cause and the remedy on two lines.
func (o *Outage) Describe() *protocol.Phrase {
	var parts []*protocol.Phrase
	var remedy *protocol.Phrase
	if len(o.Down) > 0 {
		parts = append(parts, protocol.Say("Servers that are down: %d of %d (%s).", len(o.Down), o.Servers, admin.FirstOf(o.Down)))
	}
	if len(o.OtherKey) > 0 {
		parts = append(parts, protocol.Say("Servers that run, but have another cluster key: %s.", admin.FirstOf(o.OtherKey)))
	}
	switch o.Cause {
	case NoMajority:
		parts = append(parts, protocol.Say("The controllers have no majority, so they cannot elect masters."))
		remedy = protocol.Say("Start at least %d of these servers: %s. If they have new addresses, put those into --join. If they are lost for good, see 'goddard cluster recover --help'.", o.Needed, admin.FirstOf(o.Start))
	case NoLeader:
		parts = append(parts, protocol.Say("Enough controllers run, but they have no leader, so they cannot elect masters."))
		remedy = protocol.Say("If this lasts longer than some seconds, check the network between the servers, their cluster keys, and the free space on their disks.")
	case NoMaster:
		parts = append(parts, protocol.Say("The group %s has no master.", o.Refusing[0]))
		remedy = protocol.Say("'goddard cluster elect %s' shows its brokers, and the log of the leader says why none is elected.", o.Refusing[0])
		if o.NoOther {
			remedy = protocol.Say("Start %s: no other server has the messages. If they are lost for good, see 'goddard cluster remove-group %s --force'.", admin.FirstOf(o.Start), o.Refusing[0])
		} else if len(o.Start) > 0 {
			remedy = protocol.Say("Start %s: no running broker has all messages. If that is not possible, see 'goddard cluster elect %s --lossy'.", admin.FirstOf(o.Start), o.Refusing[0])
		}
	case MasterRefuses:
		remedy = protocol.Say("The master of %s says: %s.", o.Refusing[0], strings.TrimSuffix(o.Refusal, "."))
	case ServersDown:
		if len(o.Down) > 0 {
			remedy = protocol.Say("Start them again. For a server that will not return, run 'goddard cluster remove %s'.", o.Down[0])
		}
	}
	if len(o.OtherKey) > 0 {
		remedy = protocol.Say("Put the key of the other servers back into their --cluster-key-file. A server that has not had this key since its start also needs a restart.").And(remedy)
	}
	switch {
	case len(o.Refusing) > 1 || len(o.Refusing) == 1 && o.Cause != NoMaster:
		parts = append(parts, protocol.Say("Broker groups that accept no messages: %d of %d (%s).", len(o.Refusing), o.Groups, admin.FirstOf(o.Refusing)))
	case len(o.Refusing) == 0:
		parts = append(parts, protocol.Say("All broker groups still accept messages."))
	}
	return protocol.Join("\n", protocol.Join(" ", parts...), remedy)
}

// Error returns cause and remedy in English.
func (o *Outage) Error() string { return o.Describe().String() }
