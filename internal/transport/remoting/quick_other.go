// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build darwin || (linux && race)

package remoting

import "syscall"

// The race detector derives from reads and writes which goroutine waits for which.

func quickRead(fd int, b []byte) (int, error) { return syscall.Read(fd, b) }

func quickWrite(fd int, b []byte) (int, error) { return syscall.Write(fd, b) }
