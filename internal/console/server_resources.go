// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"cmp"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/budget/usage"
)

// serverResources is the load of a server, as its brokers report it.
type serverResources struct {
	Address string     `json:"address" doc:"address of the server's controller, or of its broker if it has no controller"`
	CPU     *cpuUse    `json:"cpu,omitempty" doc:"processor use of the server's process; absent if the server gives no figure, and until it was measured twice"`
	Memory  *memoryUse `json:"memory,omitempty" doc:"memory use of the server's process; absent if the server gives no figure"`
	Disk    *diskUse   `json:"disk,omitempty" doc:"use of the fullest disk with a commit log; absent if the server gives no figure"`

	Measuring bool `json:"-"` // the server reports its processor time, so CPU is known after the next round
}

type cpuUse struct {
	Ratio float64 `json:"usedRatio" doc:"used share of all cores between the last two measurements, from 0 to 1"`
	Cores int     `json:"cores" doc:"number of cores that the process may use"`
}

type memoryUse struct {
	Used  int64 `json:"usedBytes" doc:"resident memory of the process without mapped files, in bytes"`
	Limit int64 `json:"limitBytes" doc:"memory limit of the server, in bytes; 0 if there is none"`
}

type diskUse struct {
	Ratio float64  `json:"usedRatio" doc:"used share of the disk, from 0 to 1"`
	Space []string `json:"-"` // see brokerRow.Space
}

// cpuReading is the processor time of a broker's process at one moment.
type cpuReading struct {
	at    time.Time
	total time.Duration
	use   *cpuUse // since the previous reading; nil if there is none
}

// setCPU adds the readings of the processor time to a snapshot.
func (w *clusterWatch) setCPU(s *snapshot) {
	s.CPU = map[string]cpuReading{}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.Table[usage.CPUTimeKey] == "" {
			continue
		}
		now := cpuReading{at: s.At, total: time.Duration(n.Number(usage.CPUTimeKey)) * time.Microsecond}
		before, known := cmp.Or(w.last, &snapshot{}).CPU[n.Addr]
		switch elapsed := now.at.Sub(before.at); {
		case !known || now.total < before.total: // the process is new
		case elapsed <= w.interval/2: // an extra round after a change is too short for an average
			now = before
		default:
			cores := max(n.Number(usage.CoresKey), 1)
			now.use = &cpuUse{min((now.total-before.total).Seconds()/elapsed.Seconds()/cores, 1), int(cores)}
		}
		s.CPU[n.Addr] = now
	}
}

// resources returns the load of each server. A broker that no controller knows counts as a server of its own.
func (c *call) resources() []serverResources {
	list := []serverResources{}
	entry := func(addr string) *serverResources {
		if i := slices.IndexFunc(list, func(r serverResources) bool { return r.Address == addr }); i >= 0 {
			return &list[i]
		}
		list = append(list, serverResources{Address: addr})
		return &list[len(list)-1]
	}
	serverOf := map[string]string{} // by the address of a broker
	if state := c.snap.State; state != nil {
		for _, server := range state.Servers {
			entry(server.Addr)
		}
		for _, g := range state.Groups {
			for _, b := range g.Brokers {
				serverOf[b.Addr] = b.Server
			}
		}
	}
	for i := range c.snap.Nodes {
		n := &c.snap.Nodes[i]
		c.addFigures(entry(cmp.Or(serverOf[n.Addr], n.Addr)), n)
	}
	for _, b := range c.snap.Known {
		if b.missing {
			entry(cmp.Or(serverOf[b.Address], b.Address))
		}
	}
	return list
}

// addFigures adds what a broker reports to the load of its server. All brokers of a server share one process.
func (c *call) addFigures(r *serverResources, n *clusteradmin.NodeInfo) {
	if reading, ok := c.snap.CPU[n.Addr]; ok {
		r.CPU = cmp.Or(r.CPU, reading.use)
		r.Measuring = true
	}
	if n.Table[usage.ResidentKey] != "" {
		r.Memory = &memoryUse{Used: int64(n.Number(usage.ResidentKey))}
		if report := usage.Decode(n.Table[usage.Key]); report != nil {
			r.Memory.Limit = report.Limit
		}
	}
	broker := c.brokerRow(n)
	hasDisk := n.Table["commitLogDiskRatio"] != "" && broker.Disk >= 0
	if hasDisk && (r.Disk == nil || broker.Disk > r.Disk.Ratio) {
		r.Disk = &diskUse{broker.Disk, broker.Space()}
	}
}
