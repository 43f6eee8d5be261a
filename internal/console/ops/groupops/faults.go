// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

import (
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/watch"
)

// FaultText returns the description of a fault.
func FaultText(c *api.Call, f watch.GroupFault) string {
	if f.Rates == nil {
		return f.Text
	}
	text := c.Say("The group falls behind in topic %s at %s.", f.Topic, f.Broker) + " " +
		c.Say("Messages arrive faster than they are consumed: %s per second in, %s out.", display.Rate(f.Rates.In), display.Rate(f.Rates.Out))
	if !f.Rates.Hindered {
		text += " " + c.Say("More members or faster handlers help.")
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
		return FaultText(c, *s.FoundFault(name))
	case s.Idle(name):
		return c.Say("The group has unread messages, but consumes nothing.")
	}
	return ""
}
