// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Role is the role of a broker in its replica group.
type Role = role.Kind

// Roles.
const (
	AsyncMaster = role.AsyncMaster
	SyncMaster  = role.SyncMaster
	Slave       = role.Slave
)

// masterID sets the id of a master to 0, as RocketMQ does: clients neither write to another id nor find a master there. It returns
// a warning if the configuration says otherwise, else "".
func (c *IdentityConfig) masterID() (warning string) {
	if c.Role == Slave || c.ID == protocol.MasterID {
		return ""
	}
	warning = fmt.Sprintf("brokerId=%d is ignored: the id of a broker with brokerRole=%s is 0", c.ID, c.Role)
	c.ID = protocol.MasterID
	return warning
}

func (c *IdentityConfig) role() role.Identity { return role.Identity{Kind: c.Role, ID: c.ID} }
