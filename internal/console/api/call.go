// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // times are shown in the time zone of the browser, also in a container without this database

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/text/redact"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Call is the context of an operation.
type Call struct {
	*Services
	User     account.User
	Session  string              // secret of the session; "" if the request has a password
	Addr     netip.Addr          // of the client
	Remote   netip.AddrPort      // Addr without the shortening of IPv6
	Snap     *watch.Snapshot     // state of the selected cluster
	Target   admin.Target        // the selected cluster
	Clusters []string            // all clusters
	Fault    error               // why the name servers have not listed the clusters
	Memory   *budget.Reservation // of the request
	Reads    *ReadMemory         // manages the field Memory while the call reads messages
	Zone     *time.Location
	Clock    time.Time // from which the times in the parameters are counted; zero if the operation has none
	Lang     string
	ForPage  bool     // the result is shown as a page, and is no response of the API
	Partly   bool     // see Operation
	Absent   []string // brokers whose data the result lacks
	Warnings []string
	Notes    map[string]any     // further details for the audit log
	Headings map[string]Heading // of the columns by which the lists of the result can be sorted, by key; see Sort

	Namespace  string   // to which the operation is limited, or ""; see EnterNamespace
	Selected   string   // the namespace that the user has selected in the browser, or ""
	Selectable []string // the namespaces that a page offers

	actor activity.Actor
}

// NewCall selects the cluster and the time zone of a request.
func (s *Services) NewCall(r *http.Request, u account.User) (*Call, error) {
	x := &Call{Services: s, User: u, Session: SessionOf(r), Addr: ClientOf(r), Remote: remoteOf(r), Zone: zoneOf(r), Lang: LangOf(r), Snap: &watch.Snapshot{}}
	x.actor = x.actorOf()
	x.ForPage = !strings.HasPrefix(r.URL.Path, Prefix)
	snaps, fault := s.Watcher.Snapshots(r.Context())
	if x.Fault = fault; admin.IsCode(fault, protocol.NoPermission) {
		x.Warnings = append(x.Warnings, redact.Text(x.Say("the name servers %s refuse this console: %v", strings.Join(s.NameServers, ", "), fault)))
	} else if fault != nil {
		x.Warnings = append(x.Warnings, redact.Text(x.Say("the name servers %s do not respond: %v", strings.Join(s.NameServers, ", "), fault)))
	}
	wanted, chosen := r.URL.Query().Get("cluster"), cookieOf(r, "cluster")
	for i, snap := range snaps {
		x.Clusters = append(x.Clusters, snap.Cluster)
		if i == 0 && wanted == "" || snap.Cluster == wanted || wanted == "" && snap.Cluster == chosen {
			x.Snap, x.Target = snap, admin.Target{Cluster: snap.Cluster}
		}
	}
	if wanted != "" && !slices.Contains(x.Clusters, wanted) {
		return x, apierror.Missing("there is no cluster %s, only %s", wanted, strings.Join(x.Clusters, ", "))
	}
	x.selectNamespace(cookieOf(r, "namespace"))
	return x, nil
}

// cookieOf returns the value of a cookie that a script has set, or "".
func cookieOf(r *http.Request, name string) string {
	k, err := r.Cookie(name)
	if err != nil {
		return ""
	}
	text, _ := url.QueryUnescape(k.Value)
	return text
}

// zoneOf returns the time zone of the browser, or UTC.
func zoneOf(r *http.Request) *time.Location {
	if zone, err := time.LoadLocation(cookieOf(r, "zone")); err == nil {
		return zone
	}
	return time.UTC
}

// PrinterOf returns a printer for the language and the time zone of a request.
func PrinterOf(r *http.Request) *display.Printer {
	return &display.Printer{Lang: LangOf(r), Zone: zoneOf(r), Now: time.Now()}
}

// Note adds a detail to the audit log that the parameters of the request do not contain.
func (c *Call) Note(name string, value any) {
	if c.Notes == nil {
		c.Notes = map[string]any{}
	}
	c.Notes[name] = value
}

// Partial returns nil if some servers responded, and adds the others' errors to the warnings of the response, except those that
// WarnAbsent adds.
func (c *Call) Partial(err error) error {
	if err == nil || !SomeResponded(err) {
		return err
	}
	p, _ := errors.AsType[*admin.PartialError](err)
	if !c.Partly || slices.ContainsFunc(p.Errs, func(err error) bool { return !errors.Is(err, admin.ErrNoResponse) }) {
		c.Warnings = append(c.Warnings, err.Error())
	}
	return nil
}

// SomeResponded reports whether a result is complete or has the data of some servers.
func SomeResponded(err error) bool {
	p, ok := errors.AsType[*admin.PartialError](err)
	return err == nil || ok && len(p.Done) > 0
}

// WarnAbsent adds a warning that names the brokers whose data the result lacks.
func (c *Call) WarnAbsent() {
	if !c.Partly {
		return
	}
	if c.Absent = c.Snap.Absent(c.Admin.Silent); len(c.Absent) > 0 {
		var silent, masterless []string
		for _, name := range c.Absent {
			if slices.ContainsFunc(c.Snap.Nodes, func(n clusteradmin.NodeInfo) bool { return n.Name == name && n.Table != nil && !c.Admin.Silent(n.Addr) }) {
				masterless = append(masterless, name)
			} else {
				silent = append(silent, name)
			}
		}
		if len(silent) > 0 {
			c.Warnings = append(c.Warnings, c.Say("Data is missing here, because these brokers do not respond: %s.", strings.Join(silent, ", ")))
		}
		if len(masterless) > 0 {
			c.Warnings = append(c.Warnings, c.Say("Data may be old or missing here, because only slaves of these brokers respond: %s.", strings.Join(masterless, ", ")))
		}
	}
}

// Deleted returns the message about a deletion. Brokers that are missing were not asked, and what they have returns with them, unless
// they follow the shared metadata. shared is false for what the metadata does not have, such as dead letters.
func (c *Call) Deleted(format, name string, shared bool) string {
	text := c.Say(format, name)
	absent := slices.DeleteFunc(c.Snap.Absent(c.Admin.Silent), func(name string) bool {
		return shared && c.Admin.Shared() && c.Snap.State != nil && slices.ContainsFunc(c.Snap.State.Groups, func(g protocol.GroupState) bool { return g.Name == name })
	})
	if len(absent) > 0 {
		text += " " + c.Say("These brokers do not respond, and may still have it: %s. Delete it again when they run.", strings.Join(absent, ", "))
	}
	return text
}

// Say translates a text for the user of a call.
func (c *Call) Say(format string, args ...any) string {
	return (&display.Printer{Lang: c.Lang, Zone: c.Zone}).T(format, args...)
}

// Since returns how long ago a time was, for a person.
func (c *Call) Since(t time.Time) string { return (&display.Printer{Lang: c.Lang}).Span(time.Since(t)) }

// OpenLetters returns the number of dead letters of a group that were not resent.
func (c *Call) OpenLetters(group string) int64 {
	return max(c.Snap.DeadLetters[group]-c.Jobs.CountResent(group, c.Snap.DeadSpans[group]), 0)
}

// StillLoggedIn reports whether the login of a long-running request is still valid.
func (c *Call) StillLoggedIn() bool {
	if c.User.SingleSignOn() {
		return c.SSO.Valid(*c.User.Person)
	}
	_, found := c.Users.Find(c.User.Name, c.User.Changed)
	if found && c.Session != "" {
		found = c.Sessions.Valid(c.Session)
	}
	return found
}
