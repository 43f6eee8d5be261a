// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

import (
	"cmp"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin/groupcause"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// FaultText returns the description of a fault.
func FaultText(c *api.Call, f *groupcause.Cause) string {
	switch {
	case f.Hangs:
		return c.Say("The handler of member %s has not returned from an earlier message. Skipping does not help: the member needs a restart.",
			f.StuckMember())
	case len(f.Blockers) > 0:
		return blockersText(c, f.Blockers)
	case f.Silent != "":
		return silentText(c, f.Silent)
	case f.Unpolled:
		return c.Say("Member %s is a pull consumer that owns queues of topic %s, but shows no sign of polling them. Poll and commit in the application, or remove that consumer from the group.",
			f.StuckMember(), f.Topic)
	case f.Kind == protocol.FaultMemberMissesBroker:
		return c.Say("Members that other brokers have are not connected to %s, so messages are consumed twice or not at all: %s.",
			f.Broker, strings.Join(f.Clients, ", ")) + " " +
			c.Say("Check the firewall between them and that broker, and the address that it advertises.")
	case f.Kind == protocol.FaultUnassignedQueue:
		return c.Say("The members choose their queues themselves, and leave out some of topic %s at %s. Messages that wait there: %d.",
			f.Topic, strings.Join(f.Brokers(), ", "), f.Waiting) + " " +
			c.Say("Restart the job with all queues, or let it discover new ones.")
	case f.Rates == nil:
		return f.Text
	}
	text := c.Say("The group falls behind in topic %s at %s.", f.Topic, strings.Join(f.Brokers(), ", ")) + " " +
		c.Say("Messages arrive faster than they are consumed: %s per second in, %s out.", display.Rate(f.Rates.In), display.Rate(f.Rates.Out))
	if !f.Rates.Hindered {
		text += " " + c.Say("More members or faster handlers help.")
	}
	return text
}

func silentText(c *api.Call, member string) string {
	return c.Say("Member %s does not respond, so its messages wait. Its process may be frozen or cut off: restart it.", member)
}

// blockersText names the first of the messages that block a group. Only a user who may read its topic gets its key, id and age.
func blockersText(c *api.Call, blockers []groupcause.Blocker) string {
	b := &blockers[0]
	text := c.Say("The group does not get past the message at %s of topic %s.", b.Place().String(), b.Topic)
	if b.Client != "" {
		text = c.Say("Member %s does not get past the message at %s of topic %s.", b.Client, b.Place().String(), b.Topic)
	}
	if !b.Stored.IsZero() && c.MayRead(b.Topic) {
		text += " " + c.Say("Key: %s, id: %s, age: %s.", cmp.Or(b.ShortKey(), "–"), b.ShortID(), c.Since(b.Stored))
	}
	if len(blockers) > 1 {
		text += " " + c.Say("Further blocking messages: %d.", len(blockers)-1)
	}
	return text
}

// faultOf returns what is wrong with a group, "" if nothing is. The list of problems has the same groups.
func faultOf(c *api.Call, name string) string {
	s := c.Snap
	switch {
	case s.Stopped(name):
		return c.Say("Consumption is disabled in the settings of the group.")
	case s.FoundFault(name) != nil:
		return FaultText(c, s.FoundFault(name))
	case s.Idle(name):
		return c.Say("The group has unread messages, but consumes nothing.")
	}
	return ""
}
