// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// upkeep adds failed and late backups, faults of certificates, missing or unequal access control, and an unfinished upgrade.
func (j *judgement) upkeep() {
	for _, b := range j.Backups {
		if reason := b.Failure(); reason != "" {
			j.add(BackupFailed, Warning, OfCluster, b.URL, "backup status", protocol.Say("The last backup to %s has failed: %s", b.URL, reason))
		}
		if b.Late {
			j.add(BackupLate, Warning, OfCluster, b.URL, "backup status", protocol.Say("The backups to %s are late.", b.URL))
		}
	}
	j.unconfirmedOwners()
	j.certificates()
	j.openServers()
	j.plainLogins()
	if open := accessadmin.Unprotected(j.Nodes); len(open) > 0 {
		cause := protocol.Say("Access control is not enforced at %s, unlike at the other brokers. Start these servers with --auth.", strings.Join(open, ", "))
		j.add(Unprotected, Warning, OfCluster, j.clusterName(), describeCluster, cause).grace = deploymentGrace
	}
	i := slices.IndexFunc(j.Nodes, func(n clusteradmin.NodeInfo) bool {
		finished := n.Number(protocol.FinishedFormatKey)
		return n.ID == protocol.MasterID && finished > 0 && finished < n.Number(protocol.FormatKey)
	})
	if i >= 0 && j.Mirror == nil { // A mirror takes the format of its source.
		j.add(UpgradeOpen, Notice, OfCluster, j.clusterName(), "cluster upgrade finish",
			protocol.Say("The upgrade is not finished: the previous version can run again, and features of data format %d wait. When all servers run the new version, run 'goddard cluster upgrade finish'.",
				int(j.Nodes[i].Number(protocol.FormatKey))))
	}
}

// openServers adds one finding for the servers that serve everybody in the network.
func (j *judgement) openServers() {
	reports := slices.Clone(j.Reports)
	for _, s := range j.NameServers {
		reports = append(reports, Report{Addr: s.Addr, Open: s.Open != "", OpenByChoice: s.Open == "true"})
	}
	var unchosen []string
	for _, r := range reports {
		if r.Open && !r.OpenByChoice {
			unchosen = append(unchosen, r.Addr)
		}
	}
	slices.Sort(unchosen)
	if len(unchosen) > 0 {
		j.add(OpenToNetwork, Warning, OfCluster, j.clusterName(), "doctor",
			protocol.Say("Whoever reaches %s can read and delete everything. Start with --auth, or with --auth=off if you trust the network.",
				strings.Join(unchosen, ", ")))
	} else if slices.ContainsFunc(reports, func(r Report) bool { return r.Open }) {
		j.add(OpenToNetwork, Notice, OfCluster, j.clusterName(), "doctor",
			protocol.Say("With --auth=off, whoever reaches the servers can read and delete everything."))
	}
}

// unconfirmedOwners adds the masters that would delete old tiered objects or backups if they knew that these are theirs.
func (j *judgement) unconfirmedOwners() {
	prunes := slices.ContainsFunc(j.Backups, func(b clusteradmin.BackupArchive) bool { return b.Keep > 0 })
	for i := range j.Nodes {
		n := &j.Nodes[i]
		deletes := prunes || n.Table[protocol.TierBytesKey] != ""
		if deletes && n.ID == protocol.MasterID && n.Table[protocol.UnconfirmedKey] != "" {
			j.add(Unconfirmed, Warning, OfBroker, n.Addr, "cluster declare --original --data DIRECTORY",
				protocol.Say("Broker %s has a new address, and may run on a disk snapshot, so it deletes no tiered objects or old backups. Stop its server, and declare it the original, or with --copy a copy.", n.Name))
		}
	}
}

// mirrorLateAfter is the lag from which a copy is reported, as by the alert GoddardMirrorBehind.
const mirrorLateAfter = time.Minute

// mirror adds what keeps a mirror from being current.
func (j *judgement) mirror() {
	const command = "mirror status"
	for _, m := range j.Conflicts {
		j.add(MirrorConflict, Error, OfCluster, m.Name, command, protocol.Say("Conflict of two sites in %s: %s", m.Name, m.Conflict))
	}
	if j.Mirror == nil {
		return
	}
	behind := func(subject string, cause *protocol.Phrase) {
		j.add(MirrorBehind, Warning, OfCluster, subject, command, cause).grace = restartGrace
	}
	if j.Mirror.Unfinished() {
		behind(j.clusterName(), protocol.Say("A cut-over is not finished, and clients may depend on both sites."))
	}
	for _, f := range j.Mirror.Faults {
		behind(f.Server, protocol.Say("Server %s of the mirror: %s", f.Server, f.Reason))
	}
	for _, m := range j.Mirror.Copies {
		for _, l := range m.Lacks {
			behind(m.Server, protocol.Say("The copy of %s at %s cannot take over: %s", m.Name, m.Server, l.Text))
		}
		switch {
		case m.State == protocol.MirrorStopped:
			j.add(MirrorStopped, Error, OfCluster, m.Name, command, protocol.Say("The copy of %s at %s has stopped: %s", m.Name, m.Server, m.Reason))
		case m.State == protocol.MirrorConnecting:
			behind(m.Server, protocol.Say("The copy of %s at %s cannot read the source: %s", m.Name, m.Server, m.Reason))
		case m.State == protocol.MirrorCopying && len(m.Lacks) == 0:
			behind(m.Server, protocol.Say("The copy of %s at %s is not complete yet.", m.Name, m.Server))
		case m.State == protocol.MirrorFollowing && m.LagMillis > mirrorLateAfter.Milliseconds():
			behind(m.Server, protocol.Say("The copy of %s at %s is %d seconds behind the source.", m.Name, m.Server, m.LagMillis/1000))
		}
	}
}
