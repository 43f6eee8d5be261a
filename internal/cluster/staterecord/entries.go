// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package staterecord

import "errors"

// ErrNoName is wrapped by the error for a record that names no topic or group.
var ErrNoName = errors.New("change without the name")

// Entries gives a record access to a table of topics or groups.
type Entries[E any] struct {
	// Name returns the name in an entry, or "" if it has none.
	Name func(entry *E) string
	// Put adds an entry, or replaces the entry with the same name.
	Put func(entry *E)
	// Delete removes an entry, which need not exist.
	Delete func(name string)
}
