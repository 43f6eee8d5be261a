// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessops

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
)

type activityQuery struct {
	User   string    `json:"user" doc:"name of the user, who may have been deleted; required in the API"`
	Since  time.Time `json:"since" doc:"only activity of then or later; an hour that overlaps the time counts as a whole"`
	Until  time.Time `json:"until" doc:"only activity before then"`
	Hourly bool      `json:"hourly" doc:"true returns a row for each hour instead of the sum; default: false"`
	api.Paging
}

type activityPage struct {
	api.PageInfo
	Query activityQuery `json:"-"`
	Rows  []activityRow `json:"rows" doc:"activity for each key, host, action and topic, the latest first"`
	Lacks []string      `json:"lacks,omitempty" doc:"reasons why activity may be missing"`
}

type activityRow struct {
	Key        string    `json:"key" enum:"newest|old|ended|none" doc:"present state of the secret key; none for a login without a key"`
	KeyCreated time.Time `json:"keyCreated,omitzero" doc:"time at which the key was created; absent if unknown"`
	Host       string    `json:"host" doc:"IP address of the client, or the words other hosts"`
	Action     string    `json:"action" enum:"login|send|read|search|export" doc:"what the client did; login stands for any request"`
	Topic      string    `json:"topic,omitempty" doc:"name of the topic, or * for other topics; absent if the action has none"`
	Messages   int64     `json:"messages" doc:"number of messages that the client sent or got"`
	First      time.Time `json:"first" doc:"time of the first request"`
	Last       time.Time `json:"last" doc:"time of the last request"`
}

// ShowActivity returns what a user has done. The administrator of a namespace gets only the activity in that namespace.
func ShowActivity(ctx context.Context, c *api.Call, in *activityQuery) (*activityPage, error) {
	page := &activityPage{Query: *in, Rows: []activityRow{}}
	if in.User == "" && c.ForPage {
		return page, nil
	}
	if in.User == "" {
		return nil, apierror.Invalid("%s is missing", "user")
	}
	q := activity.Query{User: in.User, From: in.Since, Until: in.Until, Hourly: in.Hourly}
	r, err := diagnosis.Activity(ctx, c.Admin, c.Target, diagnosis.ActivityQuery{Query: q, Namespace: c.User.Namespace})
	if errors.Is(err, diagnosis.ErrNoActivity) {
		return nil, apierror.Refused(http.StatusConflict, "These servers record no activity: they run RocketMQ or Goddard 1.5.")
	}
	if err != nil {
		return nil, explainAccess(err)
	}
	for _, row := range r.Rows {
		page.Rows = append(page.Rows, activityRow{
			Key:        row.Key,
			KeyCreated: row.KeyCreated,
			Host:       row.HostText(),
			Action:     string(row.Action),
			Topic:      row.Topic,
			Messages:   row.Messages,
			First:      row.First,
			Last:       row.Last,
		})
	}
	page.Rows, page.PageInfo = api.PageOf(page.Rows, in.Page)
	page.Lacks = r.Lacks(in.Since, c.Say)
	return page, nil
}

// recentActivity returns the part of a user's page with the last day.
func recentActivity(ctx context.Context, c *api.Call, user string) *activityPage {
	page, err := ShowActivity(ctx, c, &activityQuery{User: user, Since: time.Now().Add(-24 * time.Hour)})
	if err != nil {
		return &activityPage{Lacks: []string{err.Error()}}
	}
	return page
}
