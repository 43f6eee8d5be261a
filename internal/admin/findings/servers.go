// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const describeCluster = "cluster describe"

// clusterName returns the subject of findings about the whole cluster.
func (j *judgement) clusterName() string { return cmp.Or(j.Cluster, "cluster") }

// refusing reports whether an outage keeps a broker group from accepting messages.
func (f *Facts) refusing() bool { return f.Outage != nil && len(f.Outage.Refusing) > 0 }

// explained reports whether the outage is the reason of what is wrong with a broker: its server is down, or its group
// accepts no messages.
func (j *judgement) explained(group, addr string) bool {
	if j.Outage == nil {
		return false
	}
	isDown := func(b protocol.BrokerState) bool {
		return b.Addr == addr && (slices.Contains(j.Outage.Down, b.Server) || slices.Contains(j.Outage.OtherKey, b.Server))
	}
	return slices.Contains(j.Outage.Refusing, group) || slices.ContainsFunc(j.State.Groups, func(g protocol.GroupState) bool {
		return g.Name == group && slices.ContainsFunc(g.Brokers, isDown)
	})
}

// outage adds the one cause of the many things that go wrong when servers fail, and the impaired servers.
func (j *judgement) outage() {
	if o := j.Outage; o != nil {
		f := j.add(NoMajority, Error, OfServer, j.clusterName(), describeCluster, o.Describe())
		switch o.Cause {
		case clusteradmin.NoLeader:
			f.Kind, f.grace = NoLeader, electionGrace
		case clusteradmin.NoMaster:
			f.Kind, f.grace = NoMaster, electionGrace
		case clusteradmin.MasterRefuses:
			f.Kind, f.grace = SendsRefused, electionGrace
		case clusteradmin.ServersDown:
			f.Kind, f.grace = ServerDown, restartGrace
			f.Severity = Warning
			// The grace begins anew for each server of a rolling restart.
			f.Subject = strings.Join(slices.Concat(o.Down, o.OtherKey), ",")
		}
	}
	for _, i := range j.State.Impairments() {
		f := j.add(ServerImpaired, Warning, OfServer, i.Server, describeCluster, clusteradmin.DescribeImpairment(&i))
		if i.Probation {
			f.Severity = Notice
		}
	}
}

// unknownBrokers adds why nothing is known about the brokers.
func (j *judgement) unknownBrokers() {
	add := func(kind Kind, severity Severity, cause *protocol.Phrase) {
		j.add(kind, severity, OfCluster, j.clusterName(), describeCluster, cause)
	}
	switch {
	case j.Confined:
		if j.ChecksErr == nil { // Otherwise not even they were checked.
			j.add(NotChecked, Notice, OfCluster, j.clusterName(), "acl grant --help",
				protocol.Say("Only consumer groups were checked, because this user may not see the servers.")).onlyServers = true
		}
		j.recallUnchecked()
	case len(j.Nodes) == 0 && protocol.CodeOf(j.Fault) == protocol.NoPermission:
		add(NotChecked, Error, protocol.Say("The name servers refuse the request. Check the keys of the command. A console that runs alone needs those of an administrator, and --auth at all servers."))
	case !j.NoBrokers || j.refusing():
	case j.Fault != nil:
		cause := protocol.Say("The state of the brokers is unknown, because the name servers do not respond or know none.")
		add(NotChecked, Error, cause.And(protocol.Verbatim("("+j.Fault.Error()+")")))
	default:
		add(NoMaster, Error, protocol.Say("No broker is registered at the name servers."))
	}
}

// recallUnchecked adds what the server that judges has found, for a caller that can check only groups itself.
func (j *judgement) recallUnchecked() {
	h, current := HistoryIn(j.Reports)
	for _, e := range h {
		if current && (e.Scope != OfGroup || e.Kind == MessagesLost) && e.Until.IsZero() {
			j.list = append(j.list, e.Finding)
		}
	}
	if slices.ContainsFunc(j.Reports, func(r Report) bool { return r.ClusterFault }) {
		j.add(NotChecked, Warning, OfCluster, j.clusterName(), "status", hiddenCause())
	}
}

// nameServers adds the name servers that do not respond, and the brokers that they refuse.
func (j *judgement) nameServers() {
	clashes := map[string]string{}
	for _, s := range j.NameServers {
		for name := range s.Clashes {
			clashes[s.Clashes.Get(name)] = name
		}
		switch {
		case s.Untrusted != nil:
			j.untrusted(OfCluster, s.Addr, s.Untrusted)
		// Controllers report their servers themselves, perhaps under other addresses.
		case !s.Responds && j.State == nil && len(j.Nodes) > 0:
			j.add(ServerDown, Warning, OfCluster, s.Addr, describeCluster,
				protocol.Say("The name server at %s does not respond.", s.Addr)).grace = restartGrace
		}
	}
	j.unregisteredBrokers()
	for _, addr := range admin.SortedKeys(clashes) {
		j.add(NameClash, Warning, OfCluster, addr, describeCluster,
			protocol.Say("%s is refused, because another cluster has the name %s: give it another brokerName", addr, clashes[addr]))
	}
}

// unregisteredBrokers adds the name servers that lack broker groups which another one has.
func (j *judgement) unregisteredBrokers() {
	var all []string
	for _, s := range j.NameServers {
		all = append(all, s.Groups[j.Cluster]...)
	}
	slices.Sort(all)
	all = slices.Compact(all)
	for _, s := range j.NameServers {
		known := func(name string) bool { return slices.Contains(s.Groups[j.Cluster], name) || s.Clashes.Has(name) }
		if lacking := slices.DeleteFunc(slices.Clone(all), known); s.Groups != nil && len(lacking) > 0 {
			j.add(Unregistered, Warning, OfCluster, s.Addr, describeCluster,
				protocol.Say("The name server at %s lacks brokers that another one has: %s. Its clients neither send to their queues nor read them. Add it to the namesrvAddr of these brokers.",
					s.Addr, admin.FirstOf(lacking))).grace = restartGrace
		}
	}
}

// missingBrokers adds the brokers that are no longer registered, and the broker groups without a master.
func (j *judgement) missingBrokers() {
	for _, b := range j.Missing {
		title := titleOf(b.Node)
		var f *Finding
		switch {
		case j.explained(b.Name, b.Addr), j.isAtBrokenLink(b.Addr):
			continue
		case b.NoMaster && !j.hasMasterAtBrokenLink(b.Name):
			f = j.add(NoMaster, Error, OfCluster, b.Name, describeCluster,
				protocol.Say("Broker %s at %s has been missing for %s, and its group has no master that responds.", title, b.Addr, protocol.Since(b.Seen)))
		default:
			f = j.add(ServerDown, Warning, OfCluster, b.Addr, describeCluster,
				protocol.Say("Broker %s at %s has been missing for %s. Its group still has a master.", title, b.Addr, protocol.Since(b.Seen)))
		}
		f.Since, f.grace = b.Seen, restartGrace
	}
	for _, name := range slices.Concat(j.Masterless, j.Absent) {
		if j.Mirror == nil && !j.explained(name, "") && !j.hasMasterAtBrokenLink(name) {
			j.masterless(name)
		}
	}
}

// masterless adds a broker group without a master. If no controller elects another one, it has none while that one restarts.
func (j *judgement) masterless(group string) {
	grace := restartGrace
	var remedy *protocol.Phrase
	switch {
	case j.State != nil || j.Elected:
		grace = electionGrace
		remedy = protocol.Say("'goddard cluster elect %s' shows its brokers, and the log of the leader says why none is elected.", group)
	case slices.Contains(j.Absent, group):
		remedy = protocol.Say("None of its brokers runs: start one, or retire the group with 'goddard broker forget'.")
	default:
		remedy = protocol.Say("Start it. If it is lost, run 'goddard config set brokerRole=SYNC_MASTER --broker HOST:PORT' for a slave.")
	}
	j.add(NoMaster, Error, OfCluster, group, describeCluster, protocol.Say("The group %s has no master.", group).And(remedy)).grace = grace
}

// brokers adds what is wrong with the registered brokers.
func (j *judgement) brokers() {
	for i := range j.Nodes {
		n := &j.Nodes[i]
		switch title := titleOf(n.Node); {
		case n.Refused:
			j.add(NotChecked, Error, OfBroker, n.Addr, "acl refusals", protocol.Say("Broker %s at %s refuses the credentials.", title, n.Addr))
		case n.Untrusted != nil:
			j.untrusted(OfBroker, n.Addr, n.Untrusted)
		case n.Table != nil:
			j.sends(n, title)
			j.tier(n, title)
			j.neededSlaves(n)
			j.diverged(n)
		case !j.explained(n.Name, n.Addr) && !j.isAtBrokenLink(n.Addr):
			j.add(ServerDown, Error, OfBroker, n.Addr, describeCluster, protocol.Say("Broker %s at %s does not respond.", title, n.Addr)).grace = restartGrace
		}
	}
}

// failedFor is how long a broker is reported after a send has failed there.
const failedFor = 10 * time.Minute

// sends adds the messages that a broker refuses.
func (j *judgement) sends(n *clusteradmin.NodeInfo, title *protocol.Phrase) {
	explained := j.explained(n.Name, n.Addr)
	if reason := n.Table[protocol.SendRefusalKey]; reason != "" && !explained {
		j.add(SendsRefused, Error, OfBroker, n.Addr, describeCluster, protocol.Say("%s refuses sends: %s", n.Name, reason))
	} else if last := j.lastFailedSend(n); time.Since(last) < failedFor && !explained {
		j.add(SendsFailed, Notice, OfBroker, n.Addr, "cluster events",
			protocol.Say("Broker %s refused messages %s ago: %d since its start.", title, protocol.Since(last), int64(n.Number("putMessageFailedTimes"))))
	}
}

// lastFailedSend returns when a send has last failed at a broker, or the zero time.
func (j *judgement) lastFailedSend(n *clusteradmin.NodeInfo) time.Time {
	if ms := int64(n.Number(protocol.FailedSendKey)); ms > 0 {
		return time.UnixMilli(ms)
	}
	return j.FailedAt[n.Addr]
}

// diverged adds a slave with a fixed role that has messages which its master lacks. Its master does not know of it.
func (j *judgement) diverged(n *clusteradmin.NodeInfo) {
	if reason := n.Table[protocol.DivergedKey]; reason != "" {
		j.add(ReplicaBehind, Error, OfBroker, n.Addr, describeCluster,
			protocol.Say("The slave %s of broker %s is not in sync.", n.Addr, n.Name).And(protocol.Verbatim("("+reason+")")))
	}
}

// neededSlaves adds a master with a fixed role that waits for more slaves than are connected. Name servers forget a slave that
// is down, so nothing else shows it.
func (j *judgement) neededSlaves(n *clusteradmin.NodeInfo) {
	i := slices.IndexFunc(j.Replicas, func(r clusteradmin.Replication) bool { return r.Addr == n.Addr })
	named := slices.ContainsFunc(j.Missing, func(b MissingBroker) bool { return b.Name == n.Name })
	if i < 0 || named {
		return
	}
	if connected, needed := len(j.Replicas[i].Connections), int(n.Number(protocol.NeededSlavesKey)); connected < needed {
		j.add(ServerDown, Warning, OfCluster, n.Name, describeCluster,
			protocol.Say("Slaves that are connected to the master of %s: %d of %d (inSyncReplicas). Sends get SLAVE_NOT_AVAILABLE.",
				n.Name, connected, needed)).grace = restartGrace
	}
}

// tierLateAfter is the delay from which uploads to the tiered store are reported.
const tierLateAfter = time.Minute

// tier adds a master that is late with its uploads to the tiered store.
func (j *judgement) tier(n *clusteradmin.NodeInfo, title *protocol.Phrase) {
	overdue, fault := time.Duration(n.Number(protocol.TierOverdueKey))*time.Millisecond, n.Table[protocol.TierFaultKey]
	if n.ID == protocol.MasterID && (fault != "" || overdue >= tierLateAfter) {
		since := time.Now().Add(-overdue)
		cause := protocol.Say("Broker %s is %s late with its uploads to the tiered store. Its disk fills up meanwhile.", title, protocol.Since(since))
		if fault != "" {
			cause = cause.And(protocol.Verbatim(fault))
		}
		f := j.add(TierLate, Warning, OfBroker, n.Addr, describeCluster, cause)
		f.Since, f.grace = since, tierLateAfter
	}
}
