// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package provision

import (
	"context"
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
)

// PlanUsers compares the users of a file with those of the cluster, including their keys.
func PlanUsers(ctx context.Context, a *admin.Conn, t admin.Target, file *definitions.File) (definitions.UserPlan, error) {
	if !file.HasUsers() {
		return definitions.UserPlan{}, nil
	}
	users, err := accessadmin.CopyUsers(ctx, a, t, auth.Use{})
	if err != nil {
		return definitions.UserPlan{}, fmt.Errorf("compare the users of the file with the cluster: %w", err)
	}
	return file.PlanUsers(users)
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
	if err := ChangeUsers(ctx, j.Conn, j.Target, plan.Missing); err != nil {
		return err
	}
	for _, u := range plan.Missing {
		if u.Text != "" {
			j.Logger.Warn("--apply has no key for a new user, so "+u.Text, "user", u.Name)
		}
	}
	for _, u := range plan.Differing {
		text := fmt.Sprintf("user %s differs from the file (%s): 'goddard cluster apply' changes it", u.Name, strings.Join(u.Differs, ", "))
		plan.Warnings = append(plan.Warnings, definitions.Fault{Line: u.Line, Text: text})
	}
	if len(plan.Warnings) > 0 {
		j.Logger.Warn("--apply changes no user that exists", "count", len(plan.Warnings),
			"first", plan.Warnings[:min(len(plan.Warnings), mostNamed)].Error())
	}
	return nil
}

// ChangeUsers creates or changes users one by one, and stops at the first error.
func ChangeUsers(ctx context.Context, a *admin.Conn, t admin.Target, users []definitions.UserChange) error {
	for _, u := range users {
		if _, err := accessadmin.ChangeUser(ctx, a, t, u.Command); err != nil {
			return fmt.Errorf("user %s of line %d: %w", u.Name, u.Line, err)
		}
	}
	return nil
}
