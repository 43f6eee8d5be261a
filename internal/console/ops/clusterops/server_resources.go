// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterops

import (
	"cmp"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/budget/usage"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/watch"
)

// ServerResources is the load of a server, as its brokers report it.
type ServerResources struct {
	Address string        `json:"address" doc:"address of the server's controller, or of its broker if it has no controller"`
	CPU     *watch.CPUUse `json:"cpu,omitempty" doc:"processor use of the server's process; absent if the server gives no figure, and until it was measured twice"`
	Memory  *MemoryUse    `json:"memory,omitempty" doc:"memory use of the server's process; absent if the server gives no figure"`
	Disk    *DiskUse      `json:"disk,omitempty" doc:"use of the fullest disk with a commit log; absent if the server gives no figure"`

	Measuring bool `json:"-"` // the server reports its processor time, so CPU is known after the next round
}

type MemoryUse struct {
	Used  int64 `json:"usedBytes" doc:"resident memory of the process without mapped files, in bytes"`
	Limit int64 `json:"limitBytes" doc:"memory limit of the server, in bytes; 0 if there is none"`
}

type DiskUse struct {
	Ratio float64  `json:"usedRatio" doc:"used share of the disk, from 0 to 1"`
	Space []string `json:"-"` // see brokerRow.Space
}

// Resources returns the load of each server. A broker that no controller knows counts as a server of its own.
func Resources(c *api.Call) []ServerResources {
	list := []ServerResources{}
	entry := func(addr string) *ServerResources {
		if i := slices.IndexFunc(list, func(r ServerResources) bool { return r.Address == addr }); i >= 0 {
			return &list[i]
		}
		list = append(list, ServerResources{Address: addr})
		return &list[len(list)-1]
	}
	serverOf := map[string]string{} // by the address of a broker
	if state := c.Snap.State; state != nil {
		for _, server := range state.Servers {
			entry(server.Addr)
		}
		for _, g := range state.Groups {
			for _, b := range g.Brokers {
				serverOf[b.Addr] = b.Server
			}
		}
	}
	for i := range c.Snap.Nodes {
		n := &c.Snap.Nodes[i]
		addFigures(c, entry(cmp.Or(serverOf[n.Addr], n.Addr)), n)
	}
	for _, b := range c.Snap.Known {
		if b.Missing {
			entry(cmp.Or(serverOf[b.Address], b.Address))
		}
	}
	return list
}

// addFigures adds what a broker reports to the load of its server. All brokers of a server share one process.
func addFigures(c *api.Call, r *ServerResources, n *clusteradmin.NodeInfo) {
	if reading, ok := c.Snap.CPU[n.Addr]; ok {
		r.CPU = cmp.Or(r.CPU, reading.Use)
		r.Measuring = true
	}
	if n.Table[usage.ResidentKey] != "" {
		r.Memory = &MemoryUse{Used: int64(n.Number(usage.ResidentKey))}
		if report := usage.Decode(n.Table[usage.Key]); report != nil {
			r.Memory.Limit = report.Limit
		}
	}
	broker := brokerRowOf(c, n)
	hasDisk := n.Table["commitLogDiskRatio"] != "" && broker.Disk >= 0
	if hasDisk && (r.Disk == nil || broker.Disk > r.Disk.Ratio) {
		r.Disk = &DiskUse{broker.Disk, broker.Space()}
	}
}
