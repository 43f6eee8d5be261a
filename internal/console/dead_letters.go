// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagesearch"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/text/errorpattern"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type deadLetterQuery struct {
	Text string `json:"q" doc:"return only groups whose name contains all words of this text, ignoring case"`
	paging
}

type deadLetterList struct {
	pageInfo
	Query  deadLetterQuery   `json:"-"`
	Groups []deadLetterGroup `json:"groups" doc:"consumer groups that have dead letters; those with the most dead letters still to resend come first"`
	Jobs   []jobState        `json:"jobs" doc:"running and finished jobs that resend dead letters, the newest first"`
}

type deadLetterGroup struct {
	Group string `json:"group" doc:"name of the consumer group"`
	Count int64  `json:"count" doc:"number of dead letters of the group, including those that were resent"`
	Open  int64  `json:"notResent" doc:"number of dead letters that have not been resent"`
}

// openLetters returns the number of dead letters of a group that were not resent.
func (c *call) openLetters(group string) int64 {
	return max(c.snap.DeadLetters[group]-c.jobs.countResent(group, c.snap.DeadSpans[group]), 0)
}

func listDeadLetters(ctx context.Context, c *call, in *deadLetterQuery) (*deadLetterList, error) {
	c.jobs.follow(ctx, "")
	list := &deadLetterList{Query: *in, Groups: []deadLetterGroup{}, Jobs: c.jobs.all("")}
	list.Jobs = slices.DeleteFunc(list.Jobs, func(s jobState) bool { return !namespace.Contains(c.namespace, s.Group) })
	for group, n := range c.snap.DeadLetters {
		if contains(group, in.Text) {
			list.Groups = append(list.Groups, deadLetterGroup{group, n, c.openLetters(group)})
		}
	}
	slices.SortFunc(list.Groups, func(a, b deadLetterGroup) int {
		return cmp.Or(cmp.Compare(b.Open, a.Open), cmp.Compare(b.Count, a.Count), cmp.Compare(a.Group, b.Group))
	})
	list.Groups, list.pageInfo = pageOf(list.Groups, in.Page)
	return list, nil
}

// letterFilter selects dead letters. What a page shows, exports and resends is selected by the same filter.
type letterFilter struct {
	Reason string `json:"reason" doc:"select only dead letters whose failure reason contains this text, or has this pattern"`
	Text   string `json:"text" doc:"select only dead letters whose body contains this text"`
}

// Active reports whether the filter excludes anything.
func (f letterFilter) Active() bool { return f != letterFilter{} }

// selectLetters returns the selection for the filters of a request.
func (c *call) selectLetters(group string, f letterFilter, state resentFilter) *messageadmin.Selection {
	skip := func(p topicadmin.Place) bool { return !state.matchesTime(c.jobs.resentAt(group, p)) }
	return &messageadmin.Selection{Reason: f.Reason, Text: f.Text, Decode: fromGBK, Skip: skip}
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
	groupName
	letterFilter
	resentFilter
	paging
}

// Filtered reports whether the list may lack dead letters of the group.
func (q *deadLettersQuery) Filtered() bool { return q.Active() || q.State != "" && q.State != "all" }

type deadLetterPage struct {
	pageInfo
	Query    deadLettersQuery     `json:"-"`
	Group    string               `json:"group" doc:"name of the consumer group"`
	Count    int64                `json:"count" doc:"number of all dead letters of the group"`
	Resent   int64                `json:"resent" doc:"number of the group's dead letters that have been resent"`
	Lite     bool                 `json:"-"` // copies reach the group only through its topic
	Examined int                  `json:"examined" doc:"number of dead letters that were compared with the filters; only about the newest 2,000 are compared"`
	Reasons  []reasonCount        `json:"reasons" doc:"the ten most frequent failure reasons among the examined dead letters in the selected state"`
	Patterns []errorpattern.Group `json:"patterns" doc:"like reasons, but reasons that differ only in ids count together"`
	Messages []deadLetter         `json:"messages" doc:"dead letters that match the filters, the newest first"`
	Jobs     []jobState           `json:"jobs" doc:"running and finished jobs that resend the group's dead letters, the newest first"`

	ToResend int64 `json:"-"` // number of those that the button resends
	Partly   bool  `json:"-"` // ToResend is unknown: not all dead letters were compared with the query
}

type reasonCount struct {
	Reason string `json:"reason" doc:"failure reason; empty if the consumer did not report a reason"`
	Count  int64  `json:"count" doc:"number of messages that failed for this reason"`
}

// sortedReasons returns the ten most frequent reasons.
func sortedReasons(counts map[string]int64) []reasonCount {
	list := []reasonCount{}
	for reason, n := range counts {
		list = append(list, reasonCount{reason, n})
	}
	slices.SortFunc(list, func(a, b reasonCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Reason, b.Reason))
	})
	return list[:min(len(list), 10)]
}

// sortedPatterns returns the ten most frequent patterns of the reasons.
func sortedPatterns(counts map[string]int64) []errorpattern.Group {
	groups := errorpattern.Groups{}
	for reason, n := range counts {
		groups.Add(reason, n)
	}
	return groups.Sorted()[:min(len(groups), 10)]
}

type deadLetter struct {
	messageRow
	Origin string    `json:"originalTopic" doc:"topic that the message was originally sent to"`
	Resent time.Time `json:"resent,omitzero" doc:"time at which the dead letter was resent; absent if it has not been resent"`
}

// Open returns the number of dead letters that were not resent.
func (p *deadLetterPage) Open() int64 { return p.Count - p.Resent }

// examined is the number of dead letters that a page examines.
const examined = 2000

func showDeadLetters(ctx context.Context, c *call, in *deadLettersQuery) (*deadLetterPage, error) {
	c.jobs.follow(ctx, in.Group)
	letters, err := groupadmin.ReadDeadLetters(ctx, c.admin, c.target, in.Group)
	if err = c.partial(err); err != nil {
		return nil, err
	}
	_ = c.jobs.load(ctx, c.admin, in.Group, letters.Spans) // the page shows what is known
	p := &deadLetterPage{Query: *in, Group: in.Group, Count: letters.Count(), Resent: c.jobs.countResent(in.Group, letters.Spans), Messages: []deadLetter{}, Jobs: c.jobs.all(in.Group)}
	if g := c.snap.Groups[in.Group]; g != nil {
		p.Lite = g.Lite
	}
	type row struct {
		deadLetter
		matches bool
	}
	end, err := c.beginSearch(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	sel := c.selectLetters(in.Group, in.letterFilter, resentFilter{}) // the counts below need both states
	query := messagesearch.PageQuery{Count: examined, MaxRead: c.cfg.maxRead}
	found, err := messagesearch.ReadPage(ctx, c.admin, letters.Spans, query, func(m *messageadmin.Stored) (row, bool) {
		return row{
			deadLetter{messageRow: rowOf(m), Origin: m.Origin(), Resent: c.jobs.resentAt(in.Group, m.Place())},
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
	p.Reasons = sortedReasons(counts)
	p.Patterns = sortedPatterns(counts)
	rows, p.pageInfo = pageOf(rows, in.Page)
	p.Messages = append(p.Messages, rows...)
	return p, nil
}

type resendInput struct {
	groupName
	Places []string `json:"places" selects:"true" doc:"positions of the dead letters to resend, each in the form broker:queue@offset; if given, it must not be empty, and reason, text and state are ignored; default: all dead letters that match those filters"`
	letterFilter
	ToTopic bool    `json:"toTopic" doc:"true sends the messages to their original topic, where all groups receive them; default: only this group receives them"`
	Rate    float64 `json:"rate" doc:"maximum number of messages to resend per second; default: no limit"`
	State   string  `json:"state" enum:"open|resent|all" doc:"which dead letters to resend; open means those that have not been resent yet; default: open"`
}

// resendConflict returns the refusal of a resend while another one is running.
func resendConflict(group string) error {
	return refused(http.StatusConflict, "dead letters of group %s are being resent: wait until that ends, or stop the job",
		group)
}

// resendDeadLetters starts a job. The brokers refuse it if another resend has any of its dead letters. RocketMQ's
// brokers cannot do that, so a console also runs only one job for each group.
func resendDeadLetters(ctx context.Context, c *call, in *resendInput) (_ *done, err error) {
	if !c.jobs.reserve(in.Group) {
		return nil, resendConflict(in.Group)
	}
	defer func() {
		if err != nil {
			c.jobs.release(in.Group)
		}
	}()
	letters, err := groupadmin.ReadDeadLetters(ctx, c.admin, c.target, in.Group)
	topic := protocol.DeadLetterTopic(in.Group)
	missed, err := messageadmin.Unreached(ctx, c.admin, c.target, topic, letters.Spans, err)
	if err != nil {
		return nil, err
	}
	if len(in.Places) > 0 {
		missed = nil
	}
	if in.Rate < 0 {
		return nil, invalid("rate=%g: want 0 or more", in.Rate)
	}
	if err := c.jobs.load(ctx, c.admin, in.Group, letters.Spans); err != nil {
		return nil, err
	}
	state := resentFilter{cmp.Or(in.State, "open")}
	sel := c.selectLetters(in.Group, in.letterFilter, state)
	for _, text := range in.Places {
		place, err := parsePlace(text)
		if err != nil {
			return nil, err
		}
		sel.Only = append(sel.Only, place)
	}
	spans, err := messageadmin.Narrow(ctx, c.admin, letters, sel)
	if err != nil {
		return nil, err
	}
	if len(in.Places) == 0 && (in.Active() || state.State == "resent" || state.State == "open" && c.jobs.hasResent(in.Group)) {
		if spans, err = sel.Exact(ctx, c.admin, spans, c.reads); err != nil {
			return nil, err
		}
	}
	total := int64(0)
	for i := range spans {
		total += spans[i].Count()
	}
	if total == 0 {
		return nil, cmp.Or(missed, invalid("there is no dead letter to resend"))
	}
	job := &messageadmin.ResendJob{Group: in.Group, Spans: spans, ToTopic: in.ToTopic, Rate: in.Rate}
	if err := job.Check(ctx, c.admin); err != nil {
		return nil, err
	}
	if len(in.Places) == 0 && state.State == "open" {
		// Another resend may have ended between the selection and the claim.
		job.SkipResent = func(*protocol.ResentRange) bool { return true }
	}
	if err := job.Claim(ctx, c.admin); errors.Is(err, protocol.ErrResendRunning) {
		return nil, resendConflict(in.Group)
	} else if err != nil {
		return nil, err
	}
	followed, _ := messageadmin.Follow(ctx, c.admin, c.target, job) // without it, the outcome is unknown
	c.watcher.prepareSharing(ctx)
	id := c.jobs.start(in.Group, c.user.Name, total, followed, func(ctx context.Context, report func(messageadmin.Resent) error) error {
		memory, release := c.jobMemory("resend job of " + in.Group)
		defer release()
		job.Memory = memory
		_, err := messageadmin.Resend(c.user.attribute(ctx), c.admin, job, report)
		_ = c.jobs.load(ctx, c.admin, in.Group, letters.Spans) // The watcher asks again.
		return cmp.Or(err, missed)
	})
	c.note("messages", total)
	return &done{c.say("Resending dead letters: %d.", total), "/jobs/" + id}, nil
}

type exportQuery struct {
	groupName
	letterFilter
	resentFilter
	exportOptions
}

func exportDeadLetters(ctx context.Context, c *call, in *exportQuery) (*download, error) {
	letters, err := groupadmin.ReadDeadLetters(ctx, c.admin, c.target, in.Group)
	if err != nil {
		return nil, err
	}
	_ = c.jobs.load(ctx, c.admin, in.Group, letters.Spans) // the file has what is known
	sel := c.selectLetters(in.Group, in.letterFilter, in.resentFilter)
	return in.download("dead-letters-"+in.Group, exportColumns, func(ctx context.Context, put exportFunc) error {
		for m, err := range sel.Messages(ctx, c.admin, letters.Spans, c.reads) {
			if err != nil {
				return err
			}
			e := exportOf(m)
			if err := put(e, e.row()); err != nil {
				return err
			}
		}
		return nil
	}), nil
}

func clearDeadLetters(ctx context.Context, c *call, in *groupName) (*done, error) {
	if err := c.deleteTopic(ctx, protocol.DeadLetterTopic(in.Group)); err != nil {
		return nil, err
	}
	return &done{c.deleted("The dead letters of group %s were deleted.", in.Group, false), "/dead-letters"}, nil
}
