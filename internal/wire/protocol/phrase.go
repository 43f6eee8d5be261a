// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Phrase is a text that the console can translate. It is either a format with its arguments, or a value.
// A nil *Phrase is the empty text.
type Phrase struct {
	// Format has the verbs %s, %d and %v, without flags. The phrases of an OrderVerdict or an Assessment have only %s, because
	// earlier releases read them, too.
	Format string    `json:"format,omitempty"`
	Args   []*Phrase `json:"args,omitempty"`
	Value  string    `json:"value,omitempty"`

	// origin is what Value was made of. With it, the console shows a time in the reader's zone. It does not cross the network.
	origin fmt.Stringer
}

// Say returns a phrase. An argument may be a *Phrase, too. The console needs a translation of each format.
func Say(format string, args ...any) *Phrase {
	p := &Phrase{Format: format}
	for _, arg := range args {
		part, ok := arg.(*Phrase)
		if !ok {
			part = Verbatim(fmt.Sprint(arg))
			part.origin, _ = arg.(fmt.Stringer)
		}
		p.Args = append(p.Args, part)
	}
	return p
}

// Verbatim returns a phrase that is the same in all languages.
func Verbatim(text string) *Phrase { return &Phrase{Value: text} }

// Join returns the phrases with a separator between them. It leaves out those that are nil.
func Join(separator string, parts ...*Phrase) *Phrase {
	parts = slices.DeleteFunc(slices.Clone(parts), func(p *Phrase) bool { return p == nil })
	return &Phrase{Format: strings.Join(slices.Repeat([]string{"%s"}, len(parts)), separator), Args: parts}
}

// And returns the phrase, a space, and the next sentence. Each of them may be nil.
func (p *Phrase) And(next *Phrase) *Phrase { return Join(" ", p, next) }

// Replace returns a copy of the phrase in which each argument with some value has become another phrase.
func (p *Phrase) Replace(value string, by *Phrase) *Phrase {
	if p == nil {
		return nil
	}
	if p.Value == value {
		return by
	}
	next := *p
	next.Args = slices.Clone(p.Args)
	for i, arg := range p.Args {
		next.Args[i] = arg.Replace(value, by)
	}
	return &next
}

// In returns the phrase in the language of a function like fmt.Sprintf. That function gets an argument of Say unchanged if it
// is a fmt.Stringer.
func (p *Phrase) In(translate func(format string, args ...any) string) string {
	if p == nil {
		return ""
	}
	if p.Format == "" {
		return p.Value
	}
	args := make([]any, len(p.Args))
	for i, arg := range p.Args {
		if arg != nil && arg.origin != nil {
			args[i] = arg.origin
		} else {
			args[i] = formatted(arg.In(translate))
		}
	}
	return translate(p.Format, args...)
}

// String returns the phrase in English.
func (p *Phrase) String() string { return p.In(fmt.Sprintf) }

// formatted is an argument that is a text already, and so fits each verb.
type formatted string

// Format implements fmt.Formatter.
func (text formatted) Format(to fmt.State, _ rune) { _, _ = to.Write([]byte(text)) }

// Span is a duration as an argument of a phrase. The console shows it in the reader's language.
type Span time.Duration

// Since returns how long ago a time was.
func Since(t time.Time) Span { return Span(time.Since(t)) }

// String returns the duration in whole seconds.
func (s Span) String() string { return time.Duration(s).Round(time.Second).String() }
