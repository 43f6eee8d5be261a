// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// NewEmpty returns a State that only collects the components that are added to it.
func NewEmpty() *State {
	s := new(State)
	s.setComponents(nil)
	return s
}
