// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"net/http"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/quota"
)

// The quota of the user applies to sends and receives over HTTP. Brokers see the console as their client, so they apply only the quota of
// the topic.

// withinQuota calls count with the quota of the user, if there are quotas, and turns its error into the status 429.
func (c *call) withinQuota(count func(p *quota.Pass, now time.Time) error) error {
	if c.users.directory.Guard() == nil || !c.cfg.Quotas.Active() {
		return nil
	}
	guard, caller, _ := c.caller()
	isAdmin := c.user.Role == manager && c.user.namespace == ""
	if !c.user.SingleSignOn() { // access control knows only local users
		isAdmin = guard.Unrestricted(caller)
	}
	p := c.cfg.Quotas.For(quota.Client{User: caller.User, Admin: isAdmin}, "")
	if err := count(&p, time.Now()); err != nil {
		return refused(http.StatusTooManyRequests, "%v", err)
	}
	return nil
}

// countSend returns an error if the user may not send a message now.
func (c *call) countSend(m *client.Message) error {
	size := len(m.Body) + len(m.Tag) + len(m.ShardingKey) + len(strings.Join(m.Keys, " "))
	for name, value := range m.Properties {
		size += len(name) + len(value)
	}
	return c.withinQuota(func(p *quota.Pass, now time.Time) error { return p.Send(1, size, now) })
}

// countDelivered counts bytes that the user has received.
func (c *call) countDelivered(bytes int) {
	_ = c.withinQuota(func(p *quota.Pass, now time.Time) error {
		p.Delivered(bytes, now)
		return nil
	})
}
