// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"strings"

	"github.com/goddard-mq/goddard/internal/admin/safety"
)

// Warned lists what a change costs, see package safety.
type Warned struct {
	Warnings []warning `json:"warnings,omitempty" doc:"consequences of the change that you should know about; absent if there are none"`
}

type warning struct {
	Kind string `json:"kind" enum:"unreadable|unread|retention|in-use|order|duplicates|no-tier|no-lite|last-values|history|unchecked|loss|refused|transactions|lite-expiry|sends|outage|setting|effect|retries|sending" doc:"kind of the warning, for use by programs"`
	Text string `json:"text" doc:"description of the consequence for people"`
}

// DoneWarned is the result of a change that has safety rules.
type DoneWarned struct {
	Done
	Warned
}

// Warn translates warnings.
func (c *Call) Warn(warnings safety.Warnings) (w Warned) {
	for _, one := range warnings {
		if one.Kind == safety.Reordered { // The API has one kind for all that brokers refuse.
			one.Kind = safety.Refused
		}
		w.Warnings = append(w.Warnings, warning{string(one.Kind), one.In(c.Say)})
	}
	return w
}

// Problem is something that an operator should look at.
type Problem struct {
	Kind  string `json:"kind,omitempty" doc:"kind of the finding, as in GET /status; absent if the problem is no finding"`
	Level string `json:"level" enum:"error|warning" doc:"severity of the problem"`
	Text  string `json:"text" doc:"description of the problem for people"`
	Path  string `json:"path,omitempty" doc:"path of the console page with details; absent if there is no such page"`
}

// Levels of problems.
const (
	LevelError   = "error"
	LevelWarning = "warning"
)

// Lines returns the text of a problem: what is wrong, and for an outage the remedy.
func (p Problem) Lines() []string {
	if p.Path != "/servers" {
		return []string{p.Text}
	}
	return strings.SplitN(p.Text, "\n", 2)
}
