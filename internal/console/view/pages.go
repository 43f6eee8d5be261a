// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package view

import (
	"bytes"
	"cmp"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/web"
)

// Pages holds the templates. They are parsed when they are needed, because that takes time and memory, and most servers show no page.
type Pages struct {
	SignOnURL string // the address at which single sign-on begins; "" if single sign-on is off

	mu     sync.Mutex
	byName map[string]*template.Template
}

func NewPages() *Pages { return &Pages{byName: map[string]*template.Template{}} }

// Template returns a copy of the template of a page, which has layout.html around it.
func (p *Pages) Template(page string) (*template.Template, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.byName[page]
	if t == nil {
		var err error
		t, err = template.New("layout.html").Funcs(functions(&display.Printer{})).ParseFS(web.Files, "layout.html", "parts.html", page+".html")
		if err != nil {
			return nil, err
		}
		p.byName[page] = t
	}
	return t.Clone()
}

// pageData is the data of a template.
type pageData struct {
	Page     string // name of the template
	User     account.User
	Cluster  string
	Clusters []string
	Warnings []string
	Absent   []string // brokers whose data the page lacks
	Lang     string
	Theme    string // light, dark, or "" to follow the system
	URL      *url.URL
	Origin   string // scheme, host and the prefix of a proxy, as in the browser
	Data     any
	Refusal  *apierror.Failure // if set, the page has only its search form and this error

	Freshness string    // warning about old or incomplete data, or ""
	Measured  time.Time // when the console has read the groups and their dead letters
	Status    int       // of the response

	headings map[string]api.Heading
	printer  *display.Printer

	Confined   string   // the namespace to which the user is confined, or ""
	Namespace  string   // the selected namespace, or ""
	Namespaces []string // those that the user can select
}

// ScanURL returns the address of the search by content.
func (v pageData) ScanURL() *url.URL { return &url.URL{Path: "/messages/search"} }

// ExportURL returns the address that exports all results of the search on this page. It has the times as the search has
// resolved them, because a duration would later mean another time.
func (v pageData) ExportURL(since, until time.Time) (*url.URL, error) {
	path, conditions := "/messages/export", reflect.TypeFor[messageops.ScanConditions]()
	if v.Is("messages") {
		path, conditions = "/messages/download", reflect.TypeFor[messageops.MessagesQuery]()
	}
	query := v.URL.Query()
	known := api.QueryNames(conditions)
	maps.DeleteFunc(query, func(name string, _ []string) bool { return !slices.Contains(known, name) })
	return url.Parse(display.WithQuery(&url.URL{Path: api.Prefix + path, RawQuery: query.Encode()}, "since", since, "until", until))
}

// Is reports whether the page belongs to an entry of the menu.
func (v pageData) Is(names ...string) bool {
	return slices.Contains(names, v.Page)
}

// MessagesURL returns the address of the search for messages.
func (v pageData) MessagesURL() *url.URL { return &url.URL{Path: "/messages"} }

// Now returns the time at which the page was made.
func (v pageData) Now() time.Time { return v.printer.Now }

// Gap returns the text of an empty list if the page may lack entries, and otherwise "".
func (v pageData) Gap() string {
	switch {
	case len(v.Absent) > 0:
		return v.printer.T("Nothing was found at the brokers that respond.")
	case len(v.Warnings) > 0 || v.Freshness != "":
		return v.printer.T("Nothing was found, but the search was incomplete.")
	}
	return ""
}

// Nothing returns the text of an empty list. It is the given one only after a complete search.
func (v pageData) Nothing(text string) string { return cmp.Or(v.Gap(), text) }

// May reports whether the user has a role.
func (v pageData) May(needs account.Role) bool { return v.User.Role.May(needs) }

func (p *Pages) Show(w http.ResponseWriter, r *http.Request, c *api.Call, page string, status int, data any) {
	p.show(w, r, c, pageData{Page: page, Data: data, Status: status})
}

// Refuse shows the search form of an operation's page with an error about its parameters.
func (p *Pages) Refuse(w http.ResponseWriter, r *http.Request, c *api.Call, o *api.Operation, err error) {
	failure := apierror.FailureOf(api.PrinterOf(r), err)
	p.show(w, r, c, pageData{Page: o.Page, Data: reflect.New(o.Out).Interface(), Status: apierror.StatusOf(err), Refusal: &failure})
}

func (p *Pages) show(w http.ResponseWriter, r *http.Request, c *api.Call, v pageData) {
	v.Lang = api.LangOf(r)
	v.URL = r.URL
	v.Origin = "http://" + r.Host
	if IsSecure(r) {
		v.Origin = "https://" + r.Host
	}
	v.Origin += PrefixOf(r)
	if k, err := r.Cookie("theme"); err == nil && (k.Value == "light" || k.Value == "dark") {
		v.Theme = k.Value
	}
	print := &display.Printer{Lang: v.Lang, Zone: time.UTC, Now: time.Now()}
	if c != nil {
		v.User, v.Cluster, v.Clusters, v.Warnings, v.Absent, print.Zone = c.User, c.Snap.Cluster, c.Clusters, c.Warnings, c.Absent, c.Zone
		v.Confined, v.Namespace, v.Namespaces = c.User.Namespace, c.Selected, c.Selectable
		v.Freshness = c.FreshnessNotice(v.Page)
		v.Measured = c.Snap.GroupsAt
		v.headings = c.Headings
	}
	v.printer = print
	var out bytes.Buffer
	t, err := p.Template(v.Page)
	if err == nil {
		err = t.Funcs(functions(print)).Execute(&out, v)
	}
	if err != nil {
		if c != nil {
			c.Log.Error("cannot show a page of the console", "page", v.Page, "err", err)
		}
		http.Error(w, "The page cannot be shown. The log of the server has the reason.", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(v.Status)
	_, _ = w.Write(withLinks(out.Bytes(), r))
}

// Fail shows an error as a page.
func (p *Pages) Fail(w http.ResponseWriter, r *http.Request, c *api.Call, err error) {
	p.Show(w, r, c, "error", apierror.StatusOf(err), apierror.Failure{Error: apierror.Text(api.PrinterOf(r), err)})
}

type LoginPage struct {
	Next, Name, Error string

	// These fields belong to single sign-on.
	SignOnURL         string
	SignOnError       string // already translated
	ProviderLogoutURL string // set after a logout
	PartialLogout     bool   // true if the other servers have not learned of the logout
}

func (p *Pages) Login(w http.ResponseWriter, r *http.Request, status int, fault string) {
	next := r.URL.Query().Get("next")
	if r.Method == http.MethodPost {
		next = r.PostFormValue("next")
	}
	p.ShowLogin(w, r, status, LoginPage{Next: next, Name: r.PostFormValue("name"), Error: fault})
}

func (p *Pages) ShowLogin(w http.ResponseWriter, r *http.Request, status int, page LoginPage) {
	page.Next = OwnPath(page.Next)
	page.SignOnURL = p.SignOnURL
	p.Show(w, r, nil, "login", status, page)
}
