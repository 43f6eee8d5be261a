// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// completeTimeout limits how long a shell waits for names.
const completeTimeout = 2 * time.Second

// completeArgs completes the arguments of a command by their names in the usage line: topics, groups, brokers, users and contexts.
func completeArgs(cmd *cobra.Command, args []string, begin string) ([]string, cobra.ShellCompDirective) {
	_, params, _ := strings.Cut(cmd.Use, " ")
	all := parameters(params)
	if len(all) == 0 || len(args) >= len(all) && !all[len(all)-1].repeated {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	p := all[min(len(args), len(all)-1)]
	kind := p.name
	if kind == "NAME" && cmd.Name() != "create" { // It is the name of what the commands of the parent manage.
		kind = strings.ToUpper(cmd.Parent().Name())
	}
	names, ok := completions[kind]
	if !ok {
		return nil, cobra.ShellCompDirectiveDefault // maybe a file
	}
	found := slices.DeleteFunc(names(cmd, args), func(name string) bool { return p.repeated && slices.Contains(args, name) })
	return beginWith(found, begin), cobra.ShellCompDirectiveNoFileComp
}

func beginWith(names []string, begin string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, begin) })
}

// completions returns possible values by the name of an argument. It is empty if the cluster does not respond.
var completions = map[string]func(cmd *cobra.Command, args []string) []string{
	"TOPIC":        topicNames,
	"GROUP":        groupNames,
	"TARGET-GROUP": groupNames,
	"BROKER":       brokerNames,
	"CLIENT": func(cmd *cobra.Command, args []string) (ids []string) {
		query(cmd, func(ctx context.Context, a *admin.Conn) {
			if members, _ := groupadmin.ReadMembers(ctx, a, admin.AllClusters, args[0]); members != nil {
				ids = slices.Sorted(maps.Keys(members.Clients))
			}
		})
		return ids
	},
	"USER": func(cmd *cobra.Command, _ []string) (names []string) {
		query(cmd, func(ctx context.Context, a *admin.Conn) {
			listing, _ := accessadmin.Users(ctx, a, admin.AllClusters)
			for _, u := range listing.Users {
				names = append(names, u.Name)
			}
		})
		return names
	},
	"CONTEXT": func(*cobra.Command, []string) []string {
		c, err := ReadContexts()
		if err != nil {
			return nil
		}
		return slices.Sorted(maps.Keys(c.Contexts))
	},
}

func topicNames(cmd *cobra.Command, _ []string) (names []string) {
	query(cmd, func(ctx context.Context, a *admin.Conn) { names, _ = topicadmin.OwnTopics(ctx, a, "") })
	return names
}

func groupNames(cmd *cobra.Command, _ []string) (names []string) {
	query(cmd, func(ctx context.Context, a *admin.Conn) {
		groups, _ := groupadmin.Groups(ctx, a, admin.AllClusters)
		for name := range groups {
			if !protocol.IsPredefinedGroup(name) && !strings.HasPrefix(name, protocol.SystemGroupPrefix) {
				names = append(names, name)
			}
		}
	})
	slices.Sort(names)
	return names
}

func brokerNames(cmd *cobra.Command, _ []string) (names []string) {
	query(cmd, func(ctx context.Context, a *admin.Conn) {
		names, _ = a.BrokerNames(ctx, admin.AllClusters)
	})
	return names
}

// query calls f with an Admin for the cluster of the command line.
func query(cmd *cobra.Command, f func(ctx context.Context, a *admin.Conn)) {
	c, err := chosenCluster(cmd)
	if err != nil {
		return
	}
	var to Connection
	if to.Use(c) != nil {
		return
	}
	a, err := to.Admin(completeTimeout)
	if err != nil {
		return
	}
	defer func() { _ = a.Close() }()
	ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
	defer cancel()
	f(ctx, a)
}

// AsksForCompletion reports whether a command line comes from the completion script of a shell.
func AsksForCompletion(args []string) bool {
	return slices.Contains(args, cobra.ShellCompRequestCmd) || slices.Contains(args, cobra.ShellCompNoDescRequestCmd)
}

// CompleteFlags adds shell completion to the flags of cmd and of all commands below cmd.
//
// Call CompleteFlags only if a shell asks for completion. Cobra keeps these flags in a global map, so the commands are
// never freed. A test that runs thousands of commands in one process would need gigabytes.
func CompleteFlags(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		CompleteFlags(sub)
	}
	completeFlag(cmd, "topic", "TOPIC")
	completeFlag(cmd, "group", "GROUP")
	completeFlag(cmd, "to-group", "GROUP")
	completeFlag(cmd, "broker", "BROKER")
	completeFlag(cmd, contextFlag, "CONTEXT")

	output := cmd.Flags().Lookup("output")
	if output == nil {
		return
	}
	if format, ok := output.Value.(*render.Format); ok {
		formats := cobra.FixedCompletions(format.Allowed, cobra.ShellCompDirectiveNoFileComp)
		_ = cmd.RegisterFlagCompletionFunc(output.Name, formats)
	}
}

// completeFlag completes the value of a flag as an argument with that name.
func completeFlag(cmd *cobra.Command, flag, name string) {
	if cmd.Flags().Lookup(flag) == nil {
		return
	}
	_ = cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, args []string, begin string) ([]string, cobra.ShellCompDirective) {
		return beginWith(completions[name](cmd, args), begin), cobra.ShellCompDirectiveNoFileComp
	})
}
