// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

// The entries of users, as in 'goddard acl'.

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
)

type rightRow struct {
	Resource string   `json:"resource"`
	Actions  []string `json:"actions"`
	From     []string `json:"from,omitempty" doc:"addresses of clients; none: all"`
	Deny     bool     `json:"deny"`
	Default  bool     `json:"default,omitempty" doc:"it applies only if no other entry does"`
}

type rightInput struct {
	Name     string   `json:"name"`
	Resource string   `json:"resource" need:"true" doc:"Topic:NAME, Group:NAME, Cluster:* or *; a name that ends with * is a prefix"`
	Actions  []string `json:"actions" need:"true" doc:"Pub, Sub, Create, Update, Delete, Get, List or All"`
	Deny     bool     `json:"deny"`
}

func (in *rightInput) entry() (auth.Entry, error) {
	resource, err := auth.ParseResource(in.Resource)
	actions, actionsErr := auth.ParseActions(in.Actions...)
	if err = cmp.Or(err, actionsErr); err != nil {
		return auth.Entry{}, invalid("%v", err)
	}
	return auth.Entry{Resource: resource, Actions: actions, Deny: in.Deny}, nil
}

type grantInput struct {
	rightInput
	From string `json:"from" doc:"addresses or ranges of clients, separated by spaces; default: all"`
}

func grantRight(ctx context.Context, c *call, in *grantInput) (*done, error) {
	e, err := in.entry()
	if err != nil {
		return nil, err
	}
	for source := range strings.FieldsSeq(in.From) {
		e.Sources = append(e.Sources, strings.TrimSuffix(source, ","))
	}
	if err := cmp.Or(e.Resource.CheckName(), e.Check()); err != nil {
		return nil, invalid("%v", err)
	}
	return c.changeAccess(ctx, auth.Command{Op: auth.OpGrant, Name: in.Name, Entries: []auth.Entry{e}})
}

// revokeRight removes actions from the entries with a resource and a decision, whichever addresses they have.
func revokeRight(ctx context.Context, c *call, in *rightInput) (*done, error) {
	e, err := in.entry()
	if err != nil {
		return nil, err
	}
	u, err := c.findAccessUser(ctx, in.Name)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(u.Entries, e.Overlaps) {
		return nil, missing("user %s has no entry %s", in.Name, e)
	}
	return c.changeAccess(ctx, auth.Command{Op: auth.OpRevoke, Name: in.Name, Entries: []auth.Entry{e}})
}

type rightQuestion struct {
	Name     string `json:"name"`
	Action   string `json:"action" need:"true" enum:"Pub|Sub|Create|Update|Delete|Get|List"`
	Resource string `json:"resource" need:"true" doc:"Topic:NAME, Group:NAME or Cluster:*"`
	From     string `json:"from" doc:"IP address of the client; default: any"`
}

type rightDecision struct {
	Allowed bool   `json:"allowed"`
	Message string `json:"message" doc:"the decision as a sentence"`
	Reason  string `json:"reason" doc:"the entry or the role that decides"`
}

func explainRight(ctx context.Context, c *call, in *rightQuestion) (*rightDecision, error) {
	e, err := (&rightInput{Resource: in.Resource, Actions: []string{in.Action}}).entry()
	if err != nil {
		return nil, err
	}
	if r := e.Resource; r.Kind == auth.AnyKind || r.Prefix && r.Name != "" {
		return nil, invalid("name one topic or group, such as Topic:orders")
	} else if err := r.CheckName(); err != nil {
		return nil, invalid("%v", err)
	}
	q := auth.Question{User: in.Name, Actions: e.Actions, Resource: e.Resource}
	if q.From, err = netip.ParseAddr(in.From); err != nil && in.From != "" {
		return nil, invalid("the address of the client must be one IP address")
	}
	d, err := accessadmin.ExplainAccess(ctx, c.admin, c.target, q)
	text := c.say("Refused.")
	if d.Allowed {
		text = c.say("Allowed.")
	} else if d.LogOnly {
		text = c.say("It would be refused, but log-only mode serves everybody.")
	}
	return &rightDecision{d.Allowed, text, d.Reason}, explainAccess(err)
}
