// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// After an outage, TCP would wait for up to two minutes before it sends anything again.
func TestLostConnectionsAreClosed(t *testing.T) {
	t.Parallel()
	var k *Key
	conn, err := k.Dial(t.Context(), serve(t, k))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	socket, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	ms := 0
	if controlErr := socket.Control(func(fd uintptr) { ms, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT) }); controlErr != nil || err != nil {
		t.Fatal(controlErr, err)
	}
	if d := time.Duration(ms) * time.Millisecond; d <= 0 || d > 15*time.Second {
		t.Errorf("unconfirmed data is repeated for %v", d)
	}
}
