// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"cmp"
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// disk is the disk of a server, which all its brokers share.
type disk struct {
	server  string // is the address of the broker if no controller knows its server
	brokers []*clusteradmin.NodeInfo
}

// disks adds the disks that are nearly full, or too small.
func (j *judgement) disks() {
	for _, d := range j.sharedDisks() {
		j.diskUsage(d)
	}
	for _, r := range j.Reports {
		if r.SmallDisk != "" {
			j.add(DiskTooSmall, Warning, OfBroker, r.Addr, describeCluster,
				protocol.Say("The disk of the server at %s is too small, so sends can stop for good: %s", r.Addr, r.SmallDisk))
		}
	}
}

// sharedDisks groups the brokers that have responded by their servers.
func (f *Facts) sharedDisks() (disks []disk) {
	serverOf := map[string]string{}
	if f.State != nil {
		for _, g := range f.State.Groups {
			for _, b := range g.Brokers {
				serverOf[b.Addr] = b.Server
			}
		}
	}
	for i := range f.Nodes {
		n := &f.Nodes[i]
		if n.Table == nil {
			continue
		}
		server := cmp.Or(serverOf[n.Addr], n.Addr)
		at := slices.IndexFunc(disks, func(d disk) bool { return d.server == server })
		if at < 0 {
			at = len(disks)
			disks = append(disks, disk{server: server})
		}
		disks[at].brokers = append(disks[at].brokers, n)
	}
	return disks
}

// Room returns how many more bytes the cluster can store, counting one replica, until its first disk reaches the critical
// level. It assumes that all broker groups grow alike. The result is false if no broker reports the size of its disk.
func (f *Facts) Room() (bytes float64, known bool) {
	groups := map[string]bool{}
	for i := range f.Nodes {
		groups[f.Nodes[i].Name] = true
	}
	bytes = math.Inf(1)
	for _, d := range f.sharedDisks() {
		n := d.brokers[0]
		if size := n.Number(protocol.DiskSizeKey); size > 0 {
			_, critical := diskLevels(n)
			room := max(n.Number(protocol.DiskFreeKey)-(1-critical)*size, 0)
			bytes = min(bytes, room*float64(len(groups))/float64(len(d.brokers)))
		}
	}
	return bytes, !math.IsInf(bytes, 1)
}

func (d disk) owner() *protocol.Phrase {
	if len(d.brokers) > 1 {
		return protocol.Say("server %s", d.server)
	}
	return protocol.Say("broker %s", titleOf(d.brokers[0].Node))
}

// sameDisk is how much two measurements of one disk may differ.
const sameDisk = 0.02

// diskUsage adds a disk that is nearly full. That needs no person while retention keeps room by removing consumed messages.
func (j *judgement) diskUsage(d disk) {
	first := d.brokers[0]
	owner := d.owner()
	var used, data float64
	var keepsRoom bool
	for _, n := range d.brokers {
		used = max(used, n.Number("commitLogDiskRatio"))
		data = max(data, n.Number("consumeQueueDiskRatio"))
		keepsRoom = keepsRoom || n.Table[protocol.KeepsRoomKey] != ""
	}
	if data > used+sameDisk { // The log has a disk of its own.
		used, owner = data, protocol.Say("the data directory of %s", owner)
	}
	add := func(severity Severity, cause *protocol.Phrase) {
		j.add(DiskFull, severity, OfBroker, first.Addr, describeCluster, cause)
	}
	switch warning, critical := diskLevels(first); {
	case used < warning:
	case keepsRoom:
		add(Notice, protocol.Say("The disk of %s is %d %% full. Above %d %%, consumed messages are removed before they expire.",
			owner, percent(used), percent(critical)))
	case used >= critical:
		add(Error, protocol.Say("The disk of %s is %d %% full. It will refuse messages.", owner, percent(used)))
	default:
		add(Warning, protocol.Say("The disk of %s is %d %% full.", owner, percent(used)))
	}
}

func percent(part float64) int { return int(math.RoundToEven(100 * part)) }

// diskLevels returns the used parts of its disk from which a broker is reported with a warning, and with an error. A broker
// that does not report its levels is taken to have RocketMQ's defaults.
func diskLevels(n *clusteradmin.NodeInfo) (warning, critical float64) {
	return cmp.Or(n.Number(protocol.DiskWarningKey), 75) / 100, cmp.Or(n.Number(protocol.DiskCriticalKey), 85) / 100
}
