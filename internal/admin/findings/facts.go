// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/groupcause"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Facts is what the servers of a cluster have answered. Judge finds nothing in a part that is left out.
type Facts struct {
	Cluster string
	// NoBrokers is true if no broker is known. Fault is then the error of the name servers, or nil if they have answered.
	NoBrokers bool
	Fault     error
	// Confined is true if the caller may see only its own groups and topics.
	Confined bool
	// Unlisted is true if such a caller may not list the groups, so that only those in its history were checked.
	Unlisted bool

	NameServers []clusteradmin.NameServerState

	Nodes      []clusteradmin.NodeInfo
	Replicas   []clusteradmin.Replication
	State      *clusteradmin.ClusterState // nil: there are no controllers, or none responds
	Elected    bool                       // Controllers elect the masters, even if State is nil.
	Outage     *clusteradmin.Outage
	Masterless []string // has the broker groups of which some broker is known, but no master that runs
	Absent     []string // has the broker groups of which no broker runs
	Mirror     *clusteradmin.MirrorReport
	Conflicts  []clusteradmin.MirrorCopy
	Backups    []clusteradmin.BackupArchive
	Reports    []Report
	Sightings  []Sighting

	Checks    map[string]*protocol.GroupCheck // by broker group
	ChecksErr error                           // is why some of Checks are missing
	Faults    []groupcause.Cause
	// KeepsUp has groups in which no message has waited for long. It is needed only while the facts are Blind.
	KeepsUp []string

	// Only a caller that measures again and again knows the remaining facts.

	Missing  []MissingBroker
	FailedAt map[string]time.Time // replaces protocol.FailedSendKey for RocketMQ's brokers, by their addresses
	// Idle and Stopped have the groups that consume nothing at brokers which do not check their groups.
	Idle, Stopped []string
	// FaultText, if set, replaces the broker's description of a fault.
	FaultText func(*groupcause.Cause) string
}

// MissingBroker is a broker that is no longer registered.
type MissingBroker struct {
	admin.Node
	Seen     time.Time
	NoMaster bool // No master of its group responds.
}

// Query is the body of GET_FINDINGS.
type Query struct {
	// From selects the findings that have ended since then, besides those that last. It is zero for none.
	From time.Time `json:"from,omitzero"`
	// View, if set, tells the callers on a host apart. Sightings then has all of that caller.
	View      string     `json:"view,omitempty"`
	Sightings []Sighting `json:"sightings,omitempty"`
	// ByJudge is true for the server that judges, which dates its findings itself.
	ByJudge bool `json:"-"`
}

// Report is the response to GET_FINDINGS.
type Report struct {
	Addr    string  `json:"-"`       // is the broker that was asked
	Process string  `json:"process"` // is the same for all brokers of a server
	Judges  bool    `json:"judges"`  // The server keeps the history current.
	History History `json:"history"`
	// Sightings has those of the query with their beginnings. Without Query.View, it has any of the caller's host.
	Sightings []Sighting `json:"sightings,omitempty"`
	// Refused has the recent refusals that concern consumer groups which the caller may see.
	Refused []auth.GroupRefusal `json:"refused,omitempty"`
	// Confinement is the namespace to which the caller is confined, or "".
	Confinement string `json:"confinement,omitempty"`
	// ClusterFault is true if a finding that a confined caller may not see needs a person, and has Finding.HitsAll.
	ClusterFault bool `json:"clusterFault,omitempty"`
	// CertificateEnd is when the first certificate of the server expires. It is zero if there is none.
	CertificateEnd time.Time `json:"certificateEnd,omitzero"`
	// AuthorityEnd is when the cluster's CA expires. It is zero if the server uses none.
	AuthorityEnd time.Time `json:"authorityEnd,omitzero"`
	// Unnamed lists the hosts that the server advertises, and that its certificate from a file does not name.
	Unnamed []string `json:"unnamed,omitempty"`
	// SmallDisk says why the disk is too small for the brokers of the server, and what fits. It is empty otherwise.
	SmallDisk string `json:"smallDisk,omitempty"`
	// PlainLogins is true if the server accepts passwords without TLS, although nobody has chosen that. PlainClient is
	// the IP address of a client that has recently sent one, or "".
	PlainLogins bool   `json:"plainLogins,omitempty"`
	PlainClient string `json:"plainClient,omitempty"`
	// Open is true if the server serves everybody in the network, and OpenByChoice if it has --auth=off for that.
	Open         bool `json:"open,omitempty"`
	OpenByChoice bool `json:"openByChoice,omitempty"`
}

const (
	// Timeout limits the search for facts in Gather.
	Timeout = 4500 * time.Millisecond
	// Patience is a value of admin.Config.Patience with which a frozen server leaves time to ask the others.
	Patience = 400 * time.Millisecond
)

// Gather returns the facts of a cluster. A request that fails becomes a fact, too.
// The namespace within limits what a confined caller asks for.
func Gather(ctx context.Context, a *admin.Conn, t admin.Target, within string, q Query) *Facts {
	f := gather(ctx, a, t, within, q)
	if !q.ByJudge {
		f.reportSightings(ctx, a)
	}
	return f
}

func gather(ctx context.Context, a *admin.Conn, t admin.Target, within string, q Query) *Facts {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	f := &Facts{Cluster: t.Cluster}
	var asking sync.WaitGroup
	asking.Go(func() { f.State, _ = clusteradmin.State(ctx, a) }) // Without it, each missing broker is a finding of its own.
	asking.Go(func() { f.NameServers, _ = clusteradmin.NameServerStates(ctx, a) })
	asking.Go(func() { f.Replicas, _ = clusteradmin.Replications(ctx, a, t) })
	asking.Go(func() { f.Backups, _ = clusteradmin.BackupArchives(ctx, a, t) })
	asking.Go(func() { f.gatherGroups(ctx, a, t, within) })
	f.Nodes, f.Fault = clusteradmin.ExtendedNodeInfos(ctx, a, t) // It also shows the brokers that fail the other requests.
	asking.Go(func() { f.Mirror, f.Conflicts = clusteradmin.MirrorOf(ctx, a, f.Nodes) })
	f.Reports = Reports(ctx, a, f.Nodes, q)
	asking.Wait()

	f.NoBrokers = len(f.Nodes) == 0
	if f.Cluster == "" && !f.NoBrokers {
		f.Cluster = f.Nodes[0].Cluster
	}
	mayRead := func(n clusteradmin.NodeInfo) bool { return !n.Refused && n.Table != nil }
	if slices.ContainsFunc(f.Nodes, func(n clusteradmin.NodeInfo) bool { return n.Refused }) && !slices.ContainsFunc(f.Nodes, mayRead) {
		f = &Facts{Cluster: f.Cluster, Confined: true, Reports: f.Reports, Checks: f.Checks, ChecksErr: f.ChecksErr, Faults: f.Faults}
		if within == "" && isOnlyRefused(f.ChecksErr) {
			f.gatherRememberedGroups(ctx, a, t)
		}
		return f
	}
	f.State, f.Outage = clusteradmin.StateFor(f.State, t.Cluster, f.Nodes)
	if len(f.Reports) == 0 && f.State != nil { // In an outage, the brokers that still run may not be registered.
		f.Reports = reportsAt(ctx, a, respondingServers(f.State), q)
	}
	var nodes []admin.Node
	for _, n := range f.Nodes {
		nodes = append(nodes, n.Node)
	}
	f.Absent = a.Absent(t)
	for _, n := range clusteradmin.WithoutMaster(nodes) {
		f.Masterless = append(f.Masterless, n.Name)
	}
	f.gatherProgress(ctx, a, t)
	return f
}

func (f *Facts) gatherGroups(ctx context.Context, a *admin.Conn, t admin.Target, within string) {
	f.Checks, f.ChecksErr = groupadmin.CheckGroups(ctx, a, t, "")
	if errors.Is(f.ChecksErr, protocol.ErrNoRight) {
		f.Checks, f.ChecksErr = checkListedGroups(ctx, a, t, within)
	}
	f.findCauses(ctx, a, t)
}

// gatherRememberedGroups is gatherGroups for a caller that may not list the groups. The server that judges tells it which
// of its groups have findings.
func (f *Facts) gatherRememberedGroups(ctx context.Context, a *admin.Conn, t admin.Target) {
	h, current := HistoryIn(f.Reports)
	if !current {
		return
	}
	var names []groupadmin.GroupName
	for _, e := range h {
		if name := groupadmin.GroupName(e.Subject); e.Scope == OfGroup && e.Until.IsZero() && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	f.Unlisted = true
	f.Checks, f.ChecksErr = checkEachGroup(ctx, a, t, names)
	f.findCauses(ctx, a, t)
}

func (f *Facts) findCauses(ctx context.Context, a *admin.Conn, t admin.Target) {
	finder := groupcause.Finder{Admin: a, Target: t}
	f.Faults, _ = finder.Causes(ctx, groupcause.FaultsIn(f.Checks)) // An error costs only details.
}

// isOnlyRefused reports whether each server that has failed a request has refused it for lack of a right.
func isOnlyRefused(err error) bool {
	failure, ok := errors.AsType[*admin.PartialError](err)
	return ok && !slices.ContainsFunc(failure.Errs, func(err error) bool { return !errors.Is(err, protocol.ErrNoRight) })
}

// checkListedGroups is groupadmin.CheckGroups for a caller that must name its groups.
func checkListedGroups(ctx context.Context, a *admin.Conn, t admin.Target, within string) (map[string]*protocol.GroupCheck, error) {
	groups, listErr := groupadmin.Groups(ctx, a, t)
	var names []groupadmin.GroupName
	for _, name := range admin.SortedKeys(groups) {
		if namespace.Contains(within, name) && !protocol.IsPredefinedGroup(name) {
			names = append(names, groupadmin.GroupName(name))
		}
	}
	checks, err := checkEachGroup(ctx, a, t, names)
	return checks, errors.Join(listErr, err)
}

// checkEachGroup returns the sum of the checks of some groups, by broker group. It leaves out those of other users.
func checkEachGroup(ctx context.Context, a *admin.Conn, t admin.Target, names []groupadmin.GroupName) (map[string]*protocol.GroupCheck, error) {
	each, err := admin.Each("check the groups", names, func(g groupadmin.GroupName) (map[string]*protocol.GroupCheck, error) {
		checks, err := groupadmin.CheckGroups(ctx, a, t, string(g))
		if errors.Is(err, protocol.ErrNoRight) { // It is not the caller's group.
			return nil, nil
		}
		return checks, err
	})
	all := map[string]*protocol.GroupCheck{}
	for _, checks := range each {
		for broker, c := range checks {
			if sum := all[broker]; sum == nil {
				all[broker] = c
			} else {
				sum.Faults = append(sum.Faults, c.Faults...)
				sum.Unattended = append(sum.Unattended, c.Unattended...)
				sum.Stopped = append(sum.Stopped, c.Stopped...)
			}
		}
	}
	return all, err
}

// Reports returns the report of each server that has one of the nodes. It leaves out RocketMQ, and servers
// that do not respond.
func Reports(ctx context.Context, a *admin.Conn, infos []clusteradmin.NodeInfo, q Query) []Report {
	var addrs []string
	for _, n := range infos {
		if n.Table[protocol.GoddardVersionKey] != "" || n.Refused { // Any user may ask for its own findings.
			addrs = append(addrs, n.Addr)
		}
	}
	return reportsAt(ctx, a, addrs, q)
}

// ReportsOf is Reports for a caller that has not asked the brokers who they are.
func ReportsOf(ctx context.Context, a *admin.Conn, t admin.Target) []Report {
	nodes, _ := a.Nodes(ctx, t) // An error costs only details.
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.Addr)
	}
	return reportsAt(ctx, a, addrs, Query{})
}

func respondingServers(s *clusteradmin.ClusterState) []string {
	return slices.DeleteFunc(admin.SortedKeys(s.Responding), func(addr string) bool { return !s.Responding[addr] })
}

// reportsAt returns the report of each server that responds at one of the addresses.
func reportsAt(ctx context.Context, a *admin.Conn, addrs []string, q Query) (reports []Report) {
	servers := make([]admin.NameServer, len(addrs))
	for i, addr := range addrs {
		servers[i] = admin.NameServer(addr)
	}
	all, _ := admin.Each("ask for the findings", servers, func(server admin.NameServer) (r Report, err error) {
		body, err := json.Marshal(q)
		if err != nil {
			return r, err
		}
		resp, err := a.Ask(ctx, string(server), &remoting.Command{Code: protocol.GetFindings, Body: body})
		if err != nil {
			return r, err
		}
		r.Addr = string(server)
		err = json.Unmarshal(resp.Body, &r)
		return r, err
	})
	for _, r := range all {
		if r.Process != "" && !slices.ContainsFunc(reports, func(other Report) bool { return other.Process == r.Process }) {
			reports = append(reports, r)
		}
	}
	return reports
}

// HistoryIn returns the history of the servers that judge, or else the copy of another one. current is true in the first case.
// Without controllers several servers judge, and each has missed the time in which it was down.
func HistoryIn(reports []Report) (h History, current bool) {
	for _, r := range reports {
		switch {
		case r.Judges && current:
			h = h.With(r.History)
		case r.Judges:
			h, current = r.History, true
		case !current && len(r.History) > len(h):
			h = r.History
		}
	}
	return h, current
}
