// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Role is the role of a broker in its broker group.
type Role = role.Kind

// Roles.
const (
	AsyncMaster = role.AsyncMaster
	SyncMaster  = role.SyncMaster
	Slave       = role.Slave
)

// UseMasterID sets the id of a master to 0, as RocketMQ does: clients neither write to another id nor find a master there. It returns
// a warning if the configuration says otherwise, else "".
func (c *IdentityConfig) UseMasterID() (warning string) {
	if c.Role == Slave || c.ID == protocol.MasterID {
		return ""
	}
	warning = fmt.Sprintf("brokerId=%d is ignored: the id of a broker with brokerRole=%s is 0", c.ID, c.Role)
	c.ID = protocol.MasterID
	return warning
}

// RoleIdentity returns the role and the id of the broker.
func (c *IdentityConfig) RoleIdentity() role.Identity { return role.Identity{Kind: c.Role, ID: c.ID} }
