// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vfs

import "golang.org/x/sys/unix"

func (f *osFile) SendTo(socket uintptr, off int64, n int) int {
	sent, _ := unix.Sendfile(int(socket), f.fd, &off, n)
	return max(sent, 0)
}
