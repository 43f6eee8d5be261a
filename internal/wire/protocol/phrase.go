// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "fmt"

// Phrase is a text of a broker that the console can translate. It is either a format with its arguments, or a value.
type Phrase struct {
	Format string    `json:"format,omitempty"` // has no verb but %s
	Args   []*Phrase `json:"args,omitempty"`
	Value  string    `json:"value,omitempty"`
}

// Say returns a phrase. An argument may be a *Phrase, too. The console needs a translation of each format.
func Say(format string, args ...any) *Phrase {
	p := &Phrase{Format: format}
	for _, arg := range args {
		part, ok := arg.(*Phrase)
		if !ok {
			part = &Phrase{Value: fmt.Sprint(arg)}
		}
		p.Args = append(p.Args, part)
	}
	return p
}

// In returns the phrase in the language of a function like fmt.Sprintf. It returns "" for nil.
func (p *Phrase) In(translate func(format string, args ...any) string) string {
	if p == nil {
		return ""
	}
	var args []any
	for _, arg := range p.Args {
		args = append(args, arg.In(translate))
	}
	return translate(p.Format, args...) + p.Value
}

// String returns the phrase in English.
func (p *Phrase) String() string { return p.In(fmt.Sprintf) }
