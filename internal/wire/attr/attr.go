// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package attr

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Kind describes an attribute.
type Kind struct {
	Default string
	Fixed   bool // it cannot change after the topic was created
	Own     bool // RocketMQ does not have it
	// Format is the data format that a broker must use before a group can get the attribute. 0 means any format.
	Format int
	// Check returns an error for an invalid value. For RocketMQ's attributes it has RocketMQ's text, which does not name the attribute.
	Check func(value string) error

	named bool          // the errors of Check begin with the key of the attribute
	unit  time.Duration // what the number 1 means, if the value is a time that is stored as a number

	needs      string   // "key" or "key=value" of the attribute without which this one has no effect
	understood []string // the values that mean the same as in RocketMQ; nil: all valid ones
	ignored    string   // why it never has an effect
}

// Table has attributes by key.
type Table map[string]Kind

// Check returns an error that names the attribute, if it is unknown or the value is invalid.
func (t Table) Check(key, value string) error {
	kind, known := t[key]
	if !known {
		return fmt.Errorf("unknown attribute %.100q: want %s", key, strings.Join(slices.Sorted(maps.Keys(t)), ", "))
	}
	err := kind.Check(value)
	if err != nil && !kind.named {
		return fmt.Errorf("%w: %w", protocol.OfAttribute(key), err)
	}
	return err
}

// CheckAll returns the first error of Check.
func (t Table) CheckAll(values map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if err := t.Check(key, values[key]); err != nil {
			return err
		}
	}
	return nil
}

// Explain adds the name of the attribute to the error with which a broker has refused a value in changes ("+key"). It returns other errors
// unchanged.
func (t Table) Explain(err error, changes map[string]string) error {
	if !errors.Is(err, protocol.ErrAttributeValue) {
		return err
	}
	for _, change := range slices.Sorted(maps.Keys(changes)) {
		key := strings.TrimPrefix(change, "+")
		if kind, known := t[key]; !known || kind.Check(changes[change]) == nil {
			continue
		}
		if errors.Is(err, protocol.OfAttribute(key)) {
			return err
		}
		return fmt.Errorf("%w: %w", protocol.OfAttribute(key), err)
	}
	return err
}

// Ineffective returns a sentence for each attribute of a topic or group that has no effect.
func (t Table) Ineffective(values map[string]string) (reasons []string) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		kind, known := t[key]
		needed, want, exact := strings.Cut(kind.needs, "=")
		var why string
		switch {
		case key == protocol.AttrGrowth: // It is in no table, because only brokers write it.
		case !known:
			why = "Goddard does not know it"
		case kind.Check(values[key]) != nil:
			why = kind.Check(values[key]).Error()
		case kind.understood != nil && !slices.Contains(kind.understood, values[key]):
			why = "only the value " + kind.understood[0] + " turns it on"
		case needed != "" && (values[needed] == "" || exact && values[needed] != want):
			why = "it needs " + kind.needs
		default:
			why = kind.ignored
		}
		if why != "" {
			reasons = append(reasons, fmt.Sprintf("attribute %.100q has no effect: %s", key, why))
		}
	}
	return reasons
}

// MayBeIneffective reports whether changes ("+key") set an attribute that has no effect, unless the topic or group has others already.
func (t Table) MayBeIneffective(changes map[string]string) bool {
	set := map[string]string{}
	for change, value := range changes {
		if key, ok := strings.CutPrefix(change, "+"); ok {
			set[key] = value
		}
	}
	return len(t.Ineffective(set)) > 0
}

func anyText(string) error { return nil }

func anyCase(check func(string) error) func(string) error {
	return func(value string) error { return check(strings.ToLower(value)) }
}

// oneOf allows values, which are in the order in which RocketMQ quotes them.
func oneOf(values ...string) func(string) error {
	return func(value string) error {
		if !slices.Contains(values, value) {
			return fmt.Errorf("%w in set: [%s]", protocol.ErrAttributeValue, strings.Join(values, ", "))
		}
		return nil
	}
}

func number(low, high int64) func(string) error {
	const maxDigits = len("-9223372036854775808") // zeros before a number would be kept, however many
	return func(value string) error {
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil || len(value) > maxDigits {
			return fmt.Errorf("%w a whole number: %.64q", protocol.ErrAttributeValue, value)
		}
		if n < low || n > high {
			return fmt.Errorf("%w in range(%d, %d)", protocol.ErrAttributeValue, low, high)
		}
		return nil
	}
}
