// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import "golang.org/x/sys/unix"

const hasSendfile = true

// writeFirstPart writes to a non-blocking socket, and lets the bytes share a packet with those that follow at once. It returns their number. After an
// error that is 0, and the next write reports it.
func writeFirstPart(fd uintptr, b []byte) int {
	n, _ := unix.SendmsgN(int(fd), b, nil, nil, unix.MSG_MORE|unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL)
	return max(n, 0)
}
