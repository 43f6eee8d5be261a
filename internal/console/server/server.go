// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package server

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/ops"
	"github.com/goddard-mq/goddard/internal/console/view"
)

// Server is the HTTP handler of a console.
type Server struct {
	*api.Services
	verified *verifiedHeaders
	signOn   *signOn // nil if single sign-on is off
	handler  http.Handler
}

// New returns a server for a table of operations.
func New(parts *api.Services, table []*api.Operation) *Server {
	s := &Server{Services: parts, verified: NewVerifiedHeaders()}
	if parts.SSO != nil {
		s.signOn = &signOn{Service: parts.SSO, console: parts}
	}
	s.handler = s.routes(table)
	return s
}

// routes returns the handler for all paths.
func (s *Server) routes(table []*api.Operation) http.Handler {
	pages := view.NewPages()
	mux := http.NewServeMux()
	for _, o := range table {
		mux.Handle(o.Method+" "+api.Prefix+o.Path, s.endpoint(o, pages))
		if planning := o.Planning(); planning != nil {
			mux.Handle(o.Method+" "+api.Prefix+api.PlansPrefix+o.Path, s.endpoint(planning, pages))
		}
		if o.Page != "" {
			path := o.Path
			if path == "/overview" {
				path = "/{$}"
			}
			mux.Handle("GET "+path, s.page(o, pages))
		}
	}
	mux.HandleFunc("GET "+api.Prefix+"/openapi.json", func(w http.ResponseWriter, r *http.Request) {
		d := ops.Document(table)
		d["servers"] = []ops.Object{{"url": view.PrefixOf(r) + api.Prefix}}
		writeJSON(w, http.StatusOK, d)
	})
	mux.HandleFunc("GET /assets/{hash}/{name...}", view.ServeAsset)
	mux.HandleFunc("GET /favicon.ico", func(w http.ResponseWriter, r *http.Request) {
		view.Redirect(w, r, view.AssetPath("icon.svg"), http.StatusFound)
	})
	mux.HandleFunc("GET /login", func(w http.ResponseWriter, r *http.Request) { s.serveLoginPage(w, r, pages) })
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) { s.serveLogin(w, r, pages) })
	mux.HandleFunc("POST /logout", func(w http.ResponseWriter, r *http.Request) { s.serveLogout(w, r, pages) })
	if s.signOn != nil {
		s.signOn.addRoutes(mux, pages)
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { s.notFound(w, r, pages) })
	return secured(mux)
}

// ServeHTTP serves a request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.handler.ServeHTTP(w, r) }

// secured adds the headers that limit what a page can do, and refuses changes that a page of another site has sent.
func secured(next http.Handler) http.Handler {
	// Recognize cross-site requests by the headers Sec-Fetch-Site and Origin. Forms then need no CSRF tokens, and the
	// server needs no sessions for such tokens.
	foreign := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "+
			"form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		if err := foreign.Check(r); err != nil {
			writeError(w, r, apierror.Refused(http.StatusForbidden, "the request comes from a page of another site: %v; behind a proxy, the Host header must be the name in the browser's address bar", err))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// endpoint returns the handler of an operation for programs and scripts.
func (s *Server) endpoint(o *api.Operation, pages *view.Pages) http.Handler {
	return api.WithinBudget(func(w *api.MeteredWriter, r *http.Request) {
		u, err := s.authenticate(w, r, o)
		if err != nil {
			writeError(w, r, err)
			return
		}
		call, out, err := s.run(w, r, o, u)
		if err != nil && o.Media != nil && view.WantsPage(r) { // A browser shows no reason for a failed download.
			pages.Fail(w, r, call, err)
			return
		}
		if err != nil {
			writeError(w, r, err)
			return
		}
		if notice := call.FreshnessNotice(o.Page); notice != "" {
			call.Warnings = append(call.Warnings, notice)
		}
		for _, warning := range call.Warnings {
			w.Header().Add("Goddard-Warning", strings.ReplaceAll(warning, "\n", " "))
		}
		if special, ok := out.(api.Written); ok {
			s.stream(w, r, special)
			return
		}
		writeJSON(w, http.StatusOK, out)
	})
}

// OnlyAdmins returns a handler that passes a request to next if an administrator of the whole cluster has sent it.
// It accepts the same logins as the API.
func (s *Server) OnlyAdmins(next http.Handler) http.Handler {
	o := &api.Operation{Path: "/debug", Needs: account.Manager}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		u, err := s.authenticate(w, r, o)
		if err == nil {
			err = checkRole(&u, o)
		}
		if err != nil {
			writeError(w, r, err)
			return
		}
		w.Header().Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}

// checkRole returns an error unless the role and the namespace of a user allow an operation.
func checkRole(u *account.User, o *api.Operation) error {
	if !u.ByKey && !u.Role.May(o.Needs) {
		return apierror.Refused(http.StatusForbidden, "this needs the role %s; user %s has the role %s", o.Needs, u.Name, u.Role)
	}
	return api.CheckConfinement(u, o)
}

// authenticate returns the user of a request to the API. With an error, it sets the headers of the refusal.
func (s *Server) authenticate(w http.ResponseWriter, r *http.Request, o *api.Operation) (account.User, error) {
	token, hasToken := bearerToken(r)
	if hasToken && s.signOn != nil {
		return s.signOn.bearerUser(w, r, token)
	}
	u, ok, retry := s.callerOf(r, o)
	_, _, hasPassword := r.BasicAuth()
	switch {
	case ok:
		return u, nil
	case retry > 0:
		w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(retry.Seconds()))))
		return account.User{}, apierror.Refused(http.StatusTooManyRequests,
			"too many wrong passwords from this address: wait %s", retry.Round(time.Second))
	case hasPassword && s.Users.Directory.Guard().Loading():
		w.Header().Set("Retry-After", "1")
		return account.User{}, apierror.Refused(http.StatusServiceUnavailable, "%s", auth.ErrLoading.Remark)
	}
	if r.Header.Get("Sec-Fetch-Site") == "" { // a browser would open its own dialog
		w.Header().Set("WWW-Authenticate", `Basic realm="Goddard"`)
	}
	switch {
	case hasPassword && o.Frequent: // These operations accept keys, see callerOf.
		return account.User{}, apierror.Refused(http.StatusUnauthorized,
			"wrong name, secret key or password, or the user is disabled")
	case hasPassword:
		return account.User{}, apierror.Refused(http.StatusUnauthorized,
			"wrong name or password, or the user is disabled or has no role; a secret key is no password")
	case hasToken:
		return account.User{}, apierror.Refused(http.StatusUnauthorized,
			"bearer tokens need single sign-on, which is off at this server: send a user name and password")
	case s.signOn != nil:
		return account.User{}, apierror.Refused(http.StatusUnauthorized,
			"log in first: reload the page, or send a bearer token or a user name and password")
	}
	return account.User{}, apierror.Refused(http.StatusUnauthorized,
		"log in first: send a user name and password with HTTP basic authentication")
}

// run executes an operation for a user, and adds changes to the audit log.
func (s *Server) run(w *api.MeteredWriter, r *http.Request, o *api.Operation, u account.User) (*api.Call, any, error) {
	call, err := s.NewCall(r, u)
	if err != nil {
		return call, nil, err
	}
	err = checkRole(&u, o)
	var in, out any
	if group := r.PathValue("group"); err == nil && o.Changes() && strings.HasPrefix(o.Path, "/groups/") && naming.IsSystemGroup(group) {
		err = apierror.Invalid("%s is a system group: brokers and tools need its settings and offsets", group)
	}
	if err == nil {
		in, err = call.DecodeWithinBudget(w, r, o)
	} else if o.Changes() && !o.Frequent {
		in, _ = call.DecodeWithinBudget(w, r, o) // If the parameters are valid, the audit log names what was refused.
	}
	if err == nil {
		call.AcceptKafkaNames(o, in)
		err = call.EnterNamespace(r, o, in)
	}
	if err == nil {
		err = call.CheckRights(o, in)
	}
	if err == nil {
		// The limit for reading a request would also end the handler, which may wait longer for messages.
		_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
		call.Partly = o.Partly
		ctx := r.Context()
		if o.Changes() && !o.Frequent {
			ctx = context.WithoutCancel(ctx) // a change must not stop half-way if the browser leaves the page
		}
		if (o.Changes() && !o.Frequent) || o.Needs == account.Manager { // Brokers also record who reads users.
			ctx = u.Attribute(ctx)
		}
		out, err = o.Run(ctx, call, in)
		call.WarnAbsent()
		if result, ok := out.(api.WithMessages); ok {
			result.RecordActivity(call)
		}
	}
	asked, ok := in.(api.Confirmable)
	changes := o.Changes() && (!ok || !asked.IsDryRun())
	if forbidden := err != nil && apierror.StatusOf(err) == http.StatusForbidden; changes || forbidden {
		entry := api.AuditEntry{
			Time: s.Now(), User: u.Name, Address: api.ClientOf(r).String(), Action: o.Action,
			Object: objectOf(o, r, in, call.Namespace), Details: detailsOf(o, in, call.Notes),
			Refused: !changes, // Refusals have their own limit, so refused pages cannot displace failed changes.
		}
		_, _, hasPassword := r.BasicAuth()
		hasToken := u.SingleSignOn() && u.Person.Login.IsZero()
		if o.Frequent && (hasPassword || hasToken) {
			entry.Repeats = audit.Constantly
		}
		if err != nil {
			entry.Error = err.Error()
		} else if !o.Frequent {
			s.Watcher.Changed()
		}
		s.Record(entry)
	}
	return call, out, err
}

// objectOf returns the names in the path of a request, or the name of what it creates.
func objectOf(o *api.Operation, r *http.Request, in any, inNamespace string) string {
	var names []string
	for part := range strings.SplitSeq(o.Path, "/") {
		if name, found := strings.CutPrefix(part, "{"); found {
			name = strings.TrimSuffix(name, "}")
			value := r.PathValue(name)
			if name == "topic" || name == "group" {
				value = namespace.Full(inNamespace, value)
			}
			names = append(names, value)
		}
	}
	if len(names) == 0 && in != nil {
		if name := reflect.ValueOf(in).Elem().FieldByName("Name"); name.IsValid() {
			return name.String()
		}
	}
	return strings.Join(names, " ")
}

// detailsOf returns the parameters of a change and the notes about it for the audit log. Passwords and message bodies are left out.
func detailsOf(o *api.Operation, in any, notes map[string]any) json.RawMessage {
	if in == nil {
		return nil
	}
	v := reflect.ValueOf(in).Elem()
	fields := map[string]any{}
	maps.Copy(fields, notes)
	for _, f := range o.Parameters() {
		value := v.FieldByIndex(f.Index)
		if f.Secret || value.IsZero() {
			continue
		}
		fields[f.Name] = value.Interface()
		if value.Kind() == reflect.String {
			fields[f.Name] = audit.Shortened(value.String(), audit.MaxDetail)
		} else if data, err := json.Marshal(value.Interface()); err != nil || len(data) > audit.MaxDetail {
			fields[f.Name] = audit.Shortened(string(data), audit.MaxDetail)
		}
	}
	if len(fields) == 0 {
		return nil
	}
	data, _ := json.Marshal(fields)
	return data
}

func writeError(w http.ResponseWriter, r *http.Request, err error) {
	failure := apierror.FailureOf(api.PrinterOf(r), err)
	var body any = failure
	if planned, ok := errors.AsType[*api.PlanError](err); ok {
		body = api.Unconfirmed{Failure: failure, Plan: planned.Plan}
		if planned.DryRun {
			body = api.Done{Message: failure.Error, Plan: planned.Plan}
		}
	}
	writeJSON(w, apierror.StatusOf(err), body)
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	data, err := json.Marshal(body)
	if err != nil {
		status, data = http.StatusInternalServerError, []byte(`{"error":"the result cannot be written as JSON"}`)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(append(data, '\n'))
}

// page returns the handler that shows the result of an operation.
func (s *Server) page(o *api.Operation, pages *view.Pages) http.Handler {
	return api.WithinBudget(func(w *api.MeteredWriter, r *http.Request) {
		u, ok, _ := s.userOf(r)
		if !ok {
			view.Redirect(w, r, "/login?next="+url.QueryEscape(r.URL.RequestURI()), http.StatusSeeOther)
			return
		}
		if u.Namespace != "" && o.Page == "overview" { // the first page after a login
			view.Redirect(w, r, "/topics", http.StatusSeeOther)
			return
		}
		call, out, err := s.run(w, r, o, u)
		shown, _ := errors.AsType[*api.ShownError](err)
		switch {
		case errors.Is(err, context.Canceled):
			return
		case shown != nil:
			pages.Show(w, r, call, o.Page, apierror.StatusOf(err), shown.Result)
			return
		case err != nil && o.HasSearch && apierror.StatusOf(err) == http.StatusBadRequest:
			pages.Refuse(w, r, call, o, err)
			return
		case err != nil:
			pages.Fail(w, r, call, err)
			return
		}
		if other, ok := out.(api.Redirected); ok && other.OtherPage() != "" {
			view.Redirect(w, r, other.OtherPage(), http.StatusSeeOther)
			return
		}
		pages.Show(w, r, call, o.Page, http.StatusOK, out)
	})
}

func (s *Server) notFound(w http.ResponseWriter, r *http.Request, pages *view.Pages) {
	err := apierror.Missing("there is nothing at %s %s", r.Method, r.URL.Path)
	if u, ok, _ := s.userOf(r); ok && !strings.HasPrefix(r.URL.Path, "/api/") {
		call, _ := s.NewCall(r, u)
		pages.Fail(w, r, call, err)
		return
	}
	writeError(w, r, err)
}

func (s *Server) serveLogout(w http.ResponseWriter, r *http.Request, pages *view.Pages) {
	http.SetCookie(w, &http.Cookie{Name: api.SessionCookie, Path: view.PrefixOf(r) + "/", MaxAge: -1, HttpOnly: true})
	if u, ok := s.signOn.sessionUser(r); ok {
		s.signOn.serveLogout(w, r, pages, *u.Person)
		return
	}
	if cookie, err := r.Cookie(api.SessionCookie); err == nil {
		u, loggedIn := s.cookieUser(r)
		entry := api.AuditEntry{Time: s.Now(), User: u.Name, Address: api.ClientOf(r).String(), Action: api.LogOut}
		err := s.Sessions.End(context.WithoutCancel(r.Context()), cookie.Value)
		if err != nil {
			entry.Error = err.Error()
		}
		if loggedIn {
			s.Record(entry)
		}
		if err != nil {
			pages.Login(w, r, http.StatusOK, UnsavedLogout)
			return
		}
	}
	view.Redirect(w, r, "/login", http.StatusSeeOther)
}
