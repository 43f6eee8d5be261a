// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/auth"
)

// Brokers see the console as their client, so the console records the activity of its users itself.

// actorOf returns what records the actions of the user of a call.
func (c *Call) actorOf() activity.Actor {
	guard := c.Users.Directory.Guard()
	if c.User.SingleSignOn() { // Access control knows only local users.
		return guard.Activity().Actor(activity.Identity{User: c.User.Name, Namespace: c.User.Namespace}).At(c.Remote.Addr())
	}
	return guard.Actor(auth.Caller{Addr: c.Remote, User: c.User.Name, KeyID: c.User.KeyID})
}

// Did records that the user has sent or got messages of a topic.
func (c *Call) Did(action activity.Action, topic string, messages int) {
	c.actor.Add(action, []byte(topic), messages)
}

// WithMessages is implemented by results that show messages. Operations call each other, so only the final result counts.
type WithMessages interface {
	// RecordActivity calls Call.Did for the messages.
	RecordActivity(c *Call)
}
