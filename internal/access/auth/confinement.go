// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

// A user is confined to a namespace if it has no role, and all its entries allow only names in that namespace. So the
// ordinary rules by prefix keep the user inside, on every path and in every release. One further entry, on the resource
// Namespace:NAME, gives no right. It marks the user, so that lists and the console can show the user its namespace.

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// These causes are parts of remarks on the wire, so their texts must not change.
const (
	// ErrConfined marks the refusal of a confined user's request.
	ErrConfined = protocol.ErrConfined
	// ErrEndsConfinement marks the refusal of a Command with KeepConfined.
	ErrEndsConfinement protocol.Cause = "the change would end the confinement"
)

// endedConfinement returns the namespace from which a change releases a user, or "". A deletion releases nobody.
func endedConfinement(before, after *User) string {
	if name, _ := after.Confinement(); name != "" || after.Name == "" {
		return ""
	}
	name, _ := before.Confinement()
	return name
}

// HasRole reports whether the user has a role, for the cluster or within a namespace. The console requires a role.
func (u *User) HasRole() bool {
	_, inNamespace := u.Confinement()
	return u.Role != NoRole || inNamespace != NoRole
}

func (u *User) isConfined() bool {
	name, _ := u.Confinement()
	return name != ""
}

// ConfinedEntries returns the entries that give a user a role within one namespace, and no right outside of it. An
// admin of a namespace may also delete its topics and groups, and manages its users. With NoRole, the entries give no right.
func ConfinedEntries(name string, role Role) []Entry {
	if role == NoRole {
		return append([]Entry{{Resource: Resource{Kind: Namespace, Name: name}, Actions: withoutRole}}, toolsDenials...)
	}
	topics := Sub | Get | List
	groups := Get | List
	if role.Includes(Operator) {
		topics |= Pub | Create | Update
		groups |= Sub | Create | Update
	}
	if role.Includes(Admin) {
		topics |= Delete
		groups |= Delete
	}
	prefix := namespace.Prefix(name)
	entries := []Entry{
		{Resource: Resource{Kind: Namespace, Name: name}, Actions: topics},
		{Resource: Resource{Kind: Topic, Name: prefix, Prefix: true}, Actions: topics},
		{Resource: Resource{Kind: Group, Name: prefix, Prefix: true}, Actions: groups},
		{Resource: Resource{Kind: Group, Name: protocol.LMQPrefix + prefix, Prefix: true}, Actions: groups},
	}
	for _, marker := range []string{protocol.RetryPrefix, protocol.DeadLetterPrefix, protocol.LMQPrefix} {
		entries = append(entries, Entry{Resource: Resource{Kind: Topic, Name: marker + prefix, Prefix: true}, Actions: topics})
	}
	entries = append(entries, Entry{Resource: toolsGroup, Actions: Sub})
	return append(entries, toolsDenials...)
}

// withoutRole is the actions in the mark of a user who has only single rights in its namespace.
const withoutRole = List

// Tools read without a group of their own as TOOLS_CONSUMER. All namespaces share that group, so its retries and
// dead letters must stay out of reach. Check.escapes limits the right to the group further.
var (
	toolsGroup   = Resource{Kind: Group, Name: protocol.GroupTools}
	toolsDenials = []Entry{
		{Resource: Resource{Kind: Topic, Name: protocol.RetryTopic(protocol.GroupTools)}, Actions: All, Deny: true},
		{Resource: Resource{Kind: Topic, Name: protocol.DeadLetterTopic(protocol.GroupTools)}, Actions: All, Deny: true},
	}
)

// toolRequests are the names of the requests with which a tool reads as TOOLS_CONSUMER. Each of them concerns one
// topic, and needs the right to it. The empty name is that of a check that only reviews the right of such a request.
var toolRequests = []string{
	"",
	protocol.CodeName(protocol.PullMessage),
	protocol.CodeName(protocol.LitePullMessage),
	protocol.CodeName(protocol.QueryConsumerOffset),
	protocol.CodeName(protocol.UpdateConsumerOffset),
}

// escapes reports whether a confined caller uses its right to TOOLS_CONSUMER for more than reading one of its topics.
// The offsets, members and retries of that group are those of all namespaces. kind is what the request needs a right
// to, and granted is the resource whose rule has given that right.
func (k *Check) escapes(kind Kind, granted need) bool {
	if k.account.namespace == "" || granted.kind != Group || string(granted.name) != protocol.GroupTools {
		return false
	}
	return kind != Group || !slices.Contains(toolRequests, k.request)
}

// Confinement returns the namespace to which the user is confined, and its role there. The namespace is "" if the user
// is not confined, for example because it has since been given a role, or a right outside of the namespace.
func (u *User) Confinement() (name string, role Role) {
	i := slices.IndexFunc(u.Entries, func(e Entry) bool { return e.Resource.Kind == Namespace && !e.Deny })
	if i < 0 || u.Role != NoRole {
		return "", NoRole
	}
	mark := u.Entries[i]
	name = mark.Resource.Name
	leaves := func(e Entry) bool { return e.leaves(name) }
	if mark.Resource.Prefix || namespace.Check(name) != nil || slices.ContainsFunc(u.Entries, leaves) {
		return "", NoRole
	}
	switch {
	case mark.Actions == withoutRole:
		return name, NoRole
	case mark.Actions&Delete != 0:
		return name, Admin
	case mark.Actions&Update != 0:
		return name, Operator
	}
	return name, Viewer
}

// leaves reports whether the entry allows something outside of the namespace with the given name.
func (e Entry) leaves(name string) bool {
	switch r := e.Resource; {
	case e.Deny, r == toolsGroup && e.Actions == Sub:
		return false
	case r.Kind == Namespace:
		return r.Name != name || r.Prefix
	case r.Kind == Topic, r.Kind == Group:
		return !namespace.Contains(name, r.Name)
	}
	return true
}

// Confinement returns the namespace to which the authenticated caller is confined. It returns "" if there is none, or
// if the caller's entries are not enforced.
func (k *Check) Confinement() string {
	if k.account == nil || k.free || k.guard.cfg.LogOnly || k.guard.cfg.NoAuthorization {
		return ""
	}
	return k.account.namespace
}

// Confines reports whether an authenticated caller is confined to a namespace. g may be nil.
func (g *Guard) Confines(c Caller) bool { return g.ConfinementOf(c) != "" }

// ConfinementOf returns the namespace to which an authenticated caller is confined, or "". g may be nil.
func (g *Guard) ConfinementOf(c Caller) string {
	if g == nil {
		return ""
	}
	k := g.Begin(c, "")
	defer k.release()
	return k.Confinement()
}

// Anonymous reports whether the request is certain to be refused if it needs an authenticated caller.
func (k *Check) Anonymous() bool { return k.account == nil && !k.free && !k.guard.cfg.LogOnly }

// OnlyFor returns a guard that enforces the entries of one user who is stored nowhere, such as a user of single sign-on.
// It knows the same retry topics as g, and reports refusals to the same function. g may be nil.
func (g *Guard) OnlyFor(u User) *Guard {
	own := NewGuard(Config{})
	own.SetUsers([]User{u})
	if g != nil {
		own.cfg.OnRefusal = g.cfg.OnRefusal
		for broker := range g.brokers.Range {
			own.brokers.Store(broker, nil)
		}
	}
	return own
}
