// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hints

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Hint is the advice for some commands or flags that users type out of habit.
type Hint struct {
	// At lists our commands in which the flags are typed, separated by commas. It is "" in a hint about commands.
	At string
	// Typed lists the flags or the commands, separated by commas. The last word of a command that we lack may be
	// followed by one further word, which can be anywhere in the rest of the command line.
	Typed string
	// Advice says what to do instead. It has commands in single quotes. Each other flag in it is one of At.
	Advice string
	// When is set for a flag that exists with another meaning. It reports whether the flag looks mistaken. value is
	// the text after the flag.
	When func(flags *pflag.FlagSet, value string) bool
	// Warns is true if the command can succeed despite the mistake. Other flags get their hint only after a failure.
	Warns bool
	// Refuses is true if the command must not run, because the mistake could not be undone.
	Refuses bool
}

// Split returns the items of Hint.At or Hint.Typed.
func Split(list string) []string { return strings.Split(list, ", ") }

// For returns the hints for a command line that has run. cmd is the command that cobra has found for args.
func For(cmd *cobra.Command, args []string, failed bool) []string {
	path := strings.Fields(cmd.CommandPath())[1:]
	if cmd.HasSubCommands() {
		return forCommand(path, args)
	}
	var found []string
	table := slices.DeleteFunc(Table(), func(h Hint) bool {
		return !slices.Contains(Split(h.At), strings.Join(path, " ")) || (!failed && !h.Warns)
	})
	for typed := range typedFlags(cmd.Flags(), args) {
		for _, h := range table {
			if text := h.forFlag(cmd.Flags(), typed); text != "" && !slices.Contains(found, text) {
				found = append(found, text)
			}
		}
	}
	return found
}

// Check returns an error if a command line, whose flags are parsed, has a mistake that is refused. For then has the advice.
func Check(cmd *cobra.Command, args []string) error {
	path := strings.Join(strings.Fields(cmd.CommandPath())[1:], " ")
	for _, h := range ambiguousFlags() {
		if !h.Refuses || h.At != path {
			continue
		}
		for typed := range typedFlags(cmd.Flags(), args) {
			if h.forFlag(cmd.Flags(), typed) != "" {
				return fmt.Errorf("%s %s is ambiguous, so nothing was done", typed.name, typed.value)
			}
		}
	}
	return nil
}

// forCommand returns the first hint for the word that follows path in args.
func forCommand(path, args []string) []string {
	var words []string
	for i, arg := range args {
		isValue := i > 0 && strings.HasPrefix(args[i-1], "-") && !strings.Contains(args[i-1], "=")
		if !isValue && !strings.HasPrefix(arg, "-") {
			words = append(words, strings.TrimSuffix(arg, ".sh"))
		}
	}
	known := len(path) + 1
	if len(words) < known {
		return nil
	}
	for _, h := range Table() {
		for _, typed := range Split(h.Typed) {
			want := strings.Fields(typed)
			if h.At != "" || len(want) < known || !slices.Equal(want[:known], words[:known]) {
				continue
			}
			if len(want) == known || slices.Contains(args, want[known]) {
				return []string{fmt.Sprintf("instead of '%s', %s", typed, h.Advice)}
			}
		}
	}
	return nil
}

// forFlag returns the text of the hint if it applies to a flag, and otherwise "".
func (h Hint) forFlag(flags *pflag.FlagSet, typed typedFlag) string {
	switch {
	case !slices.Contains(Split(h.Typed), typed.name):
	case typed.ours == nil && h.When == nil:
		return fmt.Sprintf("instead of %s, %s", typed.name, h.Advice)
	case typed.ours != nil && h.When != nil && h.When(flags, typed.value):
		return fmt.Sprintf("%s means --%s in this command: %s", typed.name, typed.ours.Name, h.Advice)
	}
	return ""
}

// typedFlag is a flag in a command line.
type typedFlag struct {
	name  string      // It includes the dashes.
	value string      // It is the attached text or else the next word, even if the flag takes no value.
	ours  *pflag.Flag // It is nil if the command has no such flag.
}

// typedFlags returns the flags in args. Unlike the parser, it continues after an unknown flag.
func typedFlags(flags *pflag.FlagSet, args []string) iter.Seq[typedFlag] {
	return func(yield func(typedFlag) bool) {
		for i := 0; i < len(args) && args[i] != "--"; i++ {
			arg := args[i]
			var f typedFlag
			var attached bool
			switch {
			case strings.HasPrefix(arg, "--"):
				f.name, f.value, attached = strings.Cut(arg, "=")
				f.ours = flags.Lookup(f.name[2:])
			case strings.HasPrefix(arg, "-") && len(arg) > 1:
				f.name = arg[:2]
				f.value = strings.TrimPrefix(arg[2:], "=")
				f.ours = flags.ShorthandLookup(arg[1:2])
				attached = len(arg) > 2
			default:
				continue
			}
			if !attached && i+1 < len(args) {
				f.value = args[i+1]
				if f.ours != nil && f.ours.NoOptDefVal == "" {
					i++ // The next word is a value, even if it looks like a flag.
				}
			}
			if !yield(f) {
				return
			}
		}
	}
}
