// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package migration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Way is how the data of a Java broker gets to Goddard.
type Way string

// Values of Way.
const (
	InPlace Way = "in-place" // Goddard opens the directory
	Live    Way = "live"     // a Goddard slave becomes the master
	Mirror  Way = "mirror"   // a Goddard cluster follows the whole cluster, and is promoted
)

// Severity is what a finding means for the ways that it concerns.
type Severity string

// Values of Severity.
const (
	Warning    Severity = "warning"    // something differs afterwards
	Loss       Severity = "loss"       // messages would be lost or repeated: refused until the steps are done, or the loss is accepted
	Impossible Severity = "impossible" // another way is needed
)

// Finding is something that does not carry over.
type Finding struct {
	Rule     string   `json:"rule"`
	Severity Severity `json:"severity"`
	Ways     []Way    `json:"ways"` // that it concerns
	Text     string   `json:"text"`
	Steps    []string `json:"steps,omitempty"` // what to do, in this order
}

// String returns the finding with one line for each step.
func (f Finding) String() string {
	lines := []string{f.Rule + ": " + f.Text}
	for i, step := range f.Steps {
		lines = append(lines, fmt.Sprintf("  %d. %s", i+1, step))
	}
	return strings.Join(lines, "\n")
}

// Findings are those of one source.
type Findings []Finding

func (all Findings) filter(keep func(Finding) bool) Findings {
	return slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return !keep(f) })
}

// For returns the findings that concern a way.
func (all Findings) For(way Way) Findings {
	return all.filter(func(f Finding) bool { return slices.Contains(f.Ways, way) })
}

// With returns the findings that have a severity.
func (all Findings) With(s Severity) Findings {
	return all.filter(func(f Finding) bool { return f.Severity == s })
}

// ErrLoss is wrapped by the error of Refusal if an operator can accept all of its findings.
var ErrLoss = errors.New("not everything of the Java broker would carry over")

// Refusal returns an error with the findings that forbid a way and their steps, or nil. accepted names the rules whose loss the operator
// has accepted.
func (all Findings) Refusal(way Way, accepted []string) error {
	err, found := errors.New("the Java broker cannot be moved in this way"), all.For(way).With(Impossible)
	if len(found) == 0 {
		err, found = ErrLoss, all.For(way).With(Loss).filter(func(f Finding) bool { return !slices.Contains(accepted, f.Rule) })
	}
	if len(found) == 0 {
		return nil
	}
	for _, f := range found {
		err = fmt.Errorf("%w\n%s", err, f)
	}
	return err
}
