// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package provision

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
)

// Pruning removes from a namespace what its file does not have. The zero value removes nothing.
type Pruning struct {
	Changes []definitions.Change
	Kept    []definitions.Kept

	namespace string
	quotas    []quota.Subject
	users     []string
	deletions []deletion
}

// deletion is the plan for one topic or group.
type deletion struct {
	what string
	*change.Plan
}

// PlanPruning finds the surplus of a team's file, and what its removal loses.
func PlanPruning(
	ctx context.Context, a *admin.Conn, t admin.Target, file *definitions.File, old *clusteradmin.Defined, answer change.Answer,
) (*Pruning, error) {
	quotas, err := accessadmin.Quotas(ctx, a, t)
	var users auth.Listing
	if err == nil && quotas.Users {
		users, err = accessadmin.Users(ctx, a, t)
	}
	if err != nil {
		return nil, fmt.Errorf("read the quotas and users of namespace %s: %w", file.Namespace, err)
	}
	surplus, err := file.Surplus(old, definitions.Access{Users: users.Users, Quotas: quotas.Quotas}, users.Caller)
	if err != nil {
		return nil, err
	}
	p := &Pruning{Kept: surplus.Kept, namespace: file.Namespace, quotas: surplus.Quotas, users: surplus.Users}
	for _, subject := range p.quotas {
		p.describe("quota", subject.String(), nil)
	}
	for _, name := range p.users {
		p.describe("user", name, []string{"its keys stop working"})
	}
	// Topics come first, because their plans count the unread messages of each group.
	for _, topic := range surplus.Topics {
		plan, err := change.Make(ctx, a, t, &change.DeleteTopic{Topic: topic}, answer)
		if err != nil {
			return nil, fmt.Errorf("plan the removal of topic %s: %w", topic, err)
		}
		p.add("topic", topic, plan)
	}
	for _, group := range surplus.Groups {
		members, err := groupadmin.ReadMembers(ctx, a, t, group)
		if err != nil {
			return nil, fmt.Errorf("plan the removal of group %s: %w", group, err)
		}
		if len(members.Clients) > 0 { // They would create it again at once, without its retries.
			p.Kept = append(p.Kept, definitions.Kept{Kind: "group", Name: group, Reason: "it has connected members"})
			continue
		}
		// The offsets stay, because a job that is not running now may have created the group by use.
		plan, err := change.Make(ctx, a, t, &change.DeleteGroup{Group: group}, answer)
		if err != nil {
			return nil, fmt.Errorf("plan the removal of group %s: %w", group, err)
		}
		p.add("group", group, plan)
	}
	return p, nil
}

func (p *Pruning) add(kind, name string, plan *change.Plan) {
	var texts []string
	for _, item := range slices.Concat(plan.Lost, plan.Effects, plan.Stays) {
		texts = append(texts, item.Sentence().String())
	}
	for _, w := range plan.Remarks() {
		texts = append(texts, w.String())
	}
	p.describe(kind, name, texts)
	p.deletions = append(p.deletions, deletion{kind + " " + name, plan})
}

func (p *Pruning) describe(kind, name string, consequences []string) {
	p.Changes = append(p.Changes, definitions.Change{Kind: kind, Name: name, Removed: true, Text: strings.Join(consequences, "; ")})
}

// Accept records that the user has accepted Changes. It returns an error if the removal would now lose more.
func (p *Pruning) Accept(ctx context.Context) error {
	for _, d := range p.deletions {
		err := d.Accept(ctx)
		if err == nil {
			err = d.Check()
		}
		if err != nil {
			return fmt.Errorf("the removal of %s is no longer as planned: %w", d.what, err)
		}
	}
	return nil
}

// RemoveQuotas removes the quotas. Only an administrator of the cluster may do that, so it precedes other changes.
func (p *Pruning) RemoveQuotas(ctx context.Context, a *admin.Conn, t admin.Target) error {
	for _, subject := range p.quotas {
		if _, err := accessadmin.ChangeQuota(ctx, a, t, quota.Change{Subject: subject, Delete: true}); err != nil {
			return fmt.Errorf("remove the quota of %s: %w", subject, err)
		}
	}
	return nil
}

// RemoveRest removes the users, topics and groups, and stops at the first error.
func (p *Pruning) RemoveRest(ctx context.Context, a *admin.Conn, t admin.Target) error {
	for _, name := range p.users {
		if _, err := accessadmin.ChangeUser(ctx, a, t, auth.Command{Op: auth.OpDelete, Name: name, Within: p.namespace}); err != nil {
			return fmt.Errorf("remove user %s: %w", name, err)
		}
	}
	for _, d := range p.deletions {
		if _, err := d.Apply(ctx); err != nil {
			return fmt.Errorf("remove %s: %w", d.what, err)
		}
	}
	return nil
}
