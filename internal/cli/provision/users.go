// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package provision

import (
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
)

// PlanUsers compares the users of a file with those of the cluster, apart from their keys.
func PlanUsers(ctx context.Context, a *admin.Conn, t admin.Target, file *definitions.File) (definitions.UserPlan, error) {
	if !file.HasUsers() {
		return definitions.UserPlan{}, nil
	}
	listing, err := accessadmin.Users(ctx, a, t)
	if err != nil {
		return definitions.UserPlan{}, fmt.Errorf("compare the users of the file with the cluster: %w", err)
	}
	return file.PlanUsers(listing.Users)
}

// createUsers creates the missing users, and warns of the others if they differ from the file.
func (j *Job) createUsers(ctx context.Context) error {
	if !j.Users {
		return nil
	}
	plan, err := PlanUsers(ctx, j.Conn, j.Target, j.File)
	if err != nil {
		return err
	}
	if err := CreateUsers(ctx, j.Conn, j.Target, plan.Missing); err != nil {
		return err
	}
	if plan.Unchanged > 0 {
		// Unlike a tool, a server has the secret keys anyway. If it cannot read them, it warns only of the rest.
		if users, err := accessadmin.CopyUsers(ctx, j.Conn, j.Target, auth.Use{}); err == nil {
			withKeys, _ := j.File.PlanUsers(users) // Faults concern missing users.
			plan.Warnings = withKeys.Warnings
		}
	}
	if len(plan.Warnings) > 0 {
		j.Logger.Warn("--apply changes no user that exists", "count", len(plan.Warnings),
			"first", plan.Warnings[:min(len(plan.Warnings), mostNamed)].Error())
	}
	return nil
}

// CreateUsers creates users one by one, and stops at the first error.
func CreateUsers(ctx context.Context, a *admin.Conn, t admin.Target, users []definitions.NewUser) error {
	for _, u := range users {
		if _, err := accessadmin.ChangeUser(ctx, a, t, u.Create); err != nil {
			return fmt.Errorf("create user %s of line %d: %w", u.Name, u.Line, err)
		}
	}
	return nil
}
