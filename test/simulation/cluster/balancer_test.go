// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cluster

import (
	"io"
	"net"
	"slices"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// forward accepts connections at a port of a load balancer. It connects each of them to the same port of the host that
// target returns at that moment.
func (w *world) forward(balancer *virtual.Process, port string, target func() string) {
	l, err := balancer.Listen(w.ctx, "tcp", balancer.Host()+port)
	w.must(err)
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			out, err := balancer.Dial(w.ctx, target()+port)
			if err != nil {
				_ = in.Close()
				continue
			}
			go pipe(in, out)
			go pipe(out, in)
		}
	}()
}

func pipe(to, from net.Conn) {
	_, _ = io.Copy(to, from)
	_ = to.Close()
}

// balanceTo sends the requests of HTTP clients to other servers than the members of the cluster. nil ends that.
func (w *world) balanceTo(servers []*server) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.balanced = slices.Clone(servers)
}

// balancedServers returns the servers that get the requests of HTTP clients.
func (w *world) balancedServers() []*server {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.balanced != nil {
		return slices.Clone(w.balanced)
	}
	return slices.Clone(w.members)
}
