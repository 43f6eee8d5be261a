// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"errors"
	"fmt"
)

// ErrInvalid matches errors about a request that cannot succeed as it is, however often it is repeated.
var ErrInvalid = errors.New("invalid request")

// ErrUnknownName matches errors about a cluster, broker, queue or position that does not exist.
var ErrUnknownName = errors.New("unknown name")

// kindError is an error that also matches its kind, which is not a part of its text.
type kindError struct {
	error
	kind error
}

func (e kindError) Unwrap() []error { return []error{e.error, e.kind} }

// Invalid returns an error that wraps ErrInvalid.
func Invalid(format string, args ...any) error {
	return kindError{fmt.Errorf(format, args...), ErrInvalid}
}

// UnknownName returns an error that wraps ErrUnknownName.
func UnknownName(format string, args ...any) error {
	return kindError{fmt.Errorf(format, args...), ErrUnknownName}
}
