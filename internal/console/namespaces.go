// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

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
	"context"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// section returns the first element of the operation's path, such as "topics".
func (o *operation) section() string {
	section, _, _ := strings.Cut(o.path[1:], "/")
	return section
}

// takesNamespace reports whether the operation can be limited to one namespace.
func (o *operation) takesNamespace() bool {
	switch o.section() {
	case "topics", "groups", "messages", "dead-letters", "jobs", "timers", "transactions", "search", "namespaces":
		return true
	}
	return false
}

// checkConfinement returns an error if the user is confined to a namespace, and the operation concerns the cluster.
func (u *user) checkConfinement(o *operation) error {
	if u.namespace == "" || o.takesNamespace() || o.section() == "account" || o.section() == "reference" {
		return nil
	}
	return refused(http.StatusForbidden, "user %s is confined to the namespace %s", u.Name, u.namespace)
}

// enterNamespace limits the call to its namespace, if it has one. It gives full names to the parameters "in".
func (c *call) enterNamespace(r *http.Request, o *operation, in any) error {
	asked := r.URL.Query().Get("namespace")
	name := cmp.Or(c.user.namespace, asked, c.selected)
	if name == "" || !o.takesNamespace() {
		return nil
	}
	if asked != "" && asked != name {
		return refused(http.StatusForbidden, "user %s is confined to the namespace %s", c.user.Name, name)
	}
	if namespace.Check(name) != nil {
		return invalid("a namespace has 1 to 64 letters, digits or characters of _ - |, and is no system name")
	}
	onlySelected := c.user.namespace == "" && asked == ""
	creates := o.method == http.MethodPost && (o.path == "/topics" || o.path == "/groups")
	topics := accessadmin.TopicsIn(r.Context(), c.admin, c.target, name, c.snap.Topics)
	parameters := reflect.ValueOf(in).Elem()
	for _, f := range reflect.VisibleFields(parameters.Type()) {
		if key := nameOf(f); key != "topic" && key != "group" && key != "laneOf" && (key != "name" || !creates) {
			continue
		}
		field := parameters.FieldByIndex(f.Index)
		full := namespace.Full(name, field.String())
		if onlySelected && !creates && full != field.String() {
			return nil // the request is about a topic or group outside of the selected namespace
		}
		foreign := namespace.Ambiguous(full) && slices.Contains(c.snap.Topics, full) && !slices.Contains(topics, full)
		if foreign && onlySelected {
			return nil
		}
		if foreign {
			return missing("topic %s is not in the namespace %s", full, name)
		}
		field.SetString(full)
	}
	c.namespace = name
	c.snap = c.snap.within(name, topics)
	return nil
}

// everyTopic returns the name that stands for "all topics" in the ACL check of the operation o. For a user who is
// confined to the namespace "test", the name is normally "test%", which covers only that namespace. In all other cases
// it is "", which covers the whole cluster.
func (c *call) everyTopic(o *operation, n names) string {
	// A resent copy goes to the topic that the message names as its origin, which may be in any namespace.
	toOrigin := strings.HasSuffix(o.path, "/resend") && (n.ToTopic || n.Group == "")
	if c.user.namespace == "" || toOrigin {
		return ""
	}
	stored, _ := c.users.directory.Find(c.user.Name)
	// A "deny" entry may forbid the user a single topic such as "test%secret". A check of the namespace "test%" would
	// miss that entry, so such a user needs the right for the whole cluster.
	deniesSome := func(e auth.Entry) bool {
		return e.Deny && (e.Resource.Prefix || namespace.Contains(c.user.namespace, e.Resource.Name))
	}
	if slices.ContainsFunc(stored.Entries, deniesSome) {
		return ""
	}
	return namespace.Prefix(c.user.namespace)
}

// traceQuery returns the query for the trace of a message. It reads the trace topic of the message's namespace if that
// topic exists.
func (c *call) traceQuery(m *messageadmin.Stored) messageadmin.TraceQuery {
	q := messageadmin.TraceQuery{ID: m.ID(), Max: shownTraces, MayRead: c.mayRead}
	name := cmp.Or(c.user.namespace, namespace.OfName(m.Origin()))
	own := namespace.Full(name, protocol.TopicTrace)
	if _, exists := slices.BinarySearch(c.snap.Topics, own); exists || c.user.namespace != "" {
		q.Topic = own
	}
	return q
}

// within returns a copy of the snapshot that lists only the given topics, and the groups of a namespace.
func (s *snapshot) within(name string, topics []string) *snapshot {
	own := *s
	own.Topics = topics
	own.Groups = keysWithin(name, s.Groups)
	own.DeadLetters = keysWithin(name, s.DeadLetters)
	return &own
}

// keysWithin returns those entries of a table whose keys are names in a namespace.
func keysWithin[V any](name string, table map[string]V) map[string]V {
	own := map[string]V{}
	for key, value := range table {
		if namespace.Contains(name, key) {
			own[key] = value
		}
	}
	return own
}

// namespaces returns the sorted namespaces that have topics. The result includes the selected namespace, so that the
// user sees a selection whose last topic has been deleted.
func (s *snapshot) namespaces(selected string) []string {
	found := map[string]bool{selected: true}
	for _, topic := range s.Topics {
		if !protocol.IsRetryTopic(topic) { // such a name can be ambiguous, see namespace.OfName
			found[namespace.OfName(topic)] = true
		}
	}
	maps.DeleteFunc(found, func(name string, _ bool) bool { return namespace.Check(name) != nil })
	return slices.Sorted(maps.Keys(found))
}

// selectNamespace remembers the namespace that the user has selected in the browser, and those that it can select.
func (c *call) selectNamespace(cookie string) {
	if c.user.namespace != "" {
		return
	}
	if namespace.Check(cookie) == nil {
		c.selected = cookie
	}
	if c.forPage {
		c.selectable = c.snap.namespaces(c.selected)
	}
}

// findJob returns a job that resends the dead letters of a group in the call's namespace.
func (c *call) findJob(ctx context.Context, id string) (*jobState, error) {
	c.shared.Refresh(ctx)
	state, err := c.jobs.find(id)
	if err != nil {
		c.shared.CatchUp(ctx)
		state, err = c.jobs.find(id)
	}
	if err == nil && !namespace.Contains(c.user.namespace, state.Group) {
		return nil, refused(http.StatusForbidden, "user %s is confined to the namespace %s", c.user.Name, c.user.namespace)
	}
	return state, err
}
