// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"html/template"
	"io/fs"
	"math"
	"mime"
	"net/http"
	"net/url"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

//go:embed web
var web embed.FS

// assetHash is in the paths of style sheet and scripts, so that browsers can keep them and still get new versions.
var assetHash = sync.OnceValue(func() string {
	sum := sha256.New()
	entries, _ := fs.ReadDir(web, "web")
	for _, e := range entries {
		data, _ := web.ReadFile("web/" + e.Name())
		_, _ = sum.Write(data)
	}
	return hex.EncodeToString(sum.Sum(nil))[:12]
})

func assetPath(name string) string { return "/assets/" + assetHash() + "/" + name }

func serveAsset(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	data, err := web.ReadFile("web/" + name)
	if err != nil || path.Ext(name) == ".html" {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", mime.TypeByExtension(path.Ext(name)))
	w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	_, _ = w.Write(data)
}

// pages holds the templates. They are parsed when they are needed, because that takes time and memory, and most servers show no page.
type pages struct {
	signOnURL string // the address at which single sign-on begins; "" if single sign-on is off

	mu     sync.Mutex
	byName map[string]*template.Template
}

func newPages() *pages { return &pages{byName: map[string]*template.Template{}} }

// template returns a copy of the template of a page, which has layout.html around it.
func (p *pages) template(page string) (*template.Template, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.byName[page]
	if t == nil {
		var err error
		t, err = template.New("layout.html").Funcs((&printer{}).functions()).ParseFS(web, "web/layout.html", "web/parts.html", "web/"+page+".html")
		if err != nil {
			return nil, err
		}
		p.byName[page] = t
	}
	return t.Clone()
}

// view is the data of a template.
type view struct {
	Page     string // name of the template
	User     user
	Cluster  string
	Clusters []string
	Warnings []string
	Absent   []string // brokers whose data the page lacks
	Lang     string
	Theme    string // light, dark, or "" to follow the system
	URL      *url.URL
	Origin   string // scheme, host and the prefix of a proxy, as in the browser
	Data     any

	Freshness string // warning about old or incomplete data, or ""

	Confined   string   // the namespace to which the user is confined, or ""
	Namespace  string   // the selected namespace, or ""
	Namespaces []string // those that the user can select
}

// Is reports whether the page belongs to an entry of the menu.
func (v view) Is(names ...string) bool {
	for _, name := range names {
		if v.Page == name {
			return true
		}
	}
	return false
}

// MessagesURL returns the address of the search for messages.
func (v view) MessagesURL() *url.URL { return &url.URL{Path: "/messages"} }

// May reports whether the user has a role.
func (v view) May(needs role) bool { return v.User.Role.may(needs) }

func (p *pages) show(w http.ResponseWriter, r *http.Request, c *call, page string, status int, data any) {
	v := view{Page: page, Lang: langOf(r), URL: r.URL, Origin: "http://" + r.Host, Data: data}
	if isSecure(r) {
		v.Origin = "https://" + r.Host
	}
	v.Origin += prefixOf(r)
	if k, err := r.Cookie("theme"); err == nil && (k.Value == "light" || k.Value == "dark") {
		v.Theme = k.Value
	}
	print := &printer{lang: v.Lang, zone: time.UTC, now: time.Now()}
	if c != nil {
		v.User, v.Cluster, v.Clusters, v.Warnings, v.Absent, print.zone = c.user, c.snap.Cluster, c.clusters, c.warnings, c.absent, c.zone
		v.Confined, v.Namespace, v.Namespaces = c.user.namespace, c.selected, c.selectable
		v.Freshness = c.freshnessNotice(page)
	}
	var out bytes.Buffer
	t, err := p.template(page)
	if err == nil {
		err = t.Funcs(print.functions()).Execute(&out, v)
	}
	if err != nil {
		if c != nil {
			c.log.Error("cannot show a page of the console", "page", page, "err", err)
		}
		http.Error(w, "The page cannot be shown. The log of the server has the reason.", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(withLinks(out.Bytes(), r))
}

// fail shows an error as a page.
func (p *pages) fail(w http.ResponseWriter, r *http.Request, c *call, err error) {
	p.show(w, r, c, "error", statusOf(err), failure{(&printer{lang: langOf(r)}).fault(err)})
}

type loginPage struct {
	Next, Name, Error string

	// These fields belong to single sign-on.
	SignOnURL         string
	SignOnError       string // already translated
	ProviderLogoutURL string // set after a logout
	PartialLogout     bool   // true if the other servers have not learned of the logout
}

func (p *pages) login(w http.ResponseWriter, r *http.Request, status int, fault string) {
	next := r.URL.Query().Get("next")
	if r.Method == http.MethodPost {
		next = r.PostFormValue("next")
	}
	p.showLogin(w, r, status, loginPage{Next: next, Name: r.PostFormValue("name"), Error: fault})
}

func (p *pages) showLogin(w http.ResponseWriter, r *http.Request, status int, page loginPage) {
	page.Next = ownPath(page.Next)
	page.SignOnURL = p.signOnURL
	p.show(w, r, nil, "login", status, page)
}

// langOf returns the language of a request: the chosen one, or that of the browser.
func langOf(r *http.Request) string {
	text := r.Header.Get("Accept-Language")
	if k, err := r.Cookie("lang"); err == nil {
		text = k.Value
	}
	if strings.HasPrefix(text, "zh") {
		return "zh"
	}
	return "en"
}

// printer formats values for a person.
type printer struct {
	lang string
	zone *time.Location
	now  time.Time
}

// functions returns the functions of the templates.
func (p *printer) functions() template.FuncMap {
	return template.FuncMap{
		"t": p.t, "when": p.when, "since": func(t time.Time) string { return p.span(p.now.Sub(t)) }, "ago": p.ago, "millis": func(t time.Time) string { return t.Format(".000") }, "clock": p.clock, "field": p.field, "exact": exact, "moments": p.moments, "code": code, "seconds": func(s float64) string { return p.span(time.Duration(s * float64(time.Second))) },
		"chart": p.svg, "spark": p.spark, "bar": bar, "icon": icon, "num": func(n any) string { return digits(whole(n)) }, "short": func(n any) string { return short(float64(whole(n))) },
		"rate": rate, "bytes": func(n any) string { return textvalue.FormatBytes(whole(n)) },
		"asset": assetPath, "label": func(value string) string { return p.t(labels[value]) }, "path": pathTo, "link": withQuery, "add": func(a, b int) int { return a + b }, "whole": whole, "jobs": func(j *jobState) []jobState { return []jobState{*j} }, "part": func(n, of any) float64 { return float64(whole(n)) / float64(max(whole(of), 1)) },
		"describe": func(name string) string { return p.t(systemProperties[name]) }, "numbers": func(n ...int64) []int64 { return n }, "risk": p.risk, "list": func(items ...string) []string { return items },
		"percent": func(f float64) string { return strconv.FormatFloat(100*f, 'f', 0, 64) + " %" }, "decimal": func(f float64) string { return strconv.FormatFloat(f, 'f', 1, 64) },
		"join": func(items []string) string { return strings.Join(items, " ") }, "listed": func(items []string) string { return strings.Join(items, ", ") },
	}
}

// labels are the texts of the values in selections.
var labels = map[string]string{
	kindNormal: "Topics of applications", kindRetry: "Retry topics", kindDead: "Dead-letter topics", kindSystem: "Used by the system",
	"name": "By name", "rate": "Busiest first", "groups": "Most groups first", "lag": "Highest lag first",
	waitsForTime: "delivered later", waitsForCommit: "pending transaction", wasDelivered: "delivered", wasCancelled: "cancelled", wasRolledBack: "rolled back",
	wasGivenUp: "given up", isUnknown: "delivery unknown",
	"all": "All groups", "behind": "With lag", "faulty": "With faults",
}

// beyondLimit is the warning at config.StorageLimits.
const beyondLimit = "Brokers soon delete the messages beyond the new limit, whether or not they were consumed. They cannot be restored."

// risk returns the warning about changes of a setting, "" if there is none.
func (p *printer) risk(setting string) string {
	if slices.Contains(config.StorageLimits, setting) {
		return p.t(beyondLimit)
	}
	return ""
}

// t translates a text. With arguments, it is a format.
func (p *printer) t(text string, args ...any) string {
	if translated := chinese()[text]; p.lang == "zh" && translated != "" {
		text = translated
	}
	if len(args) == 0 {
		return text
	}
	return fmt.Sprintf(text, args...)
}

// say translates a text for the user of a call.
func (c *call) say(format string, args ...any) string {
	return (&printer{lang: c.lang}).t(format, args...)
}

// when returns a time with its age in a tooltip.
func (p *printer) when(t time.Time) template.HTML {
	if t.IsZero() {
		return template.HTML(`<span class="faint">` + template.HTMLEscapeString(p.t("never")) + `</span>`)
	}
	return template.HTML(fmt.Sprintf(`<time datetime="%s" title="%s">%s</time>`, t.UTC().Format(time.RFC3339Nano), template.HTMLEscapeString(p.ago(t)), p.clock(t)))
}

// clock returns a time; without the day if it is today.
func (p *printer) clock(t time.Time) string {
	t = t.In(p.zone)
	switch now := p.now.In(p.zone); {
	case t.Format("2006-01-02") == now.Format("2006-01-02"):
		return t.Format("15:04:05")
	case t.Year() == now.Year():
		return t.Format("01-02 15:04:05")
	}
	return t.Format("2006-01-02 15:04")
}

// field returns a time for an input element.
func (p *printer) field(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.In(p.zone).Format("2006-01-02 15:04")
}

// moment is a time that is suggested for an input element.
type moment struct{ Value, Label string }

// moments returns some times in the past.
func (p *printer) moments() []moment {
	year, month, day := p.now.In(p.zone).Date()
	list := []moment{}
	for _, ago := range []time.Duration{15 * time.Minute, time.Hour, 6 * time.Hour} {
		t := p.now.Add(-ago)
		list = append(list, moment{p.field(t), p.ago(t)})
	}
	for i := range 2 {
		t := time.Date(year, month, day-i, 0, 0, 0, 0, p.zone)
		list = append(list, moment{p.field(t), t.Format("2006-01-02")})
	}
	return list
}

// code returns a text as HTML, in which the parts between backticks are code.
func code(text string) template.HTML {
	var b strings.Builder
	for i, part := range strings.Split(text, "`") {
		if part = template.HTMLEscapeString(part); i%2 == 1 {
			part = "<code>" + part + "</code>"
		}
		b.WriteString(part)
	}
	return template.HTML(b.String())
}

// exact returns a time for a hidden input element.
func exact(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// ago returns how long ago a time was, or how far in the future it is.
func (p *printer) ago(t time.Time) string {
	if t.IsZero() {
		return p.t("never")
	}
	d := p.now.Sub(t)
	switch {
	case d > -time.Second && d < time.Second:
		return p.t("now")
	case d < 0:
		return p.t("in %s", p.span(-d))
	}
	return p.t("%s ago", p.span(d))
}

// span returns a duration in its two largest units.
func (p *printer) span(d time.Duration) string {
	switch {
	case d < 0:
		return "–"
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < time.Hour:
		return two(int(d.Minutes()), "min", int(d.Seconds())%60, "s")
	case d < 24*time.Hour:
		return two(int(d.Hours()), "h", int(d.Minutes())%60, "min")
	}
	return two(int(d.Hours())/24, "d", int(d.Hours())%24, "h")
}

// two returns two numbers with their units, or only the first if the second is 0.
func two(n int, unit string, m int, smaller string) string {
	if m == 0 {
		return fmt.Sprintf("%d %s", n, unit)
	}
	return fmt.Sprintf("%d %s %d %s", n, unit, m, smaller)
}

// amount returns a value of a chart with its unit.
func (p *printer) amount(u unit, v float64) string {
	switch u {
	case perSecond:
		return rate(v) + "/s"
	case millis:
		if v > 0 && v < 10 {
			return strconv.FormatFloat(v, 'g', 2, 64) + " ms"
		}
		return short(v) + " ms"
	case percent:
		return strconv.FormatFloat(v, 'f', 0, 64) + " %"
	case seconds:
		return p.span(time.Duration(v * float64(time.Second)))
	}
	return short(v)
}

// whole returns an integer of any type.
func whole(n any) int64 { return reflect.ValueOf(n).Int() }

// digits returns a number with separators: 12,345.
func digits(n int64) string {
	text := strconv.FormatInt(n, 10)
	start := 0
	if n < 0 {
		start = 1
	}
	for i := len(text) - 3; i > start; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// short returns a number with at most four digits and a suffix: 950, 12.3k, 4.5M.
func short(v float64) string {
	for _, s := range []struct {
		size   float64
		suffix string
	}{{1e9, "G"}, {1e6, "M"}, {1e4, "k"}} {
		if v >= s.size {
			unit := s.size
			if s.suffix == "k" {
				unit = 1e3
			}
			return strings.TrimSuffix(strconv.FormatFloat(v/unit, 'f', 1, 64), ".0") + s.suffix
		}
	}
	return digits(int64(math.Round(v)))
}

// rate is short with one or two decimals for small numbers.
func rate(v float64) string {
	decimals := 1
	switch {
	case v <= 0 || v >= 10:
		return short(v)
	case v < 0.005:
		return "<0.01"
	case v < 1:
		decimals = 2
	}
	return strings.TrimRight(strings.TrimRight(strconv.FormatFloat(v, 'f', decimals, 64), "0"), ".")
}

// pathTo returns the path with these parts.
func pathTo(parts ...any) string {
	var b strings.Builder
	for _, part := range parts {
		b.WriteString("/" + url.PathEscape(fmt.Sprint(part)))
	}
	return b.String()
}

// withQuery returns the address of a page with other parameters, given as names and values. An empty value removes one.
func withQuery(u *url.URL, pairs ...any) string {
	q := u.Query()
	for i := 0; i+1 < len(pairs); i += 2 {
		name, value := fmt.Sprint(pairs[i]), fmt.Sprint(pairs[i+1])
		if t, ok := pairs[i+1].(time.Time); ok {
			value = exact(t)
		}
		if q.Del(name); value != "" {
			q.Set(name, value)
		}
	}
	next := url.URL{Path: u.Path, RawPath: u.RawPath, RawQuery: q.Encode()}
	return next.String()
}
