// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

// Some providers, such as Okta, log a person out only if the link contains the ID token of the login as a hint. The
// browser keeps that token in an encrypted cookie, which it sends only with the logout.

import (
	"net/http"
	"net/url"
)

const (
	logoutPath = "/logout" // the path of the console that calls ProviderLogoutURL
	hintCookie = "goddard_logout"
	// maxHintBytes limits the cookie together with the path of the redirect that sets it. By default, nginx refuses a
	// response whose headers exceed 4 KiB.
	maxHintBytes = 2600
	// noncePrefix marks the ID tokens of the console's own logins. They are refused as bearer tokens, because the link
	// with the hint stays in the browser's history.
	noncePrefix = "goddard-console-"
)

// keepLogoutHint stores the ID token of a login in the browser. If it cannot, it deletes the token of an earlier login.
func (s *Service) keepLogoutHint(w http.ResponseWriter, p Person, idToken string, f flow) {
	value := s.sealer.seal(hintCookie+p.Subject, idToken)
	if len(value)+len(f.Next) > maxHintBytes {
		value = ""
	}
	s.setCookie(w, hintCookie, value, logoutPath, s.cfg.SessionTime)
}

// ProviderLogoutURL returns the page at which a person logs out of the provider, or "" if no such page is known. It
// deletes the cookie with the hint, and does not block.
func (s *Service) ProviderLogoutURL(w http.ResponseWriter, r *http.Request, p Person) string {
	s.setCookie(w, hintCookie, "", logoutPath, 0)
	d := s.provider.latest.Load()
	if d == nil || !isProtected(d.logoutURL) {
		return ""
	}
	u, _ := url.Parse(d.logoutURL) // isProtected has parsed the URL
	query := u.Query()
	query.Set("client_id", s.cfg.ClientID)
	var idToken string
	if cookie, err := r.Cookie(hintCookie); err == nil && s.sealer.open(hintCookie+p.Subject, cookie.Value, &idToken) {
		query.Set("id_token_hint", idToken)
	}
	u.RawQuery = query.Encode()
	return u.String()
}
