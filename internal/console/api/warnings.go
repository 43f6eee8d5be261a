// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"net/http"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/console/apierror"
)

// Warned lists what a change costs, see package safety.
type Warned struct {
	Warnings []warning `json:"warnings,omitempty" doc:"consequences of the change that you should know about; absent if there are none"`
}

type warning struct {
	Kind string `json:"kind" enum:"unreadable|unread|retention|in-use|order|duplicates|no-tier|no-lite|last-values|history|unchecked" doc:"kind of the warning, for use by programs"`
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
		w.Warnings = append(w.Warnings, warning{string(one.Kind), one.In(c.Say)})
	}
	return w
}

// Planned translates the warnings of a plan. It returns an error if a rule could not be checked.
func (c *Call) Planned(warnings safety.Warnings) (*Warned, error) {
	if w := warnings.First(safety.Unchecked); w != nil {
		return nil, apierror.Refused(http.StatusBadGateway, "%s", w.In(c.Say))
	}
	return new(c.Warn(warnings)), nil
}

// Problem is something that an operator should look at.
type Problem struct {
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
