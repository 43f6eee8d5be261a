// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package fault lets the Validate method of a configuration say which settings an error is about. Package config uses
// that to discard an optional setting, and to point to a value that it could not read.
package fault

import (
	"fmt"
	"slices"
)

// Keys holds the keys of the settings that an error is about.
type Keys []string

// Of returns its arguments as Keys.
func Of(keys ...string) Keys { return keys }

// Errorf is like fmt.Errorf, and returns an error about the settings. The text should name them.
func (k Keys) Errorf(format string, a ...any) error {
	return &keyed{keys: k, err: fmt.Errorf(format, a...)}
}

type keyed struct {
	keys Keys
	err  error
}

func (e *keyed) Error() string { return e.err.Error() }
func (e *keyed) Unwrap() error { return e.err }

// About returns the first error in the tree of err that is about a setting, or nil if there is none.
func About(err error, key string) error {
	switch e := err.(type) {
	case *keyed:
		if slices.Contains(e.keys, key) {
			return e
		}
	case interface{ Unwrap() error }:
		return About(e.Unwrap(), key)
	case interface{ Unwrap() []error }:
		for _, part := range e.Unwrap() {
			if found := About(part, key); found != nil {
				return found
			}
		}
	}
	return nil
}
