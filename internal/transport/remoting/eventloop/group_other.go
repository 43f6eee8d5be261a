// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package eventloop

import (
	"errors"
	"syscall"
)

// Group does not exist on this system; see Start.
type Group struct{}

// Handle does not exist on this system; see Start.
type Handle struct{}

// Start returns errors.ErrUnsupported.
func Start(int, func()) (*Group, error) { return nil, errors.ErrUnsupported }

// Close does nothing.
func (*Group) Close() {}

// NewHandle returns a Handle that does nothing.
func (*Group) NewHandle(Conn, syscall.RawConn) *Handle { return new(Handle) }

// Watch returns errors.ErrUnsupported.
func (*Handle) Watch() error { return errors.ErrUnsupported }

// Interrupt does nothing.
func (*Handle) Interrupt() {}

// FlushSoon does nothing.
func (*Handle) FlushSoon() {}
