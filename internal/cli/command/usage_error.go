// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import "fmt"

// UsageError reports an invalid argument that a command finds before it has changed anything. The program then exits
// with code 2, even if the command has already begun to work. See Attempt.
type UsageError struct{ error }

func (e UsageError) Unwrap() error { return e.error }

// Usagef returns a UsageError.
func Usagef(format string, args ...any) error { return UsageError{fmt.Errorf(format, args...)} }

// AsUsage returns err as a UsageError, or nil.
func AsUsage(err error) error {
	if err == nil {
		return nil
	}
	return UsageError{err}
}
