// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Change is an administrative change. Its value also keeps what Describe has found, for Execute and for the caller.
type Change interface {
	// Subject names the change, so that its token confirms no other one.
	Subject() string
	// Describe adds the consequences to an empty plan. It changes nothing in the cluster, and is called once for each plan.
	Describe(ctx context.Context, p *Plan) error
	// Execute makes the change that Describe has planned last. It returns the brokers that have made it, also with an error.
	Execute(ctx context.Context, p *Plan) ([]admin.Broker, error)
}

// Plan holds the consequences of a Change.
type Plan struct {
	Admin  *admin.Conn
	Target admin.Target

	// Lost is what the user must confirm. Effects has the counts that are neither lost nor unaffected. An answer covers
	// no higher count in either.
	Lost, Stays, Effects []Item
	Warnings             safety.Warnings
	// Asks says who is asked, even if the plan names no loss.
	Asks Asking
	// Sending is true if the plan warns that some of its figures still grow, see Item.Grows.
	Sending bool
	// Outdated is true if the answer was given to another change, to other content, or to an earlier object of the same name.
	Outdated bool

	change    Change
	answer    Answer
	marks     marks
	growth    int64            // of the sources since the answered plan, see source
	ifGrowing *protocol.Phrase // is the warning of a plan with Sending
	needs     protocol.Consent // is what the brokers have asked for
	rebound   bool             // is true if the answered plan had other content or objects
	confirmed bool
}

// Asking says who has to answer a plan, whatever it loses.
type Asking int

// Values of Asking.
const (
	AskIfHarmful Asking = iota // nobody
	AskPerson                  // a person, while a script goes on
	AskAlways                  // everybody
)

// Growing is the kind of the warning of a plan with Sending.
const Growing safety.Kind = "sending"

// needAnswer has the kinds of warnings that a user must confirm, like a loss.
var needAnswer = []safety.Kind{
	safety.Refused, safety.Reordered, safety.Loss, safety.Unread, safety.Unreadable, safety.LastValues, safety.Unchecked, Objected,
	safety.History, safety.Outage,
}

// worthQuestion has further kinds of warnings about which a person is asked. They do not stop a script.
var worthQuestion = []safety.Kind{
	safety.InUse, safety.Retention, safety.LiteExpiry, safety.Transactions, safety.Sends, safety.Stall, safety.Setting,
}

// Make returns the plan of a change.
func Make(ctx context.Context, a *admin.Conn, t admin.Target, c Change, answer Answer) (*Plan, error) {
	p := newPlan(a, t, c, answer)
	if p.identify(ctx) {
		if err := p.describe(ctx); err != nil {
			return nil, err
		}
		if !p.rebound {
			return p, nil
		}
	}
	p = newPlan(a, t, c, Answer{})
	p.Outdated = true
	p.identify(ctx)
	if err := p.describe(ctx); err != nil {
		return nil, err
	}
	return p, nil
}

func newPlan(a *admin.Conn, t admin.Target, c Change, answer Answer) *Plan {
	p := &Plan{Admin: a, Target: t, change: c, answer: answer, marks: marks{}}
	p.ifGrowing = protocol.Say("producers are still sending, and what arrives until the change is made is lost too")
	return p
}

// identify marks the subject and the objects of the change. It returns false if the answer was given to others.
func (p *Plan) identify(ctx context.Context) (same bool) {
	p.Bind(p.change.Subject(), p.Target.Cluster, p.Target.Broker)
	p.bindObjects(ctx)
	return !p.rebound
}

func (p *Plan) describe(ctx context.Context) error {
	if err := p.change.Describe(ctx, p); err != nil {
		return err
	}
	p.Lost = shortened(p.Lost)
	p.Effects = shortened(p.Effects)
	p.review()
	return nil
}

// Bind makes the token hold only for a change with this content, such as new settings. It compares their JSON.
func (p *Plan) Bind(content ...any) {
	encoded, err := json.Marshal(content)
	if err != nil {
		panic(fmt.Sprintf("bind the plan of %s: %v", p.change.Subject(), err))
	}
	name := "content " + string(encoded)
	_, found := p.Earlier(name)
	p.rebound = p.rebound || (p.Repeats() && !found)
	p.Mark(name, 0)
}

// review compares the plan with the answered one, and completes the marks.
func (p *Plan) review() {
	exceeds := !p.reviewFigures()
	for _, w := range p.Warnings {
		if slices.Contains(needAnswer, w.Kind) {
			name := "warning " + string(w.Kind)
			_, announced := p.Earlier(name)
			exceeds = exceeds || !announced
			p.Mark(name, 0)
		}
	}
	exceeds = exceeds || (p.Asks == AskAlways && !p.Repeats())
	p.needs |= p.Warnings.Consent()
	shown, _ := p.Earlier("consent")
	exceeds = exceeds || !protocol.Consent(shown).Covers(p.needs)
	if p.needs != 0 {
		p.Mark("consent", int64(p.needs))
	}
	p.confirmed = (p.answer.all || !exceeds) && !p.Outdated
}

// Lose adds an item to Lost, unless its count is 0.
func (p *Plan) Lose(item Item) { p.Lost = with(p.Lost, item) }

// Keep adds an item to Stays, unless its count is 0.
func (p *Plan) Keep(item Item) { p.Stays = with(p.Stays, item) }

// Cause adds an item to Effects, unless its count is 0.
func (p *Plan) Cause(item Item) { p.Effects = with(p.Effects, item) }

func with(items []Item, item Item) []Item {
	if item.Count <= 0 {
		return items
	}
	return append(items, item)
}

// Warn adds a warning.
func (p *Plan) Warn(kind safety.Kind, text *protocol.Phrase) {
	p.Warnings = append(p.Warnings, safety.Warning{Kind: kind, Phrase: text})
}

// doubt adds a warning if err has kept the plan from counting something.
func (p *Plan) doubt(err error) {
	if err != nil && p.Warnings.First(safety.Unchecked) == nil {
		p.Warnings = append(p.Warnings, safety.CannotCheck(err))
	}
}

// Mark stores a number, such as an offset, in the plan's token.
func (p *Plan) Mark(name string, value int64) { p.marks[keyOf(name)] = value }

// Earlier returns what the answered plan has passed to Mark.
func (p *Plan) Earlier(name string) (value int64, found bool) {
	value, found = p.answer.seen[keyOf(name)]
	return value, found
}

// Repeats reports whether the user has answered an earlier plan of this change.
func (p *Plan) Repeats() bool { return p.answer.seen != nil }

// MarkClock stores in the token the moment from which the times of the change were counted, such as "3m". See Answer.Clock.
func (p *Plan) MarkClock(now time.Time) { p.Mark(clockMark, now.UnixNano()) }

// Token returns the text with which a user accepts the plan, see ParseAnswer.
func (p *Plan) Token() string { return p.marks.token() }

// NeedsAnswer reports whether the change loses something, or could not be checked.
func (p *Plan) NeedsAnswer() bool {
	return p.Asks == AskAlways || len(p.Lost) > 0 || p.needs != 0 || p.Warnings.First(needAnswer...) != nil
}

// WorthQuestion reports whether a person who has not answered yet should be asked.
func (p *Plan) WorthQuestion() bool {
	if p.answer.all || p.Repeats() || p.Outdated {
		return !p.confirmed
	}
	movesMessages := slices.ContainsFunc(p.Effects, func(item Item) bool { return item.Kind == Again || item.Kind == DeadLetters })
	return p.NeedsAnswer() || p.Asks == AskPerson || movesMessages || p.Warnings.First(worthQuestion...) != nil
}

// Accept replaces the plan with a new one, for a user who has accepted it. Check then tells whether the answer still holds.
func (p *Plan) Accept(ctx context.Context) error {
	next, err := Make(ctx, p.Admin, p.Target, p.change, Answer{seen: p.marks})
	if err == nil {
		*p = *next
	}
	return err
}

// Check returns an *UnconfirmedError unless the answer covers the plan.
func (p *Plan) Check() error {
	if p.confirmed {
		return nil
	}
	return &UnconfirmedError{p}
}

// Apply makes the change, unless Check fails. It returns the brokers that have made it, also with an error.
func (p *Plan) Apply(ctx context.Context) ([]admin.Broker, error) {
	if err := p.Check(); err != nil {
		return nil, err
	}
	return p.change.Execute(admin.Consenting(ctx, p.Consent()), p)
}

// Consent returns the harm that the brokers may do: all of it after Yes, and otherwise what a confirmed plan has shown.
func (p *Plan) Consent() protocol.Consent {
	switch {
	case p.answer.forces:
		return protocol.ConsentAll
	case p.confirmed && p.Repeats():
		return p.needs
	}
	return 0
}

// Remarks returns the warnings that do not repeat an item of Lost.
func (p *Plan) Remarks() safety.Warnings {
	return slices.DeleteFunc(slices.Clone(p.Warnings), func(w safety.Warning) bool {
		return slices.ContainsFunc(p.Lost, func(item Item) bool { return item.Text.String() == w.String() })
	})
}

// Costs returns the losses in the form of warnings, followed by Remarks.
func (p *Plan) Costs() (all safety.Warnings) {
	for i := range p.Lost {
		all = append(all, safety.Warning{Kind: safety.Unread, Phrase: p.Lost[i].Sentence()})
	}
	return append(all, p.Remarks()...)
}

// Reasons returns the Costs that need an answer.
func (p *Plan) Reasons() safety.Warnings {
	return slices.DeleteFunc(p.Costs(), func(w safety.Warning) bool { return !slices.Contains(needAnswer, w.Kind) })
}

// UnconfirmedError is the refusal of a change whose plan the user has not accepted.
type UnconfirmedError struct{ Plan *Plan }

func (e *UnconfirmedError) Error() string {
	var reasons []string
	for _, w := range e.Plan.Reasons() {
		reasons = append(reasons, w.String())
	}
	if len(reasons) == 0 {
		return "nothing was changed, because the answer does not cover the present plan"
	}
	return "nothing was changed: " + strings.Join(reasons, "; ")
}
