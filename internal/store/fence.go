// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

// Fence refuses all further messages with a reason, also those of the broker itself. State records are still accepted. A nil reason ends the fence.
func (s *Store) Fence(reason error) { s.log.Fence(reason, &s.stateCounter) }
