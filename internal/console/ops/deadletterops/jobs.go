// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package deadletterops

import (
	"context"
	"net/http"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/resend"
)

type jobID struct {
	ID string `json:"job" doc:"id of the job"`
}

func ShowJob(ctx context.Context, c *api.Call, in *jobID) (*resend.JobState, error) {
	state, err := findJob(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	c.Jobs.Follow(ctx, state.Group)
	return c.Jobs.Find(in.ID)
}

func StopJob(ctx context.Context, c *api.Call, in *jobID) (*api.Done, error) {
	state, err := findJob(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	c.Note("group", state.Group)
	if !state.Running() && state.Error != resend.SilentJob {
		return &api.Done{Message: c.Say("The job has ended already.")}, nil
	}
	if err := c.Jobs.Stop(ctx, state.ID); err != nil {
		return nil, apierror.Refused(http.StatusServiceUnavailable, "the server of the job has not confirmed the stop: %v", err)
	}
	return &api.Done{Message: c.Say("The job stops.")}, nil
}

// findJob returns a job of a group in the call's namespace.
func findJob(ctx context.Context, c *api.Call, id string) (*resend.JobState, error) {
	c.Shared.Refresh(ctx)
	state, err := c.Jobs.Find(id)
	if err != nil {
		c.Shared.CatchUp(ctx)
		state, err = c.Jobs.Find(id)
	}
	if err == nil && !namespace.Contains(c.User.Namespace, state.Group) {
		return nil, apierror.Refused(http.StatusForbidden, "user %s is confined to the namespace %s", c.User.Name, c.User.Namespace)
	}
	return state, err
}
