// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

// A request can apply to one namespace. Its lists then have only the topics and groups of that namespace. Results
// always have full names, such as test%orders. The namespace comes from the first of these sources:
//
//   - The user is confined to a namespace. Every name in the request then gets that namespace, so the user cannot name
//     anything else. Operations about the whole cluster are refused.
//   - The request has the parameter "namespace". Every name in the request then gets that namespace.
//   - The user has selected a namespace in the browser. Pages also link to topics outside of it, so only the names of
//     new topics and groups get that namespace.

import (
	"cmp"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/apierror"
)

// Section returns the first element of the operation's path, such as "topics".
func (o *Operation) Section() string {
	section, _, _ := strings.Cut(o.Path[1:], "/")
	return section
}

// TakesNamespace reports whether the operation can be limited to one namespace.
func (o *Operation) TakesNamespace() bool {
	switch o.Section() {
	case "topics", "groups", "messages", "dead-letters", "jobs", "timers", "transactions", "search", "namespaces", "marks", "status":
		return true
	}
	return false
}

// CheckConfinement returns an error if the user is confined to a namespace, and the operation concerns the cluster.
func CheckConfinement(u *account.User, o *Operation) error {
	admitted := o.TakesNamespace() || o.Section() == "account" || o.Section() == "reference"
	if o.Needs == account.Manager {
		admitted = o.delegated
	}
	if u.Namespace == "" || admitted {
		return nil
	}
	return apierror.Refused(http.StatusForbidden, "user %s is confined to the namespace %s", u.Name, u.Namespace)
}

// EnterNamespace limits the call to its namespace, if it has one. It gives full names to the parameters "in".
func (c *Call) EnterNamespace(r *http.Request, o *Operation, in any) error {
	asked := r.URL.Query().Get("namespace")
	name := cmp.Or(c.User.Namespace, asked, c.Selected)
	if name == "" || !o.TakesNamespace() {
		return nil
	}
	if asked != "" && asked != name {
		return apierror.Refused(http.StatusForbidden, "user %s is confined to the namespace %s", c.User.Name, name)
	}
	if namespace.Check(name) != nil {
		return apierror.Invalid("a namespace has 1 to 64 letters, digits or characters of _ - |, and is no system name")
	}
	onlySelected := c.User.Namespace == "" && asked == ""
	if onlySelected && o.Section() == "status" { // A selection must not hide the faults of the cluster.
		return nil
	}
	creates := o.Method == http.MethodPost && (o.Path == "/topics" || o.Path == "/groups")
	topics := accessadmin.TopicsIn(r.Context(), c.Admin, c.Target, name, c.Snap.Topics)
	parameters := reflect.ValueOf(in).Elem()
	for _, f := range o.Parameters() {
		if key := f.Name; key != "topic" && key != "group" && key != "laneOf" && (key != "name" || !creates) {
			continue
		}
		field := parameters.FieldByIndex(f.Index)
		full := namespace.Full(name, field.String())
		if onlySelected && !creates && full != field.String() {
			return nil // the request is about a topic or group outside of the selected namespace
		}
		foreign := namespace.Ambiguous(full) && slices.Contains(c.Snap.Topics, full) && !slices.Contains(topics, full)
		if foreign && onlySelected {
			return nil
		}
		if foreign {
			return apierror.Missing("topic %s is not in the namespace %s", full, name)
		}
		field.SetString(full)
	}
	c.Namespace = name
	c.Snap = c.Snap.Within(name, topics)
	return nil
}

// everyTopic returns the name that stands for "all topics" in the ACL check of the operation o. For a user who is
// confined to the namespace "test", the name is normally "test%", which covers only that namespace. In all other cases
// it is "", which covers the whole cluster.
func (c *Call) everyTopic(o *Operation, n Subjects) string {
	// A resent copy goes to the topic that the message names as its origin, which may be in any namespace.
	toOrigin := strings.HasSuffix(o.Path, "/resend") && (n.ToTopic || n.Group == "")
	if c.User.Namespace == "" || toOrigin {
		return ""
	}
	stored, _ := c.Users.Directory.Find(c.User.Name)
	// A "deny" entry may forbid the user a single topic such as "test%secret". A check of the namespace "test%" would
	// miss that entry, so such a user needs the right for the whole cluster.
	deniesSome := func(e auth.Entry) bool {
		return e.Deny && (e.Resource.Prefix || namespace.Contains(c.User.Namespace, e.Resource.Name))
	}
	if slices.ContainsFunc(stored.Entries, deniesSome) {
		return ""
	}
	return namespace.Prefix(c.User.Namespace)
}

// selectNamespace remembers the namespace that the user has selected in the browser, and those that it can select.
func (c *Call) selectNamespace(cookie string) {
	if c.User.Namespace != "" {
		return
	}
	if namespace.Check(cookie) == nil {
		c.Selected = cookie
	}
	if c.ForPage {
		c.Selectable = c.Snap.Namespaces(c.Selected)
	}
}
