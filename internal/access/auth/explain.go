// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"fmt"
	"net/netip"
	"time"
)

// Question asks whether a user may do something.
type Question struct {
	User     string     `json:"user"`
	Actions  Actions    `json:"actions"` // any of them suffices
	Resource Resource   `json:"resource"`
	From     netip.Addr `json:"from,omitzero"` // invalid: any address
}

// Decision is the answer to a Question.
type Decision struct {
	Allowed bool   `json:"allowed"`
	Reason  string `json:"reason"`
	LogOnly bool   `json:"logOnly,omitempty"` // a request would be served nevertheless
}

// Explain returns what a Check would decide, and why.
func (g *Guard) Explain(q Question) Decision {
	allowed, reason := g.explain(q)
	return Decision{Allowed: allowed, Reason: reason, LogOnly: !allowed && g.cfg.LogOnly}
}

func (g *Guard) explain(q Question) (allowed bool, reason string) {
	now := g.rules.Load()
	a := now.accounts.get([]byte(q.User))
	switch {
	case q.From.IsValid() && now.trusted.has(q.From):
		return true, q.From.String() + " is in globalWhiteRemoteAddresses"
	case a == nil:
		return false, "there is no user " + shown([]byte(q.User))
	case a.Disabled:
		return false, "the user is disabled"
	case a.Role == Admin:
		return true, "the user has the role admin"
	case g.cfg.NoAuthorization:
		return true, "authorizationEnabled is false"
	}
	asked := need{kind: q.Resource.Kind, name: []byte(q.Resource.Name)}
	if asked.kind == Cluster {
		asked.name = *g.cluster.Load()
	}
	r, about := g.decide(a, asked, nil, q.Actions, q.From)
	switch {
	case r == nil:
		reason = fmt.Sprintf("no entry allows %s on %s", q.Actions, about.resource())
		if e, ok := a.allowedElsewhere(asked, q.Actions); ok {
			reason += fmt.Sprintf(" from this address; the user has the entry %q", e)
		}
	case r.tier == roleTier:
		reason = fmt.Sprintf("the role %s has the entry %q", a.Role, r.Entry)
	case a.File != "":
		reason = fmt.Sprintf("%s gives the user the entry %q", a.File, r.Entry)
	default:
		reason = fmt.Sprintf("the user has the entry %q", r.Entry)
	}
	if about.resource() != asked.resource() {
		reason = fmt.Sprintf("%s needs the right to %s, and %s", asked.resource(), about.resource(), reason)
	}
	return r.allows(), reason
}

// allowedElsewhere returns an entry that would allow one of the actions if it had no addresses.
func (a *account) allowedElsewhere(n need, actions Actions) (Entry, bool) {
	for _, e := range a.Entries {
		anywhere := e
		anywhere.Sources = nil
		if r, _ := newAccount(User{Entries: []Entry{anywhere}}, time.Time{}).decide(n, actions, netip.Addr{}); r.allows() {
			return e, true
		}
	}
	return Entry{}, false
}
