// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"errors"
	"fmt"
	"slices"
)

// Error is an error response. A server returns it from a handler, and the client gets the same value.
type Error struct {
	Code   int32 // a response code
	Remark string
}

var _ error = (*Error)(nil)

// Error returns the name and number of the code, and the remark.
func (e *Error) Error() string {
	if e.Remark == "" {
		return fmt.Sprintf("%s (%d)", ResponseName(e.Code), e.Code)
	}
	return fmt.Sprintf("%s (%d): %s", ResponseName(e.Code), e.Code, e.Remark)
}

// Errorf returns an Error with a formatted remark.
func Errorf(code int32, format string, a ...any) *Error {
	return &Error{Code: code, Remark: fmt.Sprintf(format, a...)}
}

// CodeOf returns the response code of err: Success for nil, and SystemError if err wraps no *Error.
func CodeOf(err error) int32 {
	if err == nil {
		return Success
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return SystemError
}

// HasCode reports whether err wraps an *Error with one of the codes.
func HasCode(err error, codes ...int32) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && slices.Contains(codes, e.Code)
}
