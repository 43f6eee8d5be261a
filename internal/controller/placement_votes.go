// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"slices"
	"time"
)

// allResponded reports whether controllers have responded just now. A vote that moves while one has failed could cost
// the majority.
func (ms *membership) allResponded(now time.Time, ids []uint64) bool {
	return !slices.ContainsFunc(ids, func(id uint64) bool { return !ms.responds(now, id) })
}

// spreadVotes returns a controller that should vote instead of another one, so that fewer votes fail with a rack; none
// if the racks have about equally many. The first one of voters stays. learners could vote. p may be nil.
func (p *Placement) spreadVotes(voters, learners []uint64) (add, remove []uint64) {
	if p == nil || len(voters) < 3 || len(learners) == 0 {
		return nil, nil
	}
	rackOf := func(id uint64) string {
		if s := p.server(nodeName(id)); s != nil && s.Rack != "" {
			return s.Rack
		}
		return " " + nodeName(id) // names of racks have no spaces
	}
	votes := map[string]int{}
	for _, id := range voters {
		votes[rackOf(id)]++
	}
	byVotes := func(a, b uint64) int { return cmp.Compare(votes[rackOf(a)], votes[rackOf(b)]) }
	// One that has just joined may be in any rack.
	known := slices.DeleteFunc(slices.Clone(learners), func(id uint64) bool {
		s := p.server(nodeName(id))
		return s == nil || s.Leaving
	})
	if len(known) == 0 {
		return nil, nil
	}
	from, to := slices.MaxFunc(voters[1:], byVotes), slices.MinFunc(known, byVotes)
	if votes[rackOf(from)]-votes[rackOf(to)] < 2 {
		return nil, nil
	}
	return []uint64{to}, []uint64{from}
}
