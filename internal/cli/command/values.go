// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// ParseValues lets package textvalue read all durations and numbers in the flags of cmd and of the commands below it.
func ParseValues(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		switch f.Value.Type() {
		case "duration", "float64", "int", "int32", "int64", "uint", "uint32":
			f.Value = typedValue{f.Value}
			if f.DefValue == "0s" {
				f.DefValue = "0" // which the help leaves out
			}
		}
	})
	for _, sub := range cmd.Commands() {
		ParseValues(sub)
	}
}

// typedValue passes a value to pflag in Go's syntax.
type typedValue struct{ pflag.Value }

func (v typedValue) Set(text string) error {
	var parsed any
	var err error
	switch v.Type() {
	case "duration":
		parsed, err = textvalue.Duration(text)
	case "float64":
		parsed, err = textvalue.Float(text)
	case "int32":
		parsed, err = textvalue.Int(text, 32)
	default:
		parsed, err = textvalue.Int(text, 64)
	}
	if err != nil {
		if _, whole := parsed.(int64); whole && !isDigits(text) {
			// The error of textvalue has an example, which may be outside the range of this flag.
			return errors.New("want a whole number, without fraction, unit or separators")
		}
		return err
	}
	if d, ok := parsed.(time.Duration); ok && d < 0 {
		return errors.New("a duration cannot be negative")
	}
	if v.Value.Set(fmt.Sprint(parsed)) != nil {
		return strconv.ErrRange
	}
	return nil
}

// isDigits reports whether text is a decimal number of any size, with or without a sign.
func isDigits(text string) bool {
	digits := strings.TrimPrefix(text, "-")
	return digits != "" && strings.Trim(digits, "0123456789") == ""
}

// ParseTime parses a time, or a duration before now.
func ParseTime(text string, now time.Time) (time.Time, error) {
	return textvalue.Clock{Now: now}.Time(text)
}

// ParseBounds parses --from and --until. The result for "" is the zero time.
func ParseBounds(since, until string, clock textvalue.Clock) (from, to time.Time, err error) {
	if since != "" {
		if from, err = clock.Time(since); err != nil {
			return from, to, fmt.Errorf("--from %s: %w", since, err)
		}
	}
	if until != "" {
		if to, err = clock.End(until); err != nil {
			return from, to, fmt.Errorf("--until %s: %w", until, err)
		}
	}
	if err := textvalue.CheckRange(from, to); err != nil {
		return from, to, fmt.Errorf("--from %s --until %s: %w", since, until, err)
	}
	return from, to, nil
}
