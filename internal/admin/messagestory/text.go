// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagestory

import (
	"fmt"
	"slices"
	"time"
)

// Text is a sentence that the console can translate. An argument may be a Text or a time.Time.
type Text struct {
	format string
	args   []any
}

func say(format string, args ...any) Text { return Text{format, args} }

// and returns two sentences.
func (t Text) and(next Text) Text { return Text{"%s %s", []any{t, next}} }

// In returns the text in the language of a function like fmt.Sprintf. clock formats its times.
func (t Text) In(translate func(format string, args ...any) string, clock func(time.Time) string) string {
	args := slices.Clone(t.args)
	for i, arg := range args {
		switch arg := arg.(type) {
		case Text:
			args[i] = arg.In(translate, clock)
		case time.Time:
			args[i] = clock(arg)
		}
	}
	return translate(t.format, args...)
}

// String returns the text in English, with local times.
func (t Text) String() string {
	return t.In(fmt.Sprintf, func(at time.Time) string { return at.Local().Format(time.DateTime) })
}
