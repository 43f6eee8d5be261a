// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"os"

	"github.com/spf13/cobra"
)

// contextFlag is the name of the flag that selects a context for one command.
const contextFlag = "context"

// chosenCluster returns the cluster of a command line: the cluster of --context or of --nameserver, or else the
// DefaultCluster. The keys of a context are never combined with other name servers.
func chosenCluster(cmd *cobra.Command) (NamedCluster, error) {
	flags := cmd.Flags()
	switch {
	case flags.Changed(contextFlag) && flags.Changed("nameserver"):
		return NamedCluster{}, Usagef("--context and --nameserver each choose a cluster: use only one of them")
	case flags.Changed("nameserver"):
		return NamedCluster{NameServers: SplitAddrs(flags.Lookup("nameserver").Value.String())}, nil
	case !flags.Changed(contextFlag):
		return DefaultCluster()
	}
	all, err := ReadContexts()
	if err != nil {
		return NamedCluster{}, err
	}
	named, err := all.Get(flags.Lookup(contextFlag).Value.String())
	return named.IgnoringVariables(), AsUsage(err)
}

// variables reads the environment variables that hold keys and TLS options.
type variables struct {
	// ignored is set for --context. The variables belong to the cluster with which the shell usually works, so they
	// must neither reach another cluster nor turn off its TLS.
	ignored bool
}

func (v variables) get(name string) string {
	if v.ignored {
		return ""
	}
	return os.Getenv(name)
}
