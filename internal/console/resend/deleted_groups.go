// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package resend

import "slices"

// NoteDeletion notes that a group was deleted, for a console that has no copy of the cluster's metadata.
func (j *Jobs) NoteDeletion(group string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, x := range j.list {
		if x.Group == group {
			x.GroupDeleted = true
		}
	}
}

// ReplaysSinceCreation is like Replays, but leaves out the ended replays of a deleted group with the same name.
func (j *Jobs) ReplaysSinceCreation(group string) []JobState {
	deleted := j.store.GroupDeletedAt(group)
	return slices.DeleteFunc(j.Replays(group), func(s JobState) bool {
		return !s.Running() && (s.GroupDeleted || s.Started.Before(deleted))
	})
}
