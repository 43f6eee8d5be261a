// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"net/netip"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// staleAfter is how long a connection stays open after its first forwarded request. After an election, clients have a new route within 30 s, so
// they no longer send on the connection when it ends.
const staleAfter = 35 * time.Second

// dismissLater ends a client's connection after staleAfter, if the master has a host name. It does not block.
//
// A client that has looked up this name while DNS was outdated may have reached this broker, and would keep the connection forever. Its sends
// are forwarded, but its heartbeats are not, so the master could never check its transactions. A new connection looks up the name again.
func (f *forwarder) dismissLater(conn *remoting.Conn, masterAddr string) {
	if _, err := netip.ParseAddrPort(masterAddr); err == nil || conn.Origin() != nil { // a listener finds the master by itself
		return
	}
	if _, waiting := f.dismissing.LoadOrStore(conn, nil); waiting {
		return
	}
	go func() {
		defer f.dismissing.Delete(conn)
		select {
		case <-conn.Done():
		case <-f.d.Background.Ending().Done():
		case <-time.After(staleAfter):
			if !f.Serves(router.SettledMaster) {
				conn.Dismiss()
			}
		}
	}()
}
