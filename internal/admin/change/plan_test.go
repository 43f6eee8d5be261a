// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// backlog is the deletion of a topic whose state the test sets.
type backlog struct {
	name     string
	end      int64
	unread   map[string]int64
	stored   bool // is true if the plan counts the stored messages
	timed    int64
	unknown  error
	settings map[string]string
	needs    protocol.Consent
	executed int
	consent  protocol.Consent // of the last execution
}

func (b *backlog) Subject() string { return b.name }

func (b *backlog) Describe(_ context.Context, p *Plan) error {
	for _, group := range admin.SortedKeys(b.unread) {
		p.Lose(unreadOf(group, b.unread[group]))
	}
	if b.stored {
		p.Cause(Item{Kind: Stored, Count: b.end})
	}
	p.Lose(LostTimed(b.timed))
	p.source("queues", b.end)
	p.doubt(b.unknown)
	p.Bind(b.settings)
	p.needs |= b.needs
	return nil
}

func (b *backlog) Execute(_ context.Context, p *Plan) ([]admin.Broker, error) {
	b.consent = p.Consent()
	b.executed++
	return nil, nil
}

// send adds messages that no group has read.
func (b *backlog) send(n int64) {
	b.end += n
	for group := range b.unread {
		b.unread[group] += n
	}
}

// try plans and applies the change with the text of an answer. It reports whether the change was made.
func (b *backlog) try(t *testing.T, text string) (*Plan, bool) {
	t.Helper()
	answer, err := ParseAnswer(text)
	if err != nil {
		t.Fatal(err)
	}
	p, err := Make(t.Context(), nil, admin.Target{}, b, answer)
	if err != nil {
		t.Fatal(err)
	}
	before := b.executed
	_, err = p.Apply(t.Context())
	made := b.executed > before
	if _, refused := errors.AsType[*UnconfirmedError](err); refused == made {
		t.Fatalf("the change was made: %t, and the error is %v", made, err)
	}
	return p, made
}

func TestNoAnswerMeansNo(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		backlog
		harmless bool
	}{
		"nothing unread": {backlog{unread: map[string]int64{"a": 0}}, true},
		"unread":         {backlog{unread: map[string]int64{"a": 0, "b": 1}}, false},
		"unknown":        {backlog{unknown: errors.New("no response")}, false},
	} {
		p, made := row.try(t, "")
		if made != row.harmless || p.NeedsAnswer() == row.harmless {
			t.Errorf("%s: made without an answer: %t, needs one: %t", name, made, p.NeedsAnswer())
		}
		for _, answer := range []string{"yes", p.Token()} {
			if _, made := row.try(t, answer); !made {
				t.Errorf("%s: the answer %s is refused", name, answer)
			}
		}
	}
}

func TestTokenCoversOnlyWhatWasAnnounced(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		meanwhile     func(*backlog)
		made, sending bool
	}{
		"a group consumes":           {func(b *backlog) { b.unread["a"] = 3 }, true, false},
		"messages arrive":            {func(b *backlog) { b.send(1) }, false, true},
		"a group is rewound":         {func(b *backlog) { b.unread["a"]++ }, false, false},
		"the loss moves to another":  {func(b *backlog) { b.unread = map[string]int64{"b": 1} }, false, false},
		"a broker stops answering":   {func(b *backlog) { b.unknown = errors.New("no response") }, false, false},
		"the token is for another":   {func(b *backlog) { b.name = "other" }, false, false},
		"it has other content":       {func(b *backlog) { b.settings = map[string]string{"a": "1"} }, false, false},
		"it does another harm":       {func(b *backlog) { b.needs = protocol.ConsentDisorder }, false, false},
		"and that one loses nothing": {func(b *backlog) { b.name, b.unread = "other", nil }, false, false},
	} {
		b := &backlog{end: 10, unread: map[string]int64{"a": 10, "b": 0}}
		first, _ := b.try(t, "")
		row.meanwhile(b)
		second, made := b.try(t, first.Token())
		if made != row.made || second.Sending != row.sending {
			t.Errorf("%s: made: %t, sending: %t", name, made, second.Sending)
		}
		if _, made := b.try(t, second.Token()); !made {
			t.Errorf("%s: the second plan cannot be confirmed", name)
		}
	}
}

func TestRequestCarriesOnlyTheConsentThatWasShown(t *testing.T) {
	t.Parallel()
	b := &backlog{needs: protocol.ConsentDisorder}
	p, _ := b.try(t, "")
	for answer, want := range map[string]protocol.Consent{p.Token(): protocol.ConsentDisorder, "yes": protocol.ConsentAll} {
		if _, made := b.try(t, answer); !made || b.consent != want {
			t.Errorf("with the answer %s, the change was made: %t, with the consent %q", answer, made, b.consent)
		}
	}
}

func TestPlanThatWarnsOfProducersCoversOnlyTheirMessages(t *testing.T) {
	t.Parallel()
	b := &backlog{end: 100, unread: map[string]int64{"a": 10}}
	p, _ := b.try(t, "")
	b.send(5)
	p, _ = b.try(t, p.Token())
	if p.Warnings.First(Growing) == nil {
		t.Fatalf("the second plan has the warnings %v", p.Warnings)
	}
	b.send(500)
	if _, made := b.try(t, p.Token()); !made {
		t.Error("further messages need a third answer")
	}
	b.unread["a"] += 90
	if _, made := b.try(t, p.Token()); made {
		t.Error("the answer covers a rewind, too")
	}
}

func TestAnswerCoversOnlyTheFiguresThatWereSaidToGrow(t *testing.T) {
	t.Parallel()
	b := &backlog{end: 1, stored: true, timed: 1, unread: map[string]int64{"a": 0}}
	first, _ := b.try(t, "")
	b.end += 500 // The group keeps up.
	second, made := b.try(t, first.Token())
	if made || !second.Effects[0].Grows || second.Lost[0].Grows {
		t.Fatalf("made: %t, with the losses %+v and the effects %+v", made, second.Lost, second.Effects)
	}
	b.send(3)
	if _, made := b.try(t, second.Token()); !made {
		t.Error("further messages need a third answer")
	}
	b.timed++
	if _, made := b.try(t, second.Token()); made {
		t.Error("the answer covers more timed messages, too")
	}
}

func TestTokenOfManyGroupsFitsIntoAURL(t *testing.T) {
	t.Parallel()
	b := &backlog{unread: map[string]int64{}}
	for i := range 5000 {
		b.unread[fmt.Sprint(strings.Repeat("g", 100), i)] = 2
	}
	p, _ := b.try(t, "")
	total := int64(0)
	for _, item := range p.Lost {
		total += item.Count
	}
	if total != 10_000 || len(p.Token()) > 1000 {
		t.Errorf("the plan counts %d messages, and its token has %d bytes", total, len(p.Token()))
	}
	b.unread["z"] = 1
	if _, made := b.try(t, p.Token()); made {
		t.Error("the token covers a further group that the plan does not name")
	}
}

func TestCostsNameEachLossOnce(t *testing.T) {
	t.Parallel()
	p := new(Plan)
	p.Lose(unreadOf("a", 2))
	p.Warn(safety.Refused, safety.GroupLoses("a", 2))
	if got := fmt.Sprint(p.Costs()); got != "[group a loses 2 unread messages]" {
		t.Errorf("the costs are %s", got)
	}
}

func FuzzParseAnswer(f *testing.F) {
	for _, seed := range []string{"", "yes", "true", "AAAAAAAAAAA", marks{1: -1, 2: 1 << 62}.token()} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		answer, err := ParseAnswer(text)
		if (err != nil || answer.seen != nil) && answer.all {
			t.Fatalf("%q accepts every plan", text)
		}
		if answer.seen == nil {
			return
		}
		if again, err := ParseAnswer(answer.seen.token()); err != nil || !maps.Equal(again.seen, answer.seen) {
			t.Errorf("%q changes when it is written again: %v", text, err)
		}
	})
}
