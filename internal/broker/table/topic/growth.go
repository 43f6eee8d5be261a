// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

// How changes of a topic treat protocol.AttrGrowth. Package growth describes that attribute.

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// beginGrowth is the key in Changes that makes a larger number of queues a growth. Its value is the time to settle.
const beginGrowth = "+" + protocol.AttrGrowth

// Growing returns a copy of the changes that begins a growth with a time to settle, or none if that time is 0. It drops
// what a request says about the attribute, which tools may copy from another topic.
func (c Changes) Growing(settle time.Duration) Changes {
	own := Changes{}
	maps.Copy(own, c)
	delete(own, "-"+protocol.AttrGrowth)
	delete(own, beginGrowth)
	if settle > 0 {
		own[beginGrowth] = settle.String()
	}
	return own
}

// updateGrowth corrects protocol.AttrGrowth in the next settings of a topic. before is nil for a new topic.
func updateGrowth(before *Config, next *protocol.TopicConfig, changes Changes) error {
	if before == nil || next.WriteQueueNums == before.WriteQueueNums {
		return nil
	}
	settle, err := protocol.ParseSettle(changes[beginGrowth])
	if err != nil { // The keys move, so the queues have no parents any more.
		delete(next.Attributes, protocol.AttrGrowth)
		return nil
	}
	earlier := protocol.GrowthOf(before.Attributes)
	if earlier.Unfinished() || protocol.IsNumbered(before.Attributes) || !protocol.Multiplies(before.WriteQueueNums, next.WriteQueueNums) {
		return protocol.Errorf(protocol.SystemError, "%s: the queues of topic %s were changed meanwhile",
			protocol.ErrWouldReorder, next.TopicName)
	}
	step := protocol.GrowthStep{From: before.WriteQueueNums, Phase: protocol.GrowthSettling, Settle: settle}
	next.Attributes[protocol.AttrGrowth] = append(earlier, step).String()
	return nil
}

// keepGrowth returns the settings of a definition, with the phase and the ends that only this broker may know yet. old
// is nil for a new topic.
func keepGrowth(old *Config, defined *protocol.TopicConfig) *protocol.TopicConfig {
	if old == nil || old.Growth == nil {
		return defined
	}
	growth := protocol.GrowthOf(defined.Attributes)
	switch {
	case defined.WriteQueueNums == old.WriteQueueNums:
		growth = old.Growth
	case len(growth) != len(old.Growth)+1 || old.Growth.Unfinished():
		return defined
	default:
		growth = append(slices.Clone(old.Growth), growth.Last())
	}
	return withGrowth(defined, growth)
}

func withGrowth(c *protocol.TopicConfig, g protocol.Growth) *protocol.TopicConfig {
	next := c.Clone()
	if next.Attributes == nil {
		next.Attributes = map[string]string{}
	}
	next.Attributes[protocol.AttrGrowth] = g.String()
	return next
}

// AdvanceGrowth replaces the latest growth of a topic, unless the topic no longer has the growths that it had in seen. It
// blocks until the topic's present settings are on disk and the slaves have them. Errors are those of Update.
func (t *Table) AdvanceGrowth(seen *Config, step protocol.GrowthStep) (err error) {
	var n uint64
	t.mu.Lock()
	if now := t.names.Get(seen.TopicName); now.SameGrowth(seen) && now.Growth.Last().Phase != step.Phase {
		growth := slices.Clone(now.Growth)
		growth[len(growth)-1] = step
		n = t.putLocked(newConfig(withGrowth(&now.TopicConfig, growth)))
	}
	t.mu.Unlock()
	if n != 0 {
		err = t.settle(n, seen.TopicName)
	}
	return cmp.Or(err, t.committed())
}

// SameGrowth reports whether two versions of a topic's settings are in the same phase of the same growth. Either may be nil.
func (c *Config) SameGrowth(other *Config) bool {
	return c != nil && other != nil && c.Since == other.Since && c.WriteQueueNums == other.WriteQueueNums &&
		c.Attributes[protocol.AttrGrowth] == other.Attributes[protocol.AttrGrowth]
}
