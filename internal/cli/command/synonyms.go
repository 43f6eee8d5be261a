// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// AcceptSynonyms makes --max and --limit mean the same, in each command below cmd that declares only one of them.
func AcceptSynonyms(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		addSynonym(sub.Flags(), "max", "limit")
		addSynonym(sub.Flags(), "limit", "max")
		AcceptSynonyms(sub)
	}
}

// addSynonym gives a flag a second name, if the flag exists and that name is free.
func addSynonym(flags *pflag.FlagSet, declared, synonym string) {
	if flags.Lookup(declared) == nil || flags.Lookup(synonym) != nil {
		return
	}
	normalize := flags.GetNormalizeFunc()
	flags.SetNormalizeFunc(func(flags *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == synonym {
			name = declared
		}
		return normalize(flags, name)
	})
}
