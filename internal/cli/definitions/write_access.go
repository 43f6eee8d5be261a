// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

// This file writes the namespaces, users and quotas for Write.

import (
	"go.yaml.in/yaml/v3"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// addList adds a list, unless it is empty.
func addList(mapping *yaml.Node, key string, elements []*yaml.Node) {
	if len(elements) > 0 {
		add(mapping, key, &yaml.Node{Kind: yaml.SequenceNode, Content: elements})
	}
}

func writeLimits(root *yaml.Node, all []protocol.NamespaceUsage, team string) {
	var list []*yaml.Node
	for _, n := range all {
		if own := ownLimits(&n); *own != (limits{}) && (team == "" || n.Name == team) {
			list = append(list, limitKeys.write("name", n.Name, own))
		}
	}
	switch {
	case team == "":
		addList(root, "namespaces", list)
	case len(list) == 0:
		add(root, "namespace", name(team))
	default:
		add(root, "namespace", list[0])
	}
}

// writeQuotas writes all quotas, or those of a team with the given users.
func writeQuotas(root *yaml.Node, all []quota.Quota, team string, users []string) {
	var list []*yaml.Node
	for _, q := range all {
		if team != "" && !q.In(team, users) {
			continue
		}
		subject := q.Name
		if q.Kind != quota.User {
			subject = shortName(team, subject)
		}
		list = append(list, quotaKeys.write(string(q.Kind), subject, &q))
	}
	addList(root, "quotas", list)
}

// writeUsers writes the confined users, without their keys. It skips a user whom its entry would change.
func writeUsers(root *yaml.Node, all []auth.User, team string) (written, skipped []string) {
	var list []*yaml.Node
	for _, u := range all {
		if in, _ := u.Confinement(); in == "" || (team != "" && in != team) {
			continue
		}
		if n, exact := writeUser(&u, team); exact {
			list = append(list, n)
			written = append(written, u.Name)
		} else {
			skipped = append(skipped, u.Name)
		}
	}
	addList(root, "users", list)
	return written, skipped
}

// writeUser returns the entry of a confined user, and reports whether it has exactly the user's rights.
func writeUser(u *auth.User, team string) (n *yaml.Node, exact bool) {
	in, role := u.Confinement()
	n = &yaml.Node{Kind: yaml.MappingNode}
	add(n, "name", name(u.Name))
	if team == "" {
		add(n, "namespace", name(in))
	}
	if role != auth.NoRole {
		add(n, "role", name(string(role)))
	}
	if u.Disabled {
		add(n, "disabled", value("true"))
	}
	for _, l := range rightLists {
		var listed []string
		for _, e := range beyondRole(u) {
			r := e.Resource
			implied := (l.action == auth.Pub && r.Name == namespace.Full(in, protocol.TopicTrace)) || r.Name == protocol.GroupTools
			if r.Prefix {
				r.Name += "*"
			}
			if r.Kind == l.kind && e.Actions&l.action != 0 && !e.Deny && !implied {
				listed = append(listed, shortName(in, r.Name))
			}
		}
		if len(listed) > 0 {
			add(n, l.key, names(listed))
		}
	}
	p := parser{team: team}
	read := p.user(n)
	return n, len(p.faults) == 0 && describeRights(u.Entries, read.wanted().Entries) == ""
}
