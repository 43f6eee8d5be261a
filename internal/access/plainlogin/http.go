// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package plainlogin

import (
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/goddard-mq/goddard/internal/transport/admission"
)

// Target is the kind of resource for which an HTTP request asks.
type Target int

// These are the targets.
const (
	Public    Target = iota // needs no login
	Protected               // needs a login, and is meant for programs
	Page                    // is meant for a browser
)

// Site describes the resources of an HTTP port.
type Site interface {
	// Target returns the kind of resource for which a request asks.
	Target(*http.Request) Target
	// HasLogin reports whether a request has a password or a session, apart from the header Authorization.
	HasLogin(*http.Request) bool
	// SecureURL returns the URL of a request with HTTPS.
	SecureURL(*http.Request) string
}

// Protect returns a handler that applies the rules before it calls next. Requests must have Request.TLS, and the
// address of the client.
func (p *Policy) Protect(site Site, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		client, server := addressesOf(r)
		if isEncrypted(r) || p.ruleFor(client, server) == allow {
			next.ServeHTTP(w, r)
			return
		}
		target := site.Target(r)
		authorizes := r.Header.Get("Authorization") != ""
		// A redirect would hide from a program that it has sent its password in plain text.
		mayRedirect := !authorizes && (r.Method == http.MethodGet || r.Method == http.MethodHead)
		switch {
		case target == Public:
			next.ServeHTTP(w, r)
		case mayRedirect && (target == Page || p.rule() == refuse): // The status 401 would invite the password.
			w.Header().Set("Location", site.SecureURL(r))
			http.Error(w, "This needs TLS: use https://.", http.StatusTemporaryRedirect)
		case (authorizes || site.HasLogin(r)) && p.Check(client, server) != nil:
			p.refused.Failed(p.log, slog.LevelWarn, "a login without TLS is refused: its secret was readable on the network",
				"addr", r.RemoteAddr)
			http.Error(w, "Use https://, because "+ErrRefused.Error()+".", http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

func addressesOf(r *http.Request) (client, server netip.Addr) {
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // An invalid address is not local.
	local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return peer.Addr(), admission.AddrPortOf(local).Addr()
}

// isEncrypted reports whether the client uses TLS, also to a proxy. A client that forges the header exposes only its own
// secret. In a list, the first protocol is that of the client.
func isEncrypted(r *http.Request) bool {
	protocol, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Proto"), ",")
	return r.TLS != nil || strings.EqualFold(strings.TrimSpace(protocol), "https")
}
