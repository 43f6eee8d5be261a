// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterops

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/events/sentence"
)

type eventsQuery struct {
	events.Filter
	Page int `json:"page" doc:"number of the page to return, starting at 1; a page has 50 entries; default: 1"`
}

type eventsPage struct {
	Query eventsQuery   `json:"-"`
	Kinds []events.Kind `json:"-"`
	diagnosis.Timeline
}

// Sentence returns the description of an event in the language of the page.
func (*eventsPage) Sentence(e events.Event, lang string) string {
	return sentence.Of(e, sentence.Language(lang))
}

func ListEvents(ctx context.Context, c *api.Call, in *eventsQuery) (*eventsPage, error) {
	if in.Page = max(in.Page, 1); in.Page > diagnosis.MaxEvents/api.PageSize {
		return nil, apierror.Invalid("at most %d entries of all servers can be read at once: choose a shorter time", diagnosis.MaxEvents)
	}
	if in.Kind != "" && !slices.Contains(events.Kinds, events.Kind(in.Kind)) {
		return nil, apierror.Invalid("kind must be one of %v", events.Kinds)
	}
	t, err := diagnosis.Events(ctx, c.Admin, diagnosis.Query{Filter: in.Filter, Cluster: c.Target.Cluster, Limit: in.Page * api.PageSize})
	switch {
	case errors.Is(err, diagnosis.ErrUnsupported):
		t = &diagnosis.Timeline{Events: []events.Event{}, Servers: []diagnosis.Server{}}
	case err != nil:
		return nil, err
	}
	if err = cmp.Or(err, diagnosis.Missing(t.Servers)); err != nil {
		c.WarnMissingEntries(err)
	}
	t.Events = t.Events[min((in.Page-1)*api.PageSize, len(t.Events)):]
	return &eventsPage{*in, events.Kinds, *t}, nil
}
