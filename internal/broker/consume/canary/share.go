// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// The shares of lanes that take a percentage.

import (
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
)

// hasExactShares returns split.Lane.Exact for a new lane of a base. A family keeps its calculation while it has lanes,
// because another calculation would move keys between the groups.
func (s *Service) hasExactShares(base string) bool {
	lanes := s.view().lanesOf(base)
	return len(lanes) == 0 || lanes[0].Lane.Exact
}

// bucketsFor returns the buckets of a lane for a rule. The lane keeps the buckets that it has, and takes none from
// another lane. So it gets too few if the shares add up to more than 100.
func (s *Service) bucketsFor(e *entry, rule split.Rule) (buckets []int) {
	if !e.Lane.Exact {
		return nil
	}
	if p := e.last(); p.Open && len(p.Buckets) >= rule.Percent {
		return p.Buckets[:rule.Percent]
	}
	taken := map[int]bool{}
	for _, other := range s.view().lanesOf(e.base()) {
		if other.name() == e.name() {
			continue
		}
		for _, bucket := range s.reservedBuckets(other) {
			taken[bucket] = true
		}
	}
	candidates := slices.Clone(e.last().Buckets)
	for bucket := range split.Buckets {
		candidates = append(candidates, bucket)
	}
	for _, bucket := range candidates {
		if !taken[bucket] && len(buckets) < rule.Percent {
			taken[bucket] = true
			buckets = append(buckets, bucket)
		}
	}
	return buckets
}

// reservedBuckets returns the buckets that a lane takes, or will take again after its fallback.
func (s *Service) reservedBuckets(e *entry) []int {
	p := e.last()
	g := s.d.Groups.Get(e.name())
	switch {
	case p.Open:
		return p.Buckets
	case e.Deleted || g == nil:
		return nil
	}
	return p.Buckets[:min(len(p.Buckets), g.Lane().Percent)]
}

// shareOf returns protocol.LaneStatus.Share for an active lane.
func (v *view) shareOf(e *entry) *float64 {
	p := e.last()
	switch {
	case p.Rule.Filter != "":
		return nil
	case e.Lane.Exact:
		return new(float64(len(p.Buckets)))
	}
	share := float64(p.Rule.Percent)
	for _, other := range v.lanesOf(e.base()) {
		if other.Lane.Active() && other.last().Rank < p.Rank {
			share *= 1 - float64(other.rule().Percent)/100
		}
	}
	return new(math.Round(share*100) / 100)
}
