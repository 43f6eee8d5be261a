// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// otherName has, by typed name, the flag with the same meaning. It takes precedence over flags that only look similar.
var otherName = map[string]string{"to": "until", "end": "until", "until": "to"}

// SuggestFlags adds the flags that the user may have meant to the error for an unknown flag of cmd. all is the tree of
// all commands.
func SuggestFlags(all, cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	meant := func(flag string) bool { return resembles(unknown.GetSpecifiedName(), flag) }
	if other := otherName[unknown.GetSpecifiedName()]; cmd.Flags().Lookup(other) != nil {
		meant = func(flag string) bool { return flag == other }
	}
	if unknown.GetSpecifiedShortnames() != "" {
		meant = func(flag string) bool { return abbreviates(all, unknown.GetSpecifiedName(), flag) }
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && meant(f.Name) {
			names = append(names, "--"+f.Name)
		}
	})
	if len(names) == 0 || len(names) > mostSimilar {
		return err
	}
	return fmt.Errorf("%w: did you mean %s?", err, strings.Join(names, " or "))
}

// abbreviates reports whether a letter is the short form of a flag in cmd or in a command below it.
func abbreviates(cmd *cobra.Command, letter, flag string) bool {
	if f := cmd.Flags().Lookup(flag); f != nil && f.Shorthand == letter {
		return true
	}
	return slices.ContainsFunc(cmd.Commands(), func(sub *cobra.Command) bool { return abbreviates(sub, letter, flag) })
}

// resembles reports whether a typed name is the start of a flag, shares a word with it, or differs by a typing error.
func resembles(typed, flag string) bool {
	words := strings.Split(flag, "-")
	shared := slices.ContainsFunc(strings.Split(typed, "-"), func(w string) bool { return slices.Contains(words, w) })
	return shared || strings.HasPrefix(flag, typed) || len(similar(typed, []string{flag})) > 0
}

// WarnOfDetachedValues warns if a command line has "true" or "false" after a flag that takes no separate value. That is
// no error, because the word can be meant as an argument, such as the body of a message.
func WarnOfDetachedValues(cmd *cobra.Command, args []string) {
	for i := 1; i < len(args) && args[i-1] != "--"; i++ {
		name, isFlag := strings.CutPrefix(args[i-1], "--")
		if !isFlag || (args[i] != "true" && args[i] != "false") {
			continue
		}
		if f := cmd.Flags().Lookup(name); f != nil && f.Changed && f.NoOptDefVal != "" {
			cmd.PrintErrf("goddard: %q was taken as an argument; to set the flag, write --%s=%[1]s\n", args[i], name)
		}
	}
}
