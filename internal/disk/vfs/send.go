// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vfs

// Sender is a File that the kernel can copy to a socket by itself.
type Sender interface {
	// SendTo writes [off, off+n) to a non-blocking socket, as far as that works without waiting for the peer, and returns the number of bytes.
	// It reports no error: the caller reads and writes the rest, and gets the error then.
	SendTo(socket uintptr, off int64, n int) int
}
