// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package deadletterops

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type deadLetterQuery struct {
	Text string `json:"q" doc:"return only groups whose name contains all words of this text, ignoring case"`
	Sort string `json:"sort" enum:"name|notResent|resent|count" doc:"column by which the list is sorted; default: notResent"`
	api.Ordering
	api.Paging
}

type DeadLetterList struct {
	api.PageInfo
	Query  deadLetterQuery   `json:"-"`
	Groups []deadLetterGroup `json:"groups" doc:"consumer groups that have dead letters; those with the most dead letters still to resend come first"`
	Jobs   []resend.JobState `json:"jobs" doc:"running and finished jobs that resend dead letters, the newest first"`
}

type deadLetterGroup struct {
	Group  string `json:"group" doc:"name of the consumer group"`
	Count  int64  `json:"count" doc:"number of dead letters of the group, including those that were resent"`
	Open   int64  `json:"notResent" doc:"number of dead letters that have not been resent"`
	Resent int64  `json:"resent" doc:"number of dead letters that have been resent"`
}

func ListDeadLetters(ctx context.Context, c *api.Call, in *deadLetterQuery) (*DeadLetterList, error) {
	c.Jobs.Follow(ctx, "")
	list := &DeadLetterList{Query: *in, Groups: []deadLetterGroup{}, Jobs: c.Jobs.Resends("")}
	list.Jobs = slices.DeleteFunc(list.Jobs, func(s resend.JobState) bool { return !namespace.Contains(c.Namespace, s.Group) })
	for group, n := range c.Snap.DeadLetters {
		if naming.Contains(group, in.Text) {
			open := c.OpenLetters(group)
			list.Groups = append(list.Groups, deadLetterGroup{Group: group, Count: n, Open: open, Resent: n - open})
		}
	}
	slices.SortFunc(list.Groups, func(a, b deadLetterGroup) int {
		return cmp.Or(cmp.Compare(b.Open, a.Open), cmp.Compare(b.Count, a.Count), cmp.Compare(a.Group, b.Group))
	})
	api.Sort(c, list.Groups, cmp.Or(in.Sort, "notResent"), in.Ordering,
		api.LowestFirst("name", func(g deadLetterGroup) string { return g.Group }),
		api.HighestFirst("notResent", func(g deadLetterGroup) int64 { return g.Open }),
		api.HighestFirst("resent", func(g deadLetterGroup) int64 { return g.Resent }),
		api.HighestFirst("count", func(g deadLetterGroup) int64 { return g.Count }),
	)
	list.Groups, list.PageInfo = api.PageOf(list.Groups, in.Page)
	return list, nil
}

// letterFilter selects dead letters. What a page shows, exports and resends is selected by the same filter.
type letterFilter struct {
	Reason string `json:"reason" doc:"select only dead letters whose failure reason contains this text, or has this pattern"`
	Text   string `json:"text" doc:"select only dead letters whose body contains this text"`

	Pattern  string `json:"pattern" doc:"select only dead letters whose failure reason has exactly this pattern, as in the list patterns"`
	NoReason bool   `json:"noReason" doc:"true selects only dead letters without a failure reason; default: false"`
}

// Active reports whether the filter excludes anything.
func (f letterFilter) Active() bool { return f != letterFilter{} }

// selectLetters returns the selection for the filters of a request.
func selectLetters(c *api.Call, group string, f letterFilter, state resentFilter) *messageadmin.Selection {
	skip := func(p topicadmin.Place) bool { return !state.matchesTime(c.Jobs.ResentAt(group, p)) }
	return &messageadmin.Selection{
		Reason:   f.Reason,
		Pattern:  f.Pattern,
		NoReason: f.NoReason,
		Text:     f.Text,
		Decode:   messageops.FromGBK,
		Skip:     skip,
	}
}

// resentFilter selects dead letters by whether they were resent.
type resentFilter struct {
	State string `json:"state" enum:"all|open|resent" doc:"which dead letters to select; open means those that have not been resent; default: all"`
}

func (f resentFilter) matchesTime(resent time.Time) bool {
	return f.State == "" || f.State == "all" || (f.State == "resent") == !resent.IsZero()
}

// toResend returns the filter for resending what a list with this filter shows. A list of all resends only those that were not resent yet.
func (f resentFilter) toResend() resentFilter {
	if f.State == "resent" {
		return f
	}
	return resentFilter{"open"}
}

type deadLettersQuery struct {
	api.GroupName
	letterFilter
	resentFilter
	Sort string `json:"sort" enum:"stored|topic|reason" doc:"column by which the list is sorted; default: the newest first"`
	api.Ordering
	api.Paging
}

// Filtered reports whether the list may lack dead letters of the group.
func (q *deadLettersQuery) Filtered() bool { return q.Active() || q.State != "" && q.State != "all" }

type exportQuery struct {
	api.GroupName
	letterFilter
	resentFilter
	messageops.ExportOptions
}

func ExportDeadLetters(ctx context.Context, c *api.Call, in *exportQuery) (*api.Download, error) {
	letters, err := groupadmin.ReadDeadLetters(ctx, c.Admin, c.Target, in.Group)
	if err != nil {
		return nil, err
	}
	_ = c.Jobs.Load(ctx, c.Admin, in.Group, letters.Spans) // the file has what is known
	sel := selectLetters(c, in.Group, in.letterFilter, in.resentFilter)
	return in.Download("dead-letters-"+in.Group, messageops.ExportColumns, func(ctx context.Context, put messageops.ExportFunc) error {
		for m, err := range sel.Messages(ctx, c.Admin, letters.Spans, c.Reads) {
			if err != nil {
				return err
			}
			e := messageops.ExportOf(c, m)
			if err := put(e, e.Row()); err != nil {
				return err
			}
		}
		return nil
	}), nil
}

type letterRemoval struct {
	api.GroupName
	api.Confirming
}

func ClearDeadLetters(ctx context.Context, c *api.Call, in *letterRemoval) (*api.Done, error) {
	if _, err := topicops.RemoveTopic(ctx, c, protocol.DeadLetterTopic(in.Group), in.Confirming); err != nil {
		return nil, err
	}
	return &api.Done{Message: c.Deleted("The dead letters of group %s were deleted.", in.Group, false), Location: "/dead-letters"}, nil
}
