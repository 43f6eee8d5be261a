// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessops

// The entries of users, as in 'goddard acl'.

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
)

type rightRow struct {
	Resource string   `json:"resource" doc:"what the right applies to: Topic:NAME, Group:NAME, Cluster:* or *; a name that ends with * is a prefix"`
	Actions  []string `json:"actions" doc:"actions that the right allows or denies, such as Pub (send) and Sub (consume)"`
	From     []string `json:"from,omitempty" doc:"client addresses or address ranges that the right applies to; absent if it applies to all addresses"`
	Deny     bool     `json:"deny" doc:"true if the right denies the actions, false if it allows them"`
	Default  bool     `json:"default,omitempty" doc:"true if the right applies only when no other right of the user applies"`
}

type rightInput struct {
	Name     string   `json:"name" doc:"name of the user"`
	Resource string   `json:"resource" need:"true" doc:"what the right applies to: Topic:NAME, Group:NAME, Cluster:* or *; a name that ends with * is a prefix"`
	Actions  []string `json:"actions" need:"true" doc:"actions of the right: Pub (send), Sub (consume), Create, Update, Delete, Get, List or All"`
	Deny     bool     `json:"deny" doc:"true for a right that denies the actions; default: false, for a right that allows them"`
}

func (in *rightInput) entry() (auth.Entry, error) {
	resource, err := auth.ParseResource(in.Resource)
	actions, actionsErr := auth.ParseActions(in.Actions...)
	if err = cmp.Or(err, actionsErr); err != nil {
		return auth.Entry{}, apierror.Invalid("%v", err)
	}
	return auth.Entry{Resource: resource, Actions: actions, Deny: in.Deny}, nil
}

type grantInput struct {
	rightInput
	From string `json:"from" doc:"client addresses or address ranges that the right applies to, separated by spaces; default: all addresses"`
}

// sourcesOf returns the addresses in a parameter.
func sourcesOf(text string) (sources []string) {
	for source := range strings.FieldsSeq(text) {
		sources = append(sources, strings.TrimSuffix(source, ","))
	}
	return sources
}

func GrantRight(ctx context.Context, c *api.Call, in *grantInput) (*api.Done, error) {
	e, err := in.entry()
	if err != nil {
		return nil, err
	}
	e.Sources = sourcesOf(in.From)
	if err := cmp.Or(e.Resource.CheckName(), e.Check()); err != nil {
		return nil, apierror.Invalid("%v", err)
	}
	return changeAccess(ctx, c, auth.Command{Op: auth.OpGrant, Name: in.Name, Entries: []auth.Entry{e}})
}

type revokeInput struct {
	rightInput
	From string `json:"from" doc:"change only the right with exactly these addresses, separated by spaces; the word all selects the right for all addresses; default: all rights with the resource"`
}

// RevokeRight removes actions from the entries with a resource and a decision.
func RevokeRight(ctx context.Context, c *api.Call, in *revokeInput) (*api.Done, error) {
	e, err := in.entry()
	if err != nil {
		return nil, err
	}
	u, err := findAccessUser(ctx, c, in.Name)
	if err != nil {
		return nil, err
	}
	if in.From != "all" {
		e.Sources = sourcesOf(in.From)
	}
	selected := func(old auth.Entry) bool {
		return e.Overlaps(old) && (in.From == "" || slices.Equal(old.Sources, e.Sources))
	}
	if !slices.ContainsFunc(u.Entries, selected) {
		return nil, apierror.Missing("user %s has no entry %s", in.Name, e)
	}
	op := auth.OpRevoke // Servers of all releases know it.
	if slices.ContainsFunc(u.Entries, func(old auth.Entry) bool { return e.Overlaps(old) && !selected(old) }) {
		op = auth.OpRemove
	}
	return changeAccess(ctx, c, auth.Command{Op: op, Name: in.Name, Entries: []auth.Entry{e}})
}

type rightQuestion struct {
	Name     string `json:"name" doc:"name of the user"`
	Action   string `json:"action" need:"true" enum:"Pub|Sub|Create|Update|Delete|Get|List" doc:"action to check; Pub means sending, and Sub means consuming"`
	Resource string `json:"resource" need:"true" doc:"resource to check: Topic:NAME, Group:NAME or Cluster:*"`
	From     string `json:"from" doc:"IP address from which the client would connect; default: any address"`
}

type rightDecision struct {
	Allowed bool   `json:"allowed" doc:"true if the user's rights or role allow the action"`
	Message string `json:"message" doc:"the decision, as a sentence for people"`
	Reason  string `json:"reason" doc:"the right or the role that led to the decision"`
}

func ExplainRight(ctx context.Context, c *api.Call, in *rightQuestion) (*rightDecision, error) {
	e, err := (&rightInput{Resource: in.Resource, Actions: []string{in.Action}}).entry()
	if err != nil {
		return nil, err
	}
	if r := e.Resource; r.Kind == auth.AnyKind || r.Prefix && r.Name != "" {
		return nil, apierror.Invalid("name one topic or group, such as Topic:orders")
	} else if err := r.CheckName(); err != nil {
		return nil, apierror.Invalid("%v", err)
	}
	q := auth.Question{User: in.Name, Actions: e.Actions, Resource: e.Resource}
	if q.From, err = netip.ParseAddr(in.From); err != nil && in.From != "" {
		return nil, apierror.Invalid("the address of the client must be one IP address")
	}
	d, err := accessadmin.ExplainAccess(ctx, c.Admin, c.Target, q)
	text := c.Say("Refused.")
	if d.Allowed {
		text = c.Say("Allowed.")
	} else if d.LogOnly {
		text = c.Say("It would be refused, but log-only mode serves everybody.")
	}
	return &rightDecision{d.Allowed, text, d.Reason}, explainAccess(err)
}
