// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// variant is a set of subscriptions, with the client ids of the members that have it.
type variant struct {
	subs    []*protocol.SubscriptionData
	clients []string
}

// variantsLocked returns the value of Consumers.variants.
func (g *consumerGroup) variantsLocked() (variants []variant) {
	indexOf := map[uint64]int{}
	for _, c := range g.members {
		if c.settings.Model == protocol.Broadcasting {
			continue
		}
		i, known := indexOf[c.hash]
		if !known {
			i = len(variants)
			indexOf[c.hash] = i
			variants = append(variants, variant{subs: c.subs})
		}
		variants[i].clients = append(variants[i].clients, c.ID)
	}
	return variants
}

// DifferentFilters returns one subscription for each filter with which the members share the messages of a topic, in
// no order. It returns nil unless there are at least two. Members that are away count, but those that the settings g
// list as paused do not. The receiver may be nil.
func (c *Consumers) DifferentFilters(g *Config, topic string) []*protocol.SubscriptionData {
	if c == nil || len(c.variants) < 2 {
		return nil
	}
	isActive := func(clientID string) bool { return !c.Paused(g, clientID) }
	var found []*protocol.SubscriptionData
	seen := map[string]bool{}
	for _, v := range c.variants {
		s := subscriptionTo(v.subs, topic)
		if s == nil || !slices.ContainsFunc(v.clients, isActive) {
			continue
		}
		if text := expression(s); !seen[text] {
			seen[text] = true
			found = append(found, s)
		}
	}
	if len(found) < 2 {
		return nil
	}
	return found
}

// subscriptionTo returns the subscription to a topic in a list, or nil.
func subscriptionTo(subs []*protocol.SubscriptionData, topic string) *protocol.SubscriptionData {
	for _, s := range subs {
		if s.Topic == topic {
			return s
		}
	}
	return nil
}
