// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package testport

import (
	"context"
	"net"
	"sync"
	"testing"
)

// Network replaces the network of the machine for one test. It has the methods of environ.Network.
type Network interface {
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// networks has the names of tests as keys, because helpers wrap their testing.TB.
var networks sync.Map

// Use makes this package listen and dial on another network until the test ends. Ports are still reserved on the machine, so code that
// dials past the network is refused, and does not reach the server of another test.
func Use(t testing.TB, n Network) {
	networks.Store(t.Name(), n)
	t.Cleanup(func() { networks.Delete(t.Name()) })
}

// NetworkOf returns the network that a test has passed to Use, or nil.
func NetworkOf(t testing.TB) Network {
	// A loop, so that Name is called only after a Use: applications pass incomplete implementations of testing.TB to clienttest.
	for name, n := range networks.Range {
		if name == t.Name() {
			return n.(Network)
		}
	}
	return nil
}

// Dialer returns the function with which the clients of a test connect to its servers.
func Dialer(t testing.TB) func(ctx context.Context, addr string) (net.Conn, error) {
	dial := new(net.Dialer).DialContext
	if n := NetworkOf(t); n != nil {
		dial = n.DialContext
	}
	return func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, "tcp", addr) }
}

// Dial connects to a server of a test.
func Dial(t testing.TB, addr string) (net.Conn, error) { return Dialer(t)(context.Background(), addr) }
