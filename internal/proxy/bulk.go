// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// Large messages go to a master on another server over a second connection. A master that is short of memory stops reading that connection,
// which must not delay the small sends, pops and acknowledgements of other clients.

import (
	"context"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	bulkBytes = 32 << 10 // a body of this size is large
	// bulkWindow is the size of the large messages that one master has not answered. Further messages wait here, where they can be refused. In
	// the queue of the connection they would time out, and be stored later nevertheless.
	bulkWindow = 8 << 20
)

// bulk holds the connections for large messages.
type bulk struct {
	client  *remoting.Client
	windows sync.Map // *window by address
}

// bulkWait is how long a request waits for the window at most. While it waits, it holds its memory, so further sends are not read. After a
// refusal, the server would read and decode the next body in vain, at the expense of its replication.
const bulkWait = 30 * time.Second

// bulkTimeout limits the wait for the master's response. An overloaded master gives this connection the share of one
// client, so a full window can take much longer than brokerTimeout. A request that times out leaves the window, but not
// the connection. Each later request would then wait longer, time out too, and still be stored.
const bulkTimeout = 30 * time.Second

// call is remote.call for a request with a large body.
func (b *bulk) call(ctx context.Context, to remote, req *remoting.Command) (*remoting.Command, error) {
	stored, found := b.windows.Load(to.addr)
	if !found {
		stored, _ = b.windows.LoadOrStore(to.addr, &window{make(chan struct{}, 1), make(chan struct{}, bulkWindow/bulkBytes)})
	}
	w, units := stored.(*window), min(len(req.Body), bulkWindow/2)/bulkBytes
	patience := bulkWait
	if deadline, ok := ctx.Deadline(); ok { // a refusal tells the client more than a timeout
		patience = min(patience, time.Until(deadline)/4*3)
	}
	wait, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if !w.take(wait, units) {
		return nil, protocol.Errorf(protocol.SystemBusy, "large messages arrive faster than broker %s takes them: repeat the send later", to.name)
	}
	defer w.giveBack(units)
	to.client = b.client
	return to.callWithin(ctx, bulkTimeout, req)
}

// window is a semaphore for units of bulkBytes. Callers are served in the order of their arrival.
type window struct {
	turn chan struct{} // has an element while a caller takes its units
	used chan struct{} // has an element for each unit
}

// take waits for units, and reports whether they were free before the end of ctx.
func (w *window) take(ctx context.Context, units int) bool {
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return false
	}
	for taken := range units {
		select {
		case w.used <- struct{}{}:
		case <-ctx.Done():
			w.giveBack(taken)
			return false
		}
	}
	return true
}

func (w *window) giveBack(units int) {
	for range units {
		<-w.used
	}
}
