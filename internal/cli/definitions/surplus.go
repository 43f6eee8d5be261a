// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Access is what a cluster has besides topics, groups and settings.
type Access struct {
	Namespaces []protocol.NamespaceUsage
	Users      []auth.User
	Quotas     []quota.Quota
}

// Kept is a topic, group or user that stays, although the file does not define it.
type Kept struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// Surplus is what a namespace has, and its file does not.
type Surplus struct {
	Topics, Users []string
	Groups        []string // Lanes come first, because a group that has lanes cannot be deleted.
	Quotas        []quota.Subject
	Kept          []Kept
}

// Surplus compares a team's file with a cluster. caller is the user who applies the file. The error is Faults.
func (f *File) Surplus(d *clusteradmin.Defined, access Access, caller string) (*Surplus, error) {
	if f.Namespace == "" || len(f.topics)+len(f.groups)+len(f.users) == 0 {
		return nil, Faults{{Text: "the file has no topic, group or user of a namespace, and may be incomplete: " +
			"to remove everything, run 'goddard namespace delete'"}}
	}
	s := new(Surplus)
	s.Topics = f.undefined(s, auth.Topic, slices.Sorted(maps.Keys(d.Topics)), namesOf(f.topics))
	var bases []string
	for _, group := range f.undefined(s, auth.Group, slices.Sorted(maps.Keys(d.Groups)), namesOf(f.groups)) {
		if d.Groups[group].LaneOf() != "" {
			s.Groups = append(s.Groups, group)
		} else {
			bases = append(bases, group)
		}
	}
	s.Groups = append(s.Groups, bases...)

	members := auth.NamesIn(f.Namespace, access.Users)
	for _, name := range members {
		switch {
		case slices.ContainsFunc(f.users, func(u user) bool { return u.create.Name == name }):
		case name == caller:
			s.Kept = append(s.Kept, Kept{"user", name, "it runs this command"})
		default:
			s.Users = append(s.Users, name)
		}
	}
	for _, q := range access.Quotas {
		defined := slices.ContainsFunc(f.quotas, func(e amounts[quota.Quota]) bool { return e.values.Subject == q.Subject })
		if f.listsQuotas && !defined && q.In(f.Namespace, members) {
			s.Quotas = append(s.Quotas, q.Subject)
		}
	}
	return s, nil
}

func namesOf[C any](list []entry[C]) map[string]bool {
	names := map[string]bool{}
	for _, e := range list {
		names[e.name] = true
	}
	return names
}

// undefined returns those of the existing topics or groups that are in the file's namespace, but not in the file. It adds
// those to s.Kept that the rights of a user name, because such a user may have created them by use.
func (f *File) undefined(s *Surplus, kind auth.Kind, existing []string, defined map[string]bool) (names []string) {
	usedBy := map[auth.Resource]string{}
	for _, u := range f.users {
		for _, e := range u.create.Entries {
			usedBy[e.Resource] = u.create.Name
		}
	}
	for _, name := range existing {
		switch user := usedBy[auth.Resource{Kind: kind, Name: name}]; {
		case defined[name], namespace.OfName(name) != f.Namespace, ofClients(namespace.Short(f.Namespace, name)):
		case user != "":
			s.Kept = append(s.Kept, Kept{strings.ToLower(kind.String()), name, "the rights of user " + user + " name it"})
		default:
			names = append(names, name)
		}
	}
	return names
}

// ofClients reports whether client libraries or brokers have chosen a short name, as for traces and replies.
func ofClients(name string) bool {
	return strings.HasPrefix(name, "%") || name == protocol.TopicTrace || strings.HasSuffix(name, protocol.TopicReplySuffix) ||
		protocol.IsPredefinedGroup(name)
}
