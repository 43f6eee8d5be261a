// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"net/netip"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// staleAfter is how long a slave keeps a connection open after the first request that was meant for the master. After
// an election, clients have a new route within 30 s, so they no longer use the connection when the slave closes it.
const staleAfter = 35 * time.Second

// NoteProducer is called for the heartbeat of a client that has producers and no consumers. It does not block.
//
// Such a client sends heartbeats only to masters. So if this broker is a slave, the client mistakes it for the master.
// For a producer that sends no messages, the heartbeat is the only sign of that mistake.
func (r *Role) NoteProducer(conn *remoting.Conn) {
	if !r.mode.forwards() || r.Serves(router.Master) || r.mirroring.Load() {
		return
	}
	if masterAddr := r.mode.forwardTo(true); masterAddr != "" {
		r.dismissLater(conn, masterAddr)
	}
}

// dismissLater closes a client's connection after staleAfter, if the master has a host name. It does not block.
//
// A client that has looked up this name while DNS was outdated may have reached this broker, and would keep the
// connection forever. The client's sends are forwarded, but its heartbeats are not, so the master could never check the
// client's transactions. For a new connection, the client looks up the name again.
func (r *Role) dismissLater(conn *remoting.Conn, masterAddr string) {
	if _, err := netip.ParseAddrPort(masterAddr); err == nil || conn.Origin() != nil { // a listener finds the master by itself
		return
	}
	if _, waiting := r.dismissing.LoadOrStore(conn, nil); waiting {
		return
	}
	go func() {
		defer r.dismissing.Delete(conn)
		select {
		case <-conn.Done():
		case <-r.d.Background.Ending().Done():
		case <-time.After(staleAfter):
			if !r.Serves(router.SettledMaster) {
				conn.Dismiss()
			}
		}
	}()
}
