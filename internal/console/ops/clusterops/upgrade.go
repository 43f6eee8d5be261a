// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterops

import (
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// upgradeProblems returns a warning while a master understands a newer data format than its group may use.
func upgradeProblems(c *api.Call) []api.Problem {
	if c.Snap.Mirror != nil { // takes the format of its source
		return nil
	}
	for i := range c.Snap.Nodes {
		n := &c.Snap.Nodes[i]
		if finished, newest := n.Number(protocol.FinishedFormatKey), n.Number(protocol.FormatKey); n.ID == protocol.MasterID && finished > 0 && finished < newest {
			return []api.Problem{{Level: api.LevelWarning, Text: c.Say("The upgrade is not finished: the previous version can run again, and features of data format %d wait. When all servers run the new version, run 'goddard cluster upgrade finish'.", int(newest)), Path: "/brokers"}}
		}
	}
	return nil
}
