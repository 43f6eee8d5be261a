// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package deadletterops

import (
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagesearch"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/text/errorpattern"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type DeadLetterPage struct {
	api.PageInfo
	Query    deadLettersQuery     `json:"-"`
	Group    string               `json:"group" doc:"name of the consumer group"`
	Count    int64                `json:"count" doc:"number of all dead letters of the group"`
	Resent   int64                `json:"resent" doc:"number of the group's dead letters that have been resent"`
	Lite     bool                 `json:"-"` // copies reach the group only through its topic
	Examined int                  `json:"examined" doc:"number of dead letters whose reasons were counted: about the newest 2,000; with a filter, messages also has older ones"`
	Reasons  []resend.ReasonCount `json:"reasons" doc:"the ten most frequent failure reasons among the examined dead letters in the selected state"`
	Patterns []errorpattern.Group `json:"patterns" doc:"like reasons, but reasons that differ only in ids count together"`
	Messages []deadLetter         `json:"messages" doc:"dead letters that match the filters, the newest first"`
	Jobs     []resend.JobState    `json:"jobs" doc:"running and finished jobs that resend the group's dead letters, the newest first"`

	OtherReasons int64 `json:"otherReasons" doc:"number of examined dead letters in the selected state that have none of the ten patterns"`

	ToResend int64 `json:"-"` // number of those that the button resends
	Partly   bool  `json:"-"` // ToResend is unknown: not all dead letters were compared with the query
}

type deadLetter struct {
	messageops.MessageRow
	Origin string    `json:"originalTopic" doc:"topic that the message was originally sent to"`
	Resent time.Time `json:"resent,omitzero" doc:"time at which the dead letter was resent; absent if it has not been resent"`

	matches bool // the filters of the request
}

// RecordActivity implements api.WithMessages.
func (p *DeadLetterPage) RecordActivity(c *api.Call) {
	c.Did(activity.Read, protocol.DeadLetterTopic(p.Group), len(p.Messages))
}

// Open returns the number of dead letters that were not resent.
func (p *DeadLetterPage) Open() int64 { return p.Count - p.Resent }

// Interrupted reports whether the newest job may have ended without storing all its progress.
func (p *DeadLetterPage) Interrupted() bool {
	return len(p.Jobs) > 0 && (p.Jobs[0].Running() || p.Jobs[0].Silent())
}

// examined is the number of dead letters whose reasons a page counts, and the most that it lists.
const examined = 2000

func ShowDeadLetters(ctx context.Context, c *api.Call, in *deadLettersQuery) (*DeadLetterPage, error) {
	c.Jobs.Follow(ctx, in.Group)
	letters, err := groupadmin.ReadDeadLetters(ctx, c.Admin, c.Target, in.Group)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	_ = c.Jobs.Load(ctx, c.Admin, in.Group, letters.Spans) // the page shows what is known
	p := &DeadLetterPage{
		Query: *in, Group: in.Group, Count: letters.Count(), Resent: c.Jobs.CountResent(in.Group, letters.Spans),
		Messages: []deadLetter{}, Jobs: c.Jobs.Resends(in.Group),
	}
	if g := c.Snap.Groups[in.Group]; g != nil {
		p.Lite = g.Lite
	}
	end, err := messageops.BeginSearch(ctx, c)
	if err != nil {
		return nil, err
	}
	defer end()
	found, err := searchLetters(ctx, c, in, letters.Spans)
	if err != nil {
		return nil, err
	}
	if found.cut {
		c.WarnCut(c.Say("The list covers only the newest %d of %d dead letters. An export or a resend covers all.", found.read, p.Count), in.Sort)
	}
	p.Examined = len(found.newest)
	counts, counted := map[string]int64{}, int64(0)
	for _, m := range found.newest {
		if in.matchesTime(m.Resent) {
			counts[m.Reason]++
			counted++
		}
	}
	rows, toResend := found.matches, in.toResend()
	switch {
	case in.Active():
		p.Partly = found.cut
		for _, m := range rows {
			if toResend.matchesTime(m.Resent) {
				p.ToResend++
			}
		}
	case toResend.State == "resent":
		p.ToResend = p.Resent
	default:
		p.ToResend = p.Open()
	}
	p.Reasons = resend.SortedReasons(counts)
	p.Patterns = resend.SortedPatterns(counts)
	p.OtherReasons = resend.Uncounted(counted, p.Patterns)
	api.Sort(c, rows, in.Sort, in.Ordering,
		api.HighestFirst("stored", func(m deadLetter) int64 { return m.Stored.UnixMilli() }),
		api.LowestFirst("topic", func(m deadLetter) string { return m.Origin }),
		api.LowestFirst("reason", func(m deadLetter) string { return m.Reason }),
	)
	rows, p.PageInfo = api.PageOf(rows, in.Page)
	p.Messages = append(p.Messages, rows...)
	return p, nil
}

// letterSearch is the result of searchLetters. Its lists have the newest dead letter first.
type letterSearch struct {
	newest  []deadLetter // whether they match or not
	matches []deadLetter
	read    int64
	cut     bool // there are older dead letters that were not read
}

// searchLetters reads the newest dead letters. If the filters leave room in the list, it searches the older ones for matches.
func searchLetters(ctx context.Context, c *api.Call, in *deadLettersQuery, spans []topicadmin.QueueSpan) (*letterSearch, error) {
	sel := selectLetters(c, in.Group, in.letterFilter, resentFilter{})
	read := func(query messagesearch.PageQuery, all bool) (*messagesearch.Page[deadLetter], error) {
		return messagesearch.ReadPage(ctx, c.Admin, spans, query, func(m *messageadmin.Stored) (deadLetter, bool) {
			resent := c.Jobs.ResentAt(in.Group, m.Place())
			matches := in.matchesTime(resent) && sel.Matches(m)
			if !matches && !all {
				return deadLetter{}, false
			}
			return deadLetter{MessageRow: messageops.RowOf(m), Origin: m.Origin(), Resent: resent, matches: matches}, true
		})
	}
	page, err := read(messagesearch.PageQuery{Count: examined, MaxRead: c.MaxRead}, true)
	if err != nil {
		return nil, err
	}
	found := &letterSearch{newest: page.Rows, read: int64(len(page.Rows))}
	found.matches = slices.DeleteFunc(slices.Clone(page.Rows), func(m deadLetter) bool { return !m.matches })
	if room := examined - len(found.matches); room > 0 && in.Filtered() && !page.Older.IsZero() {
		if page, err = read(messagesearch.PageQuery{Until: page.Older, Count: room, MaxRead: c.MaxRead}, false); err != nil {
			return nil, err
		}
		found.matches = append(found.matches, page.Rows...)
		found.read += page.Read
	}
	found.cut = !page.Older.IsZero()
	return found, nil
}
