// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rig

import (
	"io"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
)

// StartBehindBalancer starts three servers with a cluster key and further flags, and a load balancer before their listeners. It returns the
// address of the balancer, which the listeners advertise.
func StartBehindBalancer(t *testing.T, flags ...string) (c *Cluster, addr string) {
	t.Helper()
	key := writeClusterKey(t)
	front := testport.Listen(t)
	c, addr = newServers(t, 3, 3, nil), front.Addr().String()
	c.KeyFile = key
	var listeners []string
	for _, p := range c.brokers {
		bound := FreeAddr(t)
		listeners = append(listeners, bound)
		p.args = slices.Concat(p.args, flags, []string{"--cluster-key-file", key, "--listener", "outside=" + bound + "," + addr})
		p.args = append(p.args, "--set", "drainTimeSeconds=0") // this balancer has no health check to wait for
	}
	var forwarding sync.WaitGroup
	t.Cleanup(func() { // after the end of the servers, which ends the connections
		_ = front.Close()
		forwarding.Wait()
	})
	forwarding.Go(func() {
		for turn := 0; ; turn = (turn + 1) % len(listeners) {
			conn, err := front.Accept()
			if err != nil {
				return
			}
			targets := slices.Concat(listeners[turn:], listeners[:turn])
			forwarding.Go(func() { forward(conn, targets) })
		}
	})
	startAll(t, c.brokers)
	return c, addr
}

// forward connects a client with the first target that accepts it, until one of them closes its connection.
func forward(client net.Conn, targets []string) {
	defer client.Close()
	for _, target := range targets {
		server, err := net.Dial("tcp", target)
		if err != nil {
			continue
		}
		go func() {
			_, _ = io.Copy(server, client)
			_ = server.Close()
		}()
		_, _ = io.Copy(client, server)
		return
	}
}

// KillServerOf kills the server that has the broker at an address.
func (c *Cluster) KillServerOf(broker string) { c.Kill(c.number(broker)) }

// Program returns the path of the built binary.
func Program(t *testing.T) string {
	t.Helper()
	bin, err := built()
	if err != nil {
		t.Fatal(err)
	}
	return bin
}
