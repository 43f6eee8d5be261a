// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

// This file adds single sign-on, which package sso implements, to the console's web pages, API and audit log.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/console/sso"
)

const logOut = "log out"

// signOn serves the people who log in with single sign-on. It is nil if single sign-on is off.
type signOn struct {
	*sso.Service
	console *Console
}

func newSignOn(c *Console) (*signOn, error) {
	if c.cfg.SSO == nil {
		return nil, nil
	}
	s := &signOn{console: c}
	var err error
	s.Service, err = sso.New(*c.cfg.SSO, sso.Deps{
		Metadata: c.cfg.Metadata,
		MayStore: func(ctx context.Context) error {
			snaps, _ := c.watcher.snapshots(ctx)
			return checkLogoutFormat(snaps)
		},
		Now:    c.cfg.Now,
		Logger: c.log,
	})
	return s, err
}

// checkLogoutFormat returns an error if a master has not finished its upgrade to the data format V6. The servers need
// that format to store the time of a user's logout, so that all of them reject the user's earlier sessions.
func checkLogoutFormat(snaps []*snapshot) error {
	if anyBelowFormat(snaps, dataformat.V6) {
		return dataformat.ErrNotFinished
	}
	return nil
}

func userFor(p sso.Person) user {
	return user{Name: p.Name, Role: role(p.Role), namespace: p.Namespace, person: &p}
}

// SingleSignOn reports whether the identity provider has authenticated the user. The console stores no password for
// such a user.
func (u user) SingleSignOn() bool { return u.person != nil }

// attribute adds the user's name to ctx, if the user has logged in through single sign-on. Requests that are sent with
// the returned context carry that name, and the brokers write it to their audit logs.
func (u user) attribute(ctx context.Context) context.Context {
	if !u.SingleSignOn() {
		return ctx
	}
	return admin.OnBehalfOf(ctx, u.Name)
}

// sessionUser returns the user who has sent r, if the user is logged in through single sign-on and the session is still
// valid. s may be nil.
func (s *signOn) sessionUser(r *http.Request) (user, bool) {
	if s != nil {
		if p, ok := s.Session(sessionOf(r)); ok {
			return userFor(p), true
		}
	}
	return user{}, false
}

// bearerToken returns the bearer token of a request, and whether there is one.
func bearerToken(r *http.Request) (string, bool) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(token), strings.EqualFold(scheme, "Bearer")
}

// bearerUser verifies a bearer token, and returns the user that the token identifies. If the verification fails,
// bearerUser also sets the HTTP headers that the error response needs, such as WWW-Authenticate.
func (s *signOn) bearerUser(w http.ResponseWriter, r *http.Request, token string) (user, error) {
	p, err := s.VerifyBearer(r.Context(), token)
	if err == nil {
		return userFor(p), nil
	}
	s.record(r, logIn, p, err)
	err = signOnRefusal(err)
	switch statusOf(err) {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", `Bearer realm="Goddard", error="invalid_token"`)
	case http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "10")
	}
	return user{}, err
}

// signOnRefusal converts an error of package sso to an error with an HTTP status and a message for the user.
func signOnRefusal(err error) error {
	switch {
	case errors.Is(err, sso.ErrUnavailable):
		return refused(http.StatusServiceUnavailable,
			"The identity provider is not available. Try again later, or log in as a local user.")
	case errors.Is(err, sso.ErrNoRole):
		return refused(http.StatusForbidden,
			"Your account has no role in this console. Ask an administrator for a role. (%v)", err)
	case errors.Is(err, sso.ErrNoFlow):
		return invalid("This login has expired, or was begun in another browser. Log in again.")
	}
	return refused(http.StatusUnauthorized, "Single sign-on has failed: %v", err)
}

// addRoutes registers the HTTP handlers for single sign-on, and makes the login page offer single sign-on.
func (s *signOn) addRoutes(mux *http.ServeMux, pages *pages) {
	// The first step of the login sets a cookie that the callback needs, and a browser sends a cookie only to the host
	// that has set it. But the user may have opened the console under another host name than that of the callback URL.
	// So the link to the first step is absolute, and has the host name of the callback URL.
	pages.signOnURL = s.URL(sso.BeginPath)
	fail := func(w http.ResponseWriter, r *http.Request, next string, err error) {
		err = signOnRefusal(err)
		text := (&printer{lang: langOf(r)}).fault(err)
		pages.showLogin(w, r, statusOf(err), loginPage{Next: next, SignOnError: text})
	}
	mux.HandleFunc("GET "+sso.BeginPath, func(w http.ResponseWriter, r *http.Request) {
		next := ownPath(r.URL.Query().Get("next"))
		location, err := s.Begin(w, r, next)
		if err != nil {
			fail(w, r, next, err)
			return
		}
		http.Redirect(w, r, location, http.StatusSeeOther)
	})
	mux.HandleFunc("GET "+sso.CallbackPath, func(w http.ResponseWriter, r *http.Request) {
		p, next, err := s.Finish(w, r)
		s.record(r, logIn, p, err)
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
func (s *signOn) serveLogout(w http.ResponseWriter, r *http.Request, pages *pages, p sso.Person) {
	err := s.LogOut(context.WithoutCancel(r.Context()), p)
	s.record(r, logOut, p, err)
	page := loginPage{PartialLogout: err != nil, ProviderLogoutURL: s.ProviderLogoutURL(w, r, p)}
	pages.showLogin(w, r, http.StatusOK, page)
}

// record adds a login or a logout to the audit log. p is the zero value if nobody was authenticated.
func (s *signOn) record(r *http.Request, action string, p sso.Person, err error) {
	e := auditEntry{Time: s.console.cfg.Now(), User: cmp.Or(p.Name, "?"), Address: clientOf(r).String(), Action: action}
	e.Details, _ = json.Marshal(struct {
		Method    string `json:"method"`
		Subject   string `json:"subject,omitempty"`
		Role      role   `json:"role,omitempty"`
		Namespace string `json:"namespace,omitempty"`
	}{"oidc", p.Subject, role(p.Role), p.Namespace})
	if err != nil {
		e.Error = err.Error()
	}
	s.console.record(e)
}
