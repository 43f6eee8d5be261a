// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build linux && !race

package remoting

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// quickRead reads from a socket without waiting. b must not be empty.
//
// MSG_DONTWAIT is necessary although sockets are non-blocking: os.File.Fd makes them blocking. A goroutine that waited here would keep its
// processor, and the next garbage collection would stop the whole process.
//
// The scheduler of the Go runtime is not notified of this call. Otherwise it would wake its monitor thread, which sleeps while the process
// waits for the network. For a client that waits for one response after the other, that is a seventh of its CPU time.
//
// The monitor thread interrupts goroutines that compute for long. To do so without having been woken, it must not sleep for long. It sleeps
// until the next timer expires, so quickRead and quickWrite may be used only while a timer with a short period runs.
func quickRead(fd int, b []byte) (int, error) {
	return result(syscall.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), unix.MSG_DONTWAIT, 0, 0))
}

// quickWrite is like quickRead, but writes.
func quickWrite(fd int, b []byte) (int, error) {
	return result(syscall.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), unix.MSG_DONTWAIT, 0, 0))
}

func result(n, _ uintptr, err syscall.Errno) (int, error) {
	if err != 0 {
		return 0, err
	}
	return int(n), nil
}
