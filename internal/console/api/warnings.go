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
	Kind string `json:"kind" enum:"unreadable|unread|retention|in-use|order|duplicates|no-tier|no-lite|last-values|history|unchecked|loss|refused|transactions|lite-expiry|sends|retries" doc:"kind of the warning, for use by programs"`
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

// Forcing is the parameter of a change that brokers refuse if it removes unread messages.
type Forcing struct {
	Force bool `json:"force" doc:"true makes the change even if it removes unread messages; default: brokers refuse that"`
}

// RefuseLoss returns an error if the brokers would refuse a change, unless it is forced.
func (c *Call) RefuseLoss(w Warned, f Forcing) error {
	var losses []string
	for _, one := range w.Warnings {
		if one.Kind == string(safety.Refused) {
			losses = append(losses, one.Text)
		}
	}
	if f.Force || len(losses) == 0 {
		return nil
	}
	return apierror.Refused(http.StatusConflict, "nothing was changed, because %s. To make the change anyway, force it", strings.Join(losses, ", "))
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
