// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"net/http"
	"net/netip"
	"time"
)

// callerOf is userOf for an operation of the API. An application can send, receive and acknowledge with its access key and secret key.
// Its rights decide then, as on the other ports, and it needs no role.
func (c *Console) callerOf(r *http.Request, o *operation) (u user, ok bool, retry time.Duration) {
	if name, key, basic := r.BasicAuth(); basic && o.frequent && c.users.directory.Guard().HasSecret(name, key) {
		u = user{Name: name, byKey: true}
		// A wrong key counts as a wrong password below. An address that has to wait must not learn that a guess was right, but
		// applications that were accepted before go on.
		secret := ":" + name + "\x00" + key // no name of a login has a colon
		if _, known := c.verified.find(secret, true); known {
			return u, true, 0
		}
		if retry = c.guard.remaining(clientOf(r)); retry > 0 {
			return user{}, false, retry
		}
		c.verified.add(secret, u, basicTime)
		return u, true, 0
	}
	return c.userOf(r)
}

// remaining returns how long an address has to wait, without counting an attempt.
func (g *guard) remaining(addr netip.Addr) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t := g.tries[addr]; t != nil {
		return max(time.Until(t.next), 0)
	}
	return 0
}
