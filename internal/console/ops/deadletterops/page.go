// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package deadletterops

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagesearch"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/text/errorpattern"
)

type DeadLetterPage struct {
	api.PageInfo
	Query    deadLettersQuery     `json:"-"`
	Group    string               `json:"group" doc:"name of the consumer group"`
	Count    int64                `json:"count" doc:"number of all dead letters of the group"`
	Resent   int64                `json:"resent" doc:"number of the group's dead letters that have been resent"`
	Lite     bool                 `json:"-"` // copies reach the group only through its topic
	Examined int                  `json:"examined" doc:"number of dead letters that were compared with the filters; only about the newest 2,000 are compared"`
	Reasons  []resend.ReasonCount `json:"reasons" doc:"the ten most frequent failure reasons among the examined dead letters in the selected state"`
	Patterns []errorpattern.Group `json:"patterns" doc:"like reasons, but reasons that differ only in ids count together"`
	Messages []deadLetter         `json:"messages" doc:"dead letters that match the filters, the newest first"`
	Jobs     []resend.JobState    `json:"jobs" doc:"running and finished jobs that resend the group's dead letters, the newest first"`

	ToResend int64 `json:"-"` // number of those that the button resends
	Partly   bool  `json:"-"` // ToResend is unknown: not all dead letters were compared with the query
}

type deadLetter struct {
	messageops.MessageRow
	Origin string    `json:"originalTopic" doc:"topic that the message was originally sent to"`
	Resent time.Time `json:"resent,omitzero" doc:"time at which the dead letter was resent; absent if it has not been resent"`
}

// Open returns the number of dead letters that were not resent.
func (p *DeadLetterPage) Open() int64 { return p.Count - p.Resent }

// examined is the number of dead letters that a page examines.
const examined = 2000

func ShowDeadLetters(ctx context.Context, c *api.Call, in *deadLettersQuery) (*DeadLetterPage, error) {
	c.Jobs.Follow(ctx, in.Group)
	letters, err := groupadmin.ReadDeadLetters(ctx, c.Admin, c.Target, in.Group)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	_ = c.Jobs.Load(ctx, c.Admin, in.Group, letters.Spans) // the page shows what is known
	p := &DeadLetterPage{Query: *in, Group: in.Group, Count: letters.Count(), Resent: c.Jobs.CountResent(in.Group, letters.Spans), Messages: []deadLetter{}, Jobs: c.Jobs.All(in.Group)}
	if g := c.Snap.Groups[in.Group]; g != nil {
		p.Lite = g.Lite
	}
	type row struct {
		deadLetter
		matches bool
	}
	end, err := messageops.BeginSearch(ctx, c)
	if err != nil {
		return nil, err
	}
	defer end()
	sel := selectLetters(c, in.Group, in.letterFilter, resentFilter{}) // the counts below need both states
	query := messagesearch.PageQuery{Count: examined, MaxRead: c.MaxRead}
	found, err := messagesearch.ReadPage(ctx, c.Admin, letters.Spans, query, func(m *messageadmin.Stored) (row, bool) {
		return row{
			deadLetter{MessageRow: messageops.RowOf(m), Origin: m.Origin(), Resent: c.Jobs.ResentAt(in.Group, m.Place())},
			sel.Matches(m),
		}, true
	})
	if err != nil {
		return nil, err
	}
	p.Examined = len(found.Rows)
	counts := map[string]int64{}
	var rows []deadLetter
	toResend := in.toResend()
	for _, m := range found.Rows {
		if m.matches && toResend.matchesTime(m.Resent) {
			p.ToResend++
		}
		if !in.matchesTime(m.Resent) {
			continue
		}
		counts[m.Reason]++
		if m.matches {
			rows = append(rows, m.deadLetter)
		}
	}
	switch {
	case in.Active():
		p.Partly = int64(p.Examined) < p.Count
	case toResend.State == "resent":
		p.ToResend = p.Resent
	default:
		p.ToResend = p.Open()
	}
	p.Reasons = resend.SortedReasons(counts)
	p.Patterns = resend.SortedPatterns(counts)
	api.Sort(c, rows, in.Sort, in.Ordering,
		api.HighestFirst("stored", func(m deadLetter) int64 { return m.Stored.UnixMilli() }),
		api.LowestFirst("topic", func(m deadLetter) string { return m.Origin }),
		api.LowestFirst("reason", func(m deadLetter) string { return m.Reason }),
	)
	c.WarnPartlySorted(in.Sort, p.Examined, int64(p.Examined) >= p.Count)
	rows, p.PageInfo = api.PageOf(rows, in.Page)
	p.Messages = append(p.Messages, rows...)
	return p, nil
}
