// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"cmp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type limits = protocol.NamespaceAmounts

var limitKeys = amountKeys[limits]{
	{"topics", count, func(l *limits) *int64 { return &l.Topics }},
	{"queues", count, func(l *limits) *int64 { return &l.Queues }},
	{"retention", hours, func(l *limits) *int64 { return &l.RetentionHours }},
	{"storedBytes", size, func(l *limits) *int64 { return &l.StoredBytes }},
}

// ownNamespace reads the key that makes a file a team's file. Its value is a name, or a name with limits.
func (p *parser) ownNamespace(f *File, s section) {
	var name string
	if value := p.resolve(s.value); value != nil && value.Kind == yaml.MappingNode {
		name = p.limits(f, value)
	} else if text, ok := p.text(s.key.Value, s.value); ok && p.checkNamespace(text, s.key.Line) {
		name = text
	}
	if name == protocol.DefaultLimits {
		p.faults.add(s.key.Line, "write the default limits under namespaces")
		return
	}
	p.team = cmp.Or(p.team, name)
}

// checkNamespace reports whether a name is that of a namespace which the file may describe. Otherwise it adds a fault.
func (p *parser) checkNamespace(name string, line int) bool {
	if p.team != "" && name != p.team {
		p.faults.add(line, "this is the file of namespace %s, so it cannot describe the namespace %.100q", p.team, name)
		return false
	}
	err := namespace.Check(name)
	if err != nil {
		p.faults.add(line, "%s", reasonOf(err))
	}
	return err == nil
}

// fullName returns the full name of a topic or group in a namespace, which may be "".
func (p *parser) fullName(in, name string, line int) string {
	if other := namespace.OfName(name); other != "" && !namespace.Contains(in, name) {
		p.faults.add(line, "%.200s is in the namespace %.100s, and not in %s", name, other, in)
	}
	return namespace.Full(in, name)
}

// shortName is the inverse of parser.fullName.
func shortName(in, name string) string {
	if short := namespace.Short(in, name); namespace.OfName(short) == "" {
		return short
	}
	return name
}

// limits adds a namespace with its limits to f. It returns the name, or "" if that is invalid.
func (p *parser) limits(f *File, n *yaml.Node) string {
	before := len(p.faults)
	e, named := limitKeys.read(p, n, "a namespace", "name")
	e.name = named["name"]
	switch {
	case e.name == "" && len(p.faults) == before:
		p.faults.add(e.line, "the namespace has no name")
	case e.name == "":
	case (e.name == protocol.DefaultLimits && p.team == "") || p.checkNamespace(e.name, e.line):
		f.limits = append(f.limits, e)
		return e.name
	}
	return ""
}

// HasLimits reports whether the file defines the limits of namespaces.
func (f *File) HasLimits() bool { return len(f.limits) > 0 }

// NeedsNamespaces reports whether the file describes a namespace, or confines a user to one.
func (f *File) NeedsNamespaces() bool {
	return f.Namespace != "" || f.HasLimits() || slices.ContainsFunc(f.users, func(u user) bool { return u.namespace != "" })
}

// LimitChange is the change of a namespace to the limits in the file.
type LimitChange struct {
	Change
	Limits protocol.NamespaceAmounts
}

// ownLimits returns the limits that a namespace does not take from the defaults.
func ownLimits(n *protocol.NamespaceUsage) *limits { return cmp.Or(n.Own, &n.Limits) }

// PlanLimits compares the namespaces of the file with those that exist. partial is true if their stored bytes may be too low.
func (f *File) PlanLimits(existing []protocol.NamespaceUsage, partial bool) (changes []LimitChange, unchanged int) {
	byName := map[string]protocol.NamespaceUsage{}
	stored := map[string]int64{} // For the defaults, it has the largest namespace to which they apply.
	for _, n := range existing {
		byName[n.Name] = n
		stored[n.Name] = max(stored[n.Name], n.Used.StoredBytes)
		if ownLimits(&n).StoredBytes == 0 {
			stored[protocol.DefaultLimits] = max(stored[protocol.DefaultLimits], n.Used.StoredBytes)
		}
	}
	for i := range f.limits {
		e := &f.limits[i]
		old := byName[e.name]
		c := limitKeys.change("namespace", ownLimits(&old), e)
		if c.Text == "" {
			unchanged++
			continue
		}
		c.New = *ownLimits(&old) == limits{}
		switch most, before := e.values.StoredBytes, old.Limits.StoredBytes; {
		case most == 0 || (before > 0 && most >= before):
		case most <= stored[e.name]:
			c.Objection = strings.TrimSuffix("stores more than its new limit, so its sends would be refused, and "+c.Objection, ", and ")
		case partial && before > 0:
			c.Objection = strings.TrimSuffix("is not fully measured, so its lower limit may stop its sends, and "+c.Objection, ", and ")
		}
		changes = append(changes, LimitChange{c, e.values})
	}
	return changes, unchanged
}
