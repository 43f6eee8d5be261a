// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

// This file puts a delay into the links to a server, without the rights that the kernel's traffic control needs.

import (
	"bytes"
	"io"
	"net"
	"sync"
	"time"
)

// relay passes the connections of a listener on to an address, until the listener is closed. Bytes arrive after the delay
// in both directions. The handshake of TCP has no delay.
func relay(l net.Listener, to string, delay time.Duration) {
	for {
		near, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer near.Close()
			far, err := net.Dial("tcp", to)
			if err != nil {
				return
			}
			var both sync.WaitGroup
			both.Go(func() { copyLate(far, near, delay) })
			both.Go(func() { copyLate(near, far, delay) })
			both.Wait()
		}()
	}
}

// copyLate writes what it reads after a delay, and closes the destination at the end. It reads on during the delay.
func copyLate(to io.WriteCloser, from io.Reader, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	const packetBytes, inFlight = 64 << 10, 1024
	packets := make(chan packet, inFlight)
	go func() {
		defer close(packets)
		buffer := make([]byte, packetBytes)
		for {
			n, err := from.Read(buffer)
			packets <- packet{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
			if err != nil {
				return
			}
		}
	}()
	defer to.Close()
	for p := range packets {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data) // After a failure, the other direction closes the source.
	}
}
