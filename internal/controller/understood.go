// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// A controller refuses raft entries of a kind that it does not know. So the leader proposes those of format 3 only when all controllers
// have reported this format in their raft messages. The first one begins the metadata. From then on, older servers cannot take part.

import (
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// allUnderstand returns an error that names the controllers that may not understand entries of format 3. It is called at the leader, on the
// goroutine of consensus.
func (c *Controller) allUnderstand() error {
	if c.state.Metadata != nil {
		return nil
	}
	var steps []string
	for _, n := range c.state.Nodes {
		switch format := c.formats[n.ID]; {
		case n.ID == c.storage.nodeID:
		case format == 0:
			steps = append(steps, fmt.Sprintf("start %s or remove it with 'goddard cluster remove'", n.Addr))
		case format < dataformat.Metadata:
			steps = append(steps, "upgrade "+n.Addr)
		}
	}
	if len(steps) > 0 {
		return protocol.Errorf(protocol.ControllerInvalidRequest, "not all servers are known to understand data format %d: %s", dataformat.Metadata, strings.Join(steps, "; "))
	}
	return nil
}

// heardFormat stores the format in a raft message of a controller.
func (c *Controller) heardFormat(id uint64, reported int) {
	if c.formats == nil || len(c.formats) > 2*maxNodes { // the members report it again
		c.formats = map[uint64]int{}
	}
	c.formats[id] = dataformat.Reported(reported)
}

// checkJoiningFormat returns an error if a server that reports a format could not read the raft log.
func (c *Controller) checkJoiningFormat(q *protocol.ControllerJoinRequest) error {
	if dataformat.Reported(q.Format) >= c.requiredFormat() {
		return nil
	}
	return protocol.Errorf(protocol.ControllerInvalidRequest, "the cluster uses data format %d: upgrade %s to the version of Goddard that the other servers have", c.requiredFormat(), q.Addr)
}
