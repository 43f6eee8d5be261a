// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import "time"

// DeletedNamespace is a value of the kind DeletedNamespaces.
type DeletedNamespace struct {
	// Finished is the time at which the deletion was finished. It is zero until then.
	Finished time.Time `json:"finished,omitzero"`
}

// DeletedNamespace returns the last deletion of a namespace. It does not block.
func (s *Store) DeletedNamespace(name string) (d DeletedNamespace, found bool) {
	e, found := s.Get(DeletedNamespaces, name)
	return d, found && e.Decode(&d) == nil
}
