// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import "fmt"

// usageError is an invalid argument that a command finds when it has begun to run, but before it has done anything. The exit code is
// exitUsage.
//
// Commands that were released with exitFailed for such an argument keep that code, because scripts may test it.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// usagef returns a usageError.
func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// asUsage returns err as a usageError, or nil.
func asUsage(err error) error {
	if err == nil {
		return nil
	}
	return usageError{err}
}
