// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ports are the main port and the fast port of a broker.
type ports struct {
	main, fast *router.Router
	servers    []*remoting.Server
}

func newPorts(main, fast *router.Router, config func() remoting.Config) *ports {
	return &ports{main, fast, []*remoting.Server{remoting.NewServer(main, config()), remoting.NewServer(fast, config())}}
}

// serve accepts connections until drain is called. fast may be nil.
func (p *ports) serve(main, fast net.Listener) error {
	results := make(chan error, 2)
	open := 0
	for i, l := range []net.Listener{main, fast} {
		if l != nil {
			open++
			go func() { results <- p.servers[i].Serve(l) }()
		}
	}
	var err error
	for range open {
		if e := <-results; e != nil && err == nil {
			err = e
			p.closeServers() // makes the other port return
		}
	}
	return err
}

// closeServers stops both ports without waiting for requests.
func (p *ports) closeServers() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	for _, s := range p.servers {
		_ = s.Shutdown(ctx)
	}
}

// hasOldClients reports whether a client is connected that does not support GO_AWAY.
func (p *ports) hasOldClients() (found bool) {
	for _, s := range p.servers {
		s.Each(func(c *remoting.Conn) {
			_, version := c.Peer()
			found = found || version > 0 && router.StopRefusal(version).Code != protocol.GoAway
		})
	}
	return found
}

// drain completes the requests in progress until ctx ends.
func (p *ports) drain(ctx context.Context) {
	var drained sync.WaitGroup
	for _, s := range p.servers {
		drained.Go(func() { _ = s.Shutdown(ctx) }) // the only error is that ctx ended
	}
	drained.Wait()
}

// poolTimeout is how long Shutdown waits for requests that still run on pools.
const poolTimeout = 200 * time.Millisecond

func (p *ports) close() {
	p.main.Close(poolTimeout)
	p.fast.Close(poolTimeout)
}

// goAway asks clients to use other brokers.
func (p *ports) goAway() {
	p.main.GoAway()
	p.fast.GoAway()
}
