// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"fmt"
	"path"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagGroup is a section of the help of 'goddard server'.
type flagGroup struct {
	title string
	names string // The names are separated by spaces. A * stands for any text.
}

// serverFlagGroups returns the sections in the order of the help. Each flag must be in one of them.
func serverFlagGroups() []flagGroup {
	return []flagGroup{
		{"Usual flags", "dev data listen advertise join auth apply help"},
		{"Settings", "config set print-config memory proxy-config ignore-setting"},
		{"Cluster", "cluster-key-* replicas groups rack nameserver"},
		{"Ports", "*-listen kafka-advertise listener console"},
		{"Security", "first-key-file grpc-cert-file grpc-key-file remote-pprof public-metrics"},
		{"Logging", "log-*"},
		{"Single sign-on for the console", "oidc-*"},
		{"Mirror of another cluster", "mirror mirror-*"},
	}
}

// flags returns the flags of the group, in the order of its names.
func (g flagGroup) flags(all *pflag.FlagSet) *pflag.FlagSet {
	chosen := pflag.NewFlagSet("", pflag.ContinueOnError)
	chosen.SortFlags = false
	for pattern := range strings.FieldsSeq(g.names) {
		all.VisitAll(func(flag *pflag.Flag) {
			if matches, _ := path.Match(pattern, flag.Name); matches {
				chosen.AddFlag(flag)
			}
		})
	}
	return chosen
}

// helpColumns is the width at which the descriptions of flags are wrapped.
const helpColumns = 110

// printServerUsage prints what follows the description in the help. It uses no template, because cobra's templates
// would keep the linker from removing unused methods.
func printServerUsage(cmd *cobra.Command) error {
	var text strings.Builder
	fmt.Fprintf(&text, "Usage:\n  %s\n\nExamples:\n%s\n", cmd.UseLine(), cmd.Example)
	for _, group := range serverFlagGroups() {
		fmt.Fprintf(&text, "\n%s:\n%s", group.title, group.flags(cmd.Flags()).FlagUsagesWrapped(helpColumns))
	}
	_, err := fmt.Fprint(cmd.OutOrStderr(), text.String())
	return err
}
