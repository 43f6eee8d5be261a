// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // times are shown in the time zone of the browser, also in a container without this database

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/text/redact"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const apiPath = "/api/v1"

// routes returns the handler for all paths.
func (c *Console) routes() http.Handler {
	pages := newPages()
	mux := http.NewServeMux()
	ops := operations()
	for _, o := range ops {
		mux.Handle(o.method+" "+apiPath+o.path, c.api(o))
		if o.page != "" {
			path := o.path
			if path == "/overview" {
				path = "/{$}"
			}
			mux.Handle("GET "+path, c.page(o, pages))
		}
	}
	mux.HandleFunc("GET "+apiPath+"/openapi.json", func(w http.ResponseWriter, r *http.Request) {
		d := document(ops)
		d["servers"] = []object{{"url": prefixOf(r) + apiPath}}
		writeJSON(w, http.StatusOK, d)
	})
	mux.HandleFunc("GET /assets/{hash}/{name}", serveAsset)
	mux.HandleFunc("GET /favicon.ico", func(w http.ResponseWriter, r *http.Request) {
		redirect(w, r, assetPath("icon.svg"), http.StatusFound)
	})
	mux.HandleFunc("GET /login", func(w http.ResponseWriter, r *http.Request) { c.serveLoginPage(w, r, pages) })
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) { c.serveLogin(w, r, pages) })
	mux.HandleFunc("POST /logout", func(w http.ResponseWriter, r *http.Request) { c.serveLogout(w, r, pages) })
	if c.signOn != nil {
		c.signOn.addRoutes(mux, pages)
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { c.notFound(w, r, pages) })
	return secured(mux)
}

// ServeHTTP serves a request.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) { c.handler.ServeHTTP(w, r) }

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
			writeError(w, r, refused(http.StatusForbidden, "the request comes from a page of another site: %v; behind a proxy, the Host header must be the name in the browser's address bar", err))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// api returns the handler of an operation for programs and scripts.
func (c *Console) api(o *operation) http.Handler {
	return withinBudget(func(w *meteredWriter, r *http.Request) {
		u, err := c.authenticate(w, r, o)
		if err != nil {
			writeError(w, r, err)
			return
		}
		call, out, err := c.run(w, r, o, u)
		if err != nil {
			writeError(w, r, err)
			return
		}
		if notice := call.freshnessNotice(o.page); notice != "" {
			call.warnings = append(call.warnings, notice)
		}
		for _, warning := range call.warnings {
			w.Header().Add("Goddard-Warning", strings.ReplaceAll(warning, "\n", " "))
		}
		if special, ok := out.(written); ok {
			if err := special.write(r.Context(), w); err != nil && r.Context().Err() == nil {
				c.log.Warn("cannot complete a response of the console", "path", r.URL.Path, "err", err)
				panic(http.ErrAbortHandler) // a part of a file must not look complete
			}
			return
		}
		writeJSON(w, http.StatusOK, out)
	})
}

// authenticate returns the user of a request to the API. With an error, it sets the headers of the refusal.
func (c *Console) authenticate(w http.ResponseWriter, r *http.Request, o *operation) (user, error) {
	token, hasToken := bearerToken(r)
	if hasToken && c.signOn != nil {
		return c.signOn.bearerUser(w, r, token)
	}
	u, ok, retry := c.callerOf(r, o)
	_, _, hasPassword := r.BasicAuth()
	switch {
	case ok:
		return u, nil
	case retry > 0:
		w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(retry.Seconds()))))
		return user{}, refused(http.StatusTooManyRequests,
			"too many wrong passwords from this address: wait %s", retry.Round(time.Second))
	case hasPassword && c.users.directory.Guard().Loading():
		w.Header().Set("Retry-After", "1")
		return user{}, refused(http.StatusServiceUnavailable, "%s", auth.ErrLoading.Remark)
	}
	if r.Header.Get("Sec-Fetch-Site") == "" { // a browser would open its own dialog
		w.Header().Set("WWW-Authenticate", `Basic realm="Goddard"`)
	}
	switch {
	case hasPassword:
		return user{}, refused(http.StatusUnauthorized,
			"wrong name or password, or the user is disabled or has no role; a secret key is no password")
	case hasToken:
		return user{}, refused(http.StatusUnauthorized,
			"bearer tokens need single sign-on, which is off at this server: send a user name and password")
	case c.signOn != nil:
		return user{}, refused(http.StatusUnauthorized,
			"log in first: reload the page, or send a bearer token or a user name and password")
	}
	return user{}, refused(http.StatusUnauthorized,
		"log in first: send a user name and password with HTTP basic authentication")
}

// run executes an operation for a user, and adds changes to the audit log.
func (c *Console) run(w *meteredWriter, r *http.Request, o *operation, u user) (*call, any, error) {
	call, err := c.newCall(r, u)
	if err != nil {
		return call, nil, err
	}
	if !u.byKey && !u.Role.may(o.needs) {
		err = refused(http.StatusForbidden, "this needs the role %s; user %s has the role %s", o.needs, u.Name, u.Role)
	}
	if err == nil {
		err = u.checkConfinement(o)
	}
	var in, out any
	if group := r.PathValue("group"); err == nil && o.changes() && strings.HasPrefix(o.path, "/groups/") && isSystemGroup(group) {
		err = invalid("%s is a system group: brokers and tools need its settings and offsets", group)
	}
	if err == nil {
		in, err = call.decodeWithinBudget(w, r, o)
	}
	if err == nil {
		err = call.enterNamespace(r, o, in)
	}
	if err == nil {
		err = call.checkRights(o, in)
	}
	if err == nil {
		// The limit for reading a request would also end the handler, which may wait longer for messages.
		_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
		call.partly = o.partly
		ctx := r.Context()
		if o.changes() && !o.frequent {
			ctx = context.WithoutCancel(ctx) // a change must not stop half-way if the browser leaves the page
			ctx = u.attribute(ctx)
		}
		out, err = o.run(ctx, call, in)
		call.warnAbsent()
	}
	if o.changes() {
		entry := auditEntry{Time: c.cfg.Now(), User: u.Name, Address: clientOf(r).String(), Action: o.action, Object: objectOf(o, r, in, call.namespace), Details: detailsOf(in, call.notes)}
		_, _, hasPassword := r.BasicAuth()
		hasToken := u.SingleSignOn() && u.person.Login.IsZero()
		if o.frequent && (hasPassword || hasToken) {
			entry.Repeats = audit.Constantly
		}
		if err != nil {
			entry.Error = err.Error()
		} else if !o.frequent {
			c.watcher.changed()
		}
		c.record(entry)
	}
	return call, out, err
}

// newCall selects the cluster and the time zone of a request.
func (c *Console) newCall(r *http.Request, u user) (*call, error) {
	x := &call{Console: c, user: u, session: sessionOf(r), addr: clientOf(r), remote: remoteOf(r), zone: time.UTC, lang: langOf(r), snap: &snapshot{}}
	x.forPage = !strings.HasPrefix(r.URL.Path, apiPath)
	cookie := func(name string) string {
		if k, err := r.Cookie(name); err == nil {
			text, _ := url.QueryUnescape(k.Value)
			return text
		}
		return ""
	}
	if zone, err := time.LoadLocation(cookie("zone")); err == nil {
		x.zone = zone
	}
	snaps, fault := c.watcher.snapshots(r.Context())
	if x.fault = fault; admin.IsCode(fault, protocol.NoPermission) {
		x.warnings = append(x.warnings, redact.Text("the name servers "+strings.Join(c.cfg.NameServers, ", ")+" refuse this console: "+fault.Error()))
	} else if fault != nil {
		x.warnings = append(x.warnings, redact.Text("the name servers "+strings.Join(c.cfg.NameServers, ", ")+" do not respond: "+fault.Error()))
	}
	wanted, chosen := r.URL.Query().Get("cluster"), cookie("cluster")
	for i, s := range snaps {
		x.clusters = append(x.clusters, s.Cluster)
		if i == 0 && wanted == "" || s.Cluster == wanted || wanted == "" && s.Cluster == chosen {
			x.snap, x.target = s, admin.Target{Cluster: s.Cluster}
		}
	}
	if wanted != "" && !slices.Contains(x.clusters, wanted) {
		return x, missing("there is no cluster %s, only %s", wanted, strings.Join(x.clusters, ", "))
	}
	x.selectNamespace(cookie("namespace"))
	return x, nil
}

// objectOf returns the names in the path of a request, or the name of what it creates.
func objectOf(o *operation, r *http.Request, in any, inNamespace string) string {
	var names []string
	for part := range strings.SplitSeq(o.path, "/") {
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
func detailsOf(in any, notes map[string]any) json.RawMessage {
	if in == nil {
		return nil
	}
	v := reflect.ValueOf(in).Elem()
	fields := map[string]any{}
	maps.Copy(fields, notes)
	for _, f := range reflect.VisibleFields(v.Type()) {
		value := v.FieldByIndex(f.Index)
		if name := nameOf(f); name == "" || f.Anonymous || f.Tag.Get("secret") != "" || value.IsZero() {
			continue
		}
		fields[nameOf(f)] = value.Interface()
		if value.Kind() == reflect.String {
			fields[nameOf(f)] = audit.Shortened(value.String(), audit.MaxDetail)
		} else if data, err := json.Marshal(value.Interface()); err != nil || len(data) > audit.MaxDetail {
			fields[nameOf(f)] = audit.Shortened(string(data), audit.MaxDetail)
		}
	}
	if len(fields) == 0 {
		return nil
	}
	data, _ := json.Marshal(fields)
	return data
}

// failure is the body of a response to a failed request.
type failure struct {
	Error string `json:"error" doc:"what went wrong, and what to do about it"`
}

func writeError(w http.ResponseWriter, r *http.Request, err error) {
	writeJSON(w, statusOf(err), failure{(&printer{lang: langOf(r)}).fault(err)})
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
func (c *Console) page(o *operation, pages *pages) http.Handler {
	return withinBudget(func(w *meteredWriter, r *http.Request) {
		u, ok, _ := c.userOf(r)
		if !ok {
			redirect(w, r, "/login?next="+url.QueryEscape(r.URL.RequestURI()), http.StatusSeeOther)
			return
		}
		if u.namespace != "" && o.page == "overview" { // the first page after a login
			redirect(w, r, "/topics", http.StatusSeeOther)
			return
		}
		call, out, err := c.run(w, r, o, u)
		shown, _ := errors.AsType[*shownError](err)
		switch {
		case errors.Is(err, context.Canceled):
			return
		case shown != nil:
			pages.show(w, r, call, o.page, statusOf(err), shown.result)
			return
		case err != nil:
			pages.fail(w, r, call, err)
			return
		}
		if other, ok := out.(redirected); ok && other.location() != "" {
			redirect(w, r, other.location(), http.StatusSeeOther)
			return
		}
		pages.show(w, r, call, o.page, http.StatusOK, out)
	})
}

func (c *Console) notFound(w http.ResponseWriter, r *http.Request, pages *pages) {
	err := missing("there is nothing at %s %s", r.Method, r.URL.Path)
	if u, ok, _ := c.userOf(r); ok && !strings.HasPrefix(r.URL.Path, "/api/") {
		call, _ := c.newCall(r, u)
		pages.fail(w, r, call, err)
		return
	}
	writeError(w, r, err)
}

// serveLoginPage shows the login form, with the reason if a page has refused the browser's session.
func (c *Console) serveLoginPage(w http.ResponseWriter, r *http.Request, pages *pages) {
	reason := ""
	if sessionOf(r) != "" && r.URL.Query().Has("next") {
		reason = unknownSession
	}
	pages.login(w, r, http.StatusOK, reason)
}

func (c *Console) serveLogin(w http.ResponseWriter, r *http.Request, pages *pages) {
	r.Body = http.MaxBytesReader(w, r.Body, 64<<10)
	u, ok, retry := c.login(r, strings.TrimSpace(r.PostFormValue("name")), r.PostFormValue("password"))
	switch {
	case retry > 0:
		w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(retry.Seconds()))))
		pages.login(w, r, http.StatusTooManyRequests, "Too many wrong passwords. Wait a moment, then try again.")
		return
	case !ok:
		pages.login(w, r, http.StatusUnauthorized, "The name or the password is wrong.")
		return
	}
	setSessionCookie(w, r, c.startSession(r.Context(), u), isSecure(r))
	redirect(w, r, ownPath(r.PostFormValue("next")), http.StatusSeeOther)
}

// isSecure reports whether the browser uses TLS, also with a proxy between.
func isSecure(r *http.Request) bool {
	return r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https"
}

// ownPath returns a path of the console, / for anything else.
func ownPath(next string) string {
	if u, err := url.Parse(next); err != nil || u.Host != "" || u.Scheme != "" || !strings.HasPrefix(next, "/") ||
		strings.HasPrefix(next, "//") || strings.ContainsAny(next, "\\\r\n\t") {
		return "/"
	}
	return next
}

func (c *Console) serveLogout(w http.ResponseWriter, r *http.Request, pages *pages) {
	http.SetCookie(w, &http.Cookie{Name: sessionCookie, Path: prefixOf(r) + "/", MaxAge: -1, HttpOnly: true})
	if u, ok := c.signOn.sessionUser(r); ok {
		c.signOn.serveLogout(w, r, pages, *u.person)
		return
	}
	if cookie, err := r.Cookie(sessionCookie); err == nil {
		if c.sessions.End(context.WithoutCancel(r.Context()), cookie.Value) != nil {
			pages.login(w, r, http.StatusOK, unsavedLogout)
			return
		}
	}
	redirect(w, r, "/login", http.StatusSeeOther)
}
