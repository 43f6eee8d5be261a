// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import "slices"

// unfinishedDependents returns the topics whose settings an earlier attempt of a deletion has removed. No other table knows them any more, but
// their queues may be left. The earlier attempt is abandoned if the name is used again before it resumes.
func (s *State) unfinishedDependents(d *Deletion) (names []string) {
	for _, earlier := range s.deletions.Pending() {
		if len(earlier.Dependents) == 0 {
			continue
		}
		if d.Group != "" && d.Group == earlier.Group || slices.ContainsFunc(d.Topics, func(name string) bool { return slices.Contains(earlier.Topics, name) }) {
			names = append(names, earlier.Dependents...)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), s.d.Topics.Exists)
}
