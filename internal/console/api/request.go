// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
)

const Prefix = "/api/v1"

// SessionCookie is the name of the cookie with the secret of a session.
const SessionCookie = "goddard_session"

// LangOf returns the language of a request: the chosen one, or that of the browser.
func LangOf(r *http.Request) string {
	text := r.Header.Get("Accept-Language")
	if k, err := r.Cookie("lang"); err == nil {
		text = k.Value
	}
	if strings.HasPrefix(text, "zh") {
		return "zh"
	}
	return "en"
}

// SessionOf returns the secret of the session of a request, "" if it has a user name and password.
func SessionOf(r *http.Request) string {
	if _, _, basic := r.BasicAuth(); basic {
		return ""
	}
	if cookie, err := r.Cookie(SessionCookie); err == nil {
		return cookie.Value
	}
	return ""
}

// ClientOf returns the address of the client, for IPv6 its network of 64 bits.
func ClientOf(r *http.Request) netip.Addr {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	addr, _ := netip.ParseAddr(host)
	if addr = addr.Unmap(); addr.Is6() {
		if network, err := addr.WithZone("").Prefix(64); err == nil {
			return network.Addr()
		}
	}
	return addr
}
