// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"net/http"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/apierror"
)

// The quota of the user applies to sends and receives over HTTP. Brokers see the console as their client, so they apply only the quota of
// the topic.

// WithinQuota calls count with the quota of the user, if there are quotas, and turns its error into the status 429.
func (c *Call) WithinQuota(count func(p *quota.Pass, now time.Time) error) error {
	if c.Users.Directory.Guard() == nil || !c.Quotas.Active() {
		return nil
	}
	guard, caller, _ := c.Caller()
	isAdmin := c.User.Role == account.Manager && c.User.Namespace == ""
	if !c.User.SingleSignOn() { // access control knows only local users
		isAdmin = guard.Unrestricted(caller)
	}
	p := c.Quotas.For(quota.Client{User: caller.User, Admin: isAdmin}, "")
	if err := count(&p, time.Now()); err != nil {
		return apierror.Refused(http.StatusTooManyRequests, "%v", err)
	}
	return nil
}

// SizeOf returns the bytes with which a message counts against a quota.
func SizeOf(m *client.Message) int {
	size := len(m.Body) + len(m.Tag) + len(m.ShardingKey) + len(strings.Join(m.Keys, " "))
	for name, value := range m.Properties {
		size += len(name) + len(value)
	}
	return size
}

// CountSend returns an error if the user may not send a message now.
func (c *Call) CountSend(m *client.Message) error {
	return c.WithinQuota(func(p *quota.Pass, now time.Time) error { return p.Send(1, SizeOf(m), now) })
}

// CountDelivered counts bytes that the user has received.
func (c *Call) CountDelivered(bytes int) {
	_ = c.WithinQuota(func(p *quota.Pass, now time.Time) error {
		p.Delivered(bytes, now)
		return nil
	})
}
