// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package server

// This file adds single sign-on, which package sso implements, to the console's web pages, API and audit log.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/sso"
	"github.com/goddard-mq/goddard/internal/console/view"
)

// signOn serves the people who log in with single sign-on. It is nil if single sign-on is off.
type signOn struct {
	*sso.Service
	console *api.Services
}

// sessionUser returns the user who has sent r, if the user is logged in through single sign-on and the session is still
// valid. s may be nil.
func (s *signOn) sessionUser(r *http.Request) (account.User, bool) {
	if s != nil {
		if p, ok := s.Session(api.SessionOf(r)); ok {
			return account.UserFor(p), true
		}
	}
	return account.User{}, false
}

// bearerToken returns the bearer token of a request, and whether there is one.
func bearerToken(r *http.Request) (string, bool) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(token), strings.EqualFold(scheme, "Bearer")
}

// bearerUser verifies a bearer token, and returns the user that the token identifies. If the verification fails,
// bearerUser also sets the HTTP headers that the error response needs, such as WWW-Authenticate.
func (s *signOn) bearerUser(w http.ResponseWriter, r *http.Request, token string) (account.User, error) {
	p, err := s.VerifyBearer(r.Context(), token)
	if err == nil {
		return account.UserFor(p), nil
	}
	s.record(r, api.LogIn, p, err)
	err = signOnRefusal(err)
	switch apierror.StatusOf(err) {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", `Bearer realm="Goddard", error="invalid_token"`)
	case http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "10")
	}
	return account.User{}, err
}

// signOnRefusal converts an error of package sso to an error with an HTTP status and a message for the user.
func signOnRefusal(err error) error {
	switch {
	case errors.Is(err, sso.ErrUnavailable):
		return apierror.Refused(http.StatusServiceUnavailable,
			"The identity provider is not available. Try again later, or log in as a local user.")
	case errors.Is(err, sso.ErrNoRole):
		return apierror.Refused(http.StatusForbidden,
			"Your account has no role in this console. Ask an administrator for a role. (%v)", err)
	case errors.Is(err, sso.ErrNoFlow):
		return apierror.Invalid("This login has expired, or was begun in another browser. Log in again.")
	}
	return apierror.Refused(http.StatusUnauthorized, "Single sign-on has failed: %v", err)
}

// addRoutes registers the HTTP handlers for single sign-on, and makes the login page offer single sign-on.
func (s *signOn) addRoutes(mux *http.ServeMux, pages *view.Pages) {
	// The first step of the login sets a cookie that the callback needs, and a browser sends a cookie only to the host
	// that has set it. But the user may have opened the console under another host name than that of the callback URL.
	// So the link to the first step is absolute, and has the host name of the callback URL.
	pages.SignOnURL = s.URL(sso.BeginPath)
	fail := func(w http.ResponseWriter, r *http.Request, next string, err error) {
		err = signOnRefusal(err)
		text := apierror.Text(&display.Printer{Lang: api.LangOf(r)}, err)
		pages.ShowLogin(w, r, apierror.StatusOf(err), view.LoginPage{Next: next, SignOnError: text})
	}
	mux.HandleFunc("GET "+sso.BeginPath, func(w http.ResponseWriter, r *http.Request) {
		next := view.OwnPath(r.URL.Query().Get("next"))
		location, err := s.Begin(w, r, next)
		if err != nil {
			fail(w, r, next, err)
			return
		}
		http.Redirect(w, r, location, http.StatusSeeOther)
	})
	mux.HandleFunc("GET "+sso.CallbackPath, func(w http.ResponseWriter, r *http.Request) {
		p, next, err := s.Finish(w, r)
		s.record(r, api.LogIn, p, err)
		if err != nil {
			fail(w, r, next, err)
			return
		}
		setSessionCookie(w, r, s.StartSession(p), s.UsesTLS())
		http.Redirect(w, r, s.URL(next), http.StatusSeeOther)
	})
}

// serveLogout ends all sessions of a person at all servers, and shows the login page. The page warns the person if the
// logout may not have reached the other servers.
func (s *signOn) serveLogout(w http.ResponseWriter, r *http.Request, pages *view.Pages, p sso.Person) {
	err := s.LogOut(context.WithoutCancel(r.Context()), p)
	s.record(r, api.LogOut, p, err)
	page := view.LoginPage{PartialLogout: err != nil, ProviderLogoutURL: s.ProviderLogoutURL(w, r, p)}
	pages.ShowLogin(w, r, http.StatusOK, page)
}

// record adds a login or a logout to the audit log. p is the zero value if nobody was authenticated.
func (s *signOn) record(r *http.Request, action string, p sso.Person, err error) {
	e := api.AuditEntry{Time: s.console.Now(), User: cmp.Or(p.Name, "?"), Address: api.ClientOf(r).String(), Action: action}
	e.Details, _ = json.Marshal(struct {
		Method    string       `json:"method"`
		Subject   string       `json:"subject,omitempty"`
		Role      account.Role `json:"role,omitempty"`
		Namespace string       `json:"namespace,omitempty"`
	}{"oidc", p.Subject, account.Role(p.Role), p.Namespace})
	if err != nil {
		e.Error = err.Error()
	}
	s.console.Record(e)
}
