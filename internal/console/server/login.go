// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package server

import (
	"math"
	"net/http"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/view"
)

// serveLoginPage shows the login form, with the reason if a page has refused the browser's session.
func (s *Server) serveLoginPage(w http.ResponseWriter, r *http.Request, pages *view.Pages) {
	reason := ""
	if api.SessionOf(r) != "" && r.URL.Query().Has("next") {
		reason = UnknownSession
	}
	pages.Login(w, r, http.StatusOK, reason)
}

func (s *Server) serveLogin(w http.ResponseWriter, r *http.Request, pages *view.Pages) {
	r.Body = http.MaxBytesReader(w, r.Body, 64<<10)
	u, ok, retry := s.login(r, strings.TrimSpace(r.PostFormValue("name")), r.PostFormValue("password"))
	switch {
	case retry > 0:
		w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(retry.Seconds()))))
		pages.Login(w, r, http.StatusTooManyRequests, "Too many wrong passwords. Wait a moment, then try again.")
		return
	case u.Disabled:
		pages.Login(w, r, http.StatusUnauthorized, LockedOut)
		return
	case !ok:
		pages.Login(w, r, http.StatusUnauthorized, "The name or the password is wrong.")
		return
	}
	setSessionCookie(w, r, s.startSession(r.Context(), u), view.IsSecure(r))
	view.Redirect(w, r, view.OwnPath(r.PostFormValue("next")), http.StatusSeeOther)
}
