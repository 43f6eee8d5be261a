// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/goddard-mq/goddard/internal/access/quota"
)

var quotaKeys = amountKeys[quota.Quota]{
	{"messages", count, func(q *quota.Quota) *int64 { return &q.Messages }},
	{"bytes", size, func(q *quota.Quota) *int64 { return &q.Bytes }},
	{"readBytes", size, func(q *quota.Quota) *int64 { return &q.ReadBytes }},
	{"connections", count, func(q *quota.Quota) *int64 { return &q.Connections }},
}

// quota adds a quota to f.
func (p *parser) quota(f *File, n *yaml.Node) {
	before := len(p.faults)
	e, named := quotaKeys.read(p, n, "a quota", string(quota.User), string(quota.Topic), string(quota.Group), string(quota.Namespace))
	if len(named) != 1 && len(p.faults) == before {
		p.faults.add(e.line, "a quota needs exactly one of the keys user, topic, group and namespace")
	}
	if len(p.faults) > before {
		return
	}
	q := &e.values
	for kind, name := range named {
		q.Subject = quota.Subject{Kind: quota.Kind(kind), Name: name}
	}
	switch {
	case q.Name == quota.Default && p.team != "":
		p.faults.add(e.line, "a default quota applies to the whole cluster, and this is the file of namespace %s", p.team)
		return
	case q.Kind == quota.Namespace && !p.checkNamespace(q.Name, e.line):
		return
	case q.Kind == quota.Topic, q.Kind == quota.Group:
		q.Name = p.fullName(p.team, q.Name, e.line)
	}
	e.name = q.String()
	if err := requestFor(*q).Check(); err != nil {
		p.faults.add(e.line, "the quota of %.300s: %s", e.name, reasonOf(err))
	}
	f.quotas = append(f.quotas, e)
}

// requestFor returns the request that sets all limits of a quota.
func requestFor(q quota.Quota) *quota.Change {
	return &quota.Change{Subject: q.Subject, Messages: &q.Messages, Bytes: &q.Bytes, ReadBytes: &q.ReadBytes, Connections: &q.Connections}
}

// HasQuotas reports whether the file has a list of quotas, which may be empty.
func (f *File) HasQuotas() bool { return f.listsQuotas }

// checkQuotaUsers adds a fault for each quota in a team's file whose user may belong to somebody else.
func (f *File) checkQuotaUsers(faults *Faults) {
	for _, e := range f.quotas {
		q := e.values
		if f.Namespace != "" && q.Kind == quota.User && !slices.ContainsFunc(f.users, func(u user) bool { return u.create.Name == q.Name }) {
			faults.add(e.line, "the quota of %s: the file has no such user", e.name)
		}
	}
}

// QuotaChange is the change of a subject to the quota in the file.
type QuotaChange struct {
	Change
	Request *quota.Change
}

// PlanQuotas compares the quotas of the file with those that exist.
func (f *File) PlanQuotas(existing []quota.Quota) (changes []QuotaChange, unchanged int) {
	bySubject := map[quota.Subject]quota.Quota{}
	for _, q := range existing {
		bySubject[q.Subject] = q
	}
	for i := range f.quotas {
		e := &f.quotas[i]
		old, exists := bySubject[e.values.Subject]
		c := quotaKeys.change("quota", &old, e)
		if c.Text == "" && exists { // Even a quota without limits has an effect: it replaces the default.
			unchanged++
			continue
		}
		c.New = !exists
		changes = append(changes, QuotaChange{c, requestFor(e.values)})
	}
	return changes, unchanged
}
