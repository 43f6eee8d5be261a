// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package server

import (
	"net/http"
	"net/netip"
	"time"

	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
)

// callerOf is userOf for an operation of the API. An application can send, receive and acknowledge with its access key and secret key.
// Its rights decide then, as on the other ports, and it needs no role.
func (s *Server) callerOf(r *http.Request, o *api.Operation) (u account.User, ok bool, retry time.Duration) {
	name, key, basic := r.BasicAuth()
	if !basic || !o.Frequent {
		return s.userOf(r)
	}
	guard := s.Users.Directory.Guard()
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // an invalid address counts as unknown
	if id, valid := guard.HasSecret(name, key, peer.Addr()); valid {
		u = account.User{Name: name, ByKey: true, KeyID: id}
		// A wrong key counts as a wrong password below. An address that has to wait must not learn that a guess was right, but
		// applications that were accepted before go on.
		secret := ":" + name + "\x00" + key // no name of a login has a colon
		if _, known := s.verified.Find(secret, true); known {
			return u, true, 0
		}
		if retry = s.Guard.Remaining(api.ClientOf(r)); retry > 0 {
			return account.User{}, false, retry
		}
		s.verified.Add(secret, u, BasicTime)
		return u, true, 0
	}
	if u, ok, retry = s.userOf(r); !ok {
		guard.NoteWrongKey(name, peer.Addr())
	}
	return u, ok, retry
}
