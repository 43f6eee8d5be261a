// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"cmp"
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
		j.diskFaults(d)
	}
	for _, r := range j.Reports {
		if r.SmallDisk != "" {
			j.add(DiskTooSmall, Warning, OfBroker, r.Addr, describeCluster,
				j.Say("The disk of the server at %s is too small, so sends can stop for good: %s", r.Addr, r.SmallDisk))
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

func (j *judgement) ownerOf(d disk) string {
	if len(d.brokers) > 1 {
		return j.Say("server %s", d.server)
	}
	return j.Say("broker %s", j.Node(d.brokers[0].Title()))
}

// diskFaults adds a disk that keeps deleted files, or has few inodes left.
func (j *judgement) diskFaults(d disk) {
	reporting := func(key string) int {
		return slices.IndexFunc(d.brokers, func(n *clusteradmin.NodeInfo) bool { return n.Table[key] != "" })
	}
	addr := d.brokers[0].Addr
	if reporting(protocol.CannotFreeKey) >= 0 {
		j.add(SpaceNotFreed, Error, OfBroker, addr, describeCluster,
			j.Say("Something keeps deleted files on the disk of %s, so old messages stay and the disk fills up. Delete the snapshots of the file system, or end the program that has the files open.", j.ownerOf(d)))
	}
	if i := reporting(protocol.FewInodesKey); i >= 0 {
		j.add(FewInodes, Warning, OfBroker, addr, "doctor",
			j.Say("The disk of %s has %d free inodes. Without one, sends fail with \"no space left on device\". Delete files of other programs.",
				j.ownerOf(d), int64(d.brokers[i].Number(protocol.FewInodesKey))))
	}
}

// sameDisk is how much two measurements of one disk may differ.
const sameDisk = 0.02

// diskUsage adds a disk that is nearly full. That needs no person while retention keeps room by removing consumed messages.
func (j *judgement) diskUsage(d disk) {
	first := d.brokers[0]
	owner := j.ownerOf(d)
	var used, data float64
	var keepsRoom bool
	for _, n := range d.brokers {
		used = max(used, n.Number("commitLogDiskRatio"))
		data = max(data, n.Number("consumeQueueDiskRatio"))
		keepsRoom = keepsRoom || n.Table[protocol.KeepsRoomKey] != ""
	}
	if data > used+sameDisk { // The log has a disk of its own.
		used, owner = data, j.Say("the data directory of %s", owner)
	}
	add := func(severity Severity, cause string) {
		j.add(DiskFull, severity, OfBroker, first.Addr, describeCluster, cause)
	}
	switch warning, critical := diskLevels(first); {
	case used < warning:
	case keepsRoom:
		add(Notice, j.Say("The disk of %s is %.0f %% full. Above %.0f %%, consumed messages are removed before they expire.", owner, 100*used, 100*critical))
	case used >= critical:
		add(Error, j.Say("The disk of %s is %.0f %% full. It will refuse messages.", owner, 100*used))
	default:
		add(Warning, j.Say("The disk of %s is %.0f %% full.", owner, 100*used))
	}
}

// diskLevels returns the used parts of its disk from which a broker is reported with a warning, and with an error. A broker
// that does not report its levels is taken to have RocketMQ's defaults.
func diskLevels(n *clusteradmin.NodeInfo) (warning, critical float64) {
	return cmp.Or(n.Number(protocol.DiskWarningKey), 75) / 100, cmp.Or(n.Number(protocol.DiskCriticalKey), 85) / 100
}
