// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/access/namespace"
)

// namespaceFlag is the name of the flag that selects a namespace.
const namespaceFlag = "namespace"

// AddNamespace adds --namespace to a command, or to all commands below it. Before such a command runs, the topics and
// groups in its arguments and flags get their full names. A command that lists or searches must also leave out what is
// not in NamespaceOf(cmd).
func AddNamespace(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		AddNamespace(sub)
	}
	if cmd.HasSubCommands() {
		return
	}
	cmd.Flags().String(namespaceFlag, "",
		"`name` of the namespace of all topics and groups: orders then means NAME%orders (default: that of the context)")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		name := NamespaceOf(cmd)
		if name == "" {
			return run(cmd, args)
		}
		if err := CheckNamespace(name); err != nil {
			return err
		}
		if err := fullFlags(cmd.Flags(), name); err != nil {
			return err
		}
		return run(cmd, fullArguments(cmd, name, args))
	}
}

// notOfContext is the annotation of a flag that takes no value from a context.
const notOfContext = "goddard_not_of_context"

// AddExplicitNamespace adds --namespace to a command for which the namespace of a context does not count.
func AddExplicitNamespace(cmd *cobra.Command, usage string) {
	cmd.Flags().String(namespaceFlag, "", usage+" (that of a context does not count)")
	cmd.Flags().Lookup(namespaceFlag).Annotations = map[string][]string{notOfContext: {}}
}

// ExplicitNamespace returns the value of that flag, or a UsageError. An empty value is invalid, because a script with
// an unset variable would otherwise work on the whole cluster.
func ExplicitNamespace(cmd *cobra.Command) (string, error) {
	if !cmd.Flags().Changed(namespaceFlag) {
		return "", nil
	}
	return NamespaceOf(cmd), CheckNamespace(NamespaceOf(cmd))
}

// NamespaceOf returns the namespace of a command that runs, from --namespace or from the context, or "".
func NamespaceOf(cmd *cobra.Command) string {
	if flag := cmd.Flags().Lookup(namespaceFlag); flag != nil {
		return flag.Value.String()
	}
	return ""
}

// InNamespace reports whether a topic or group belongs to the namespace of the command. Without a namespace, all do.
func InNamespace(cmd *cobra.Command, name string) bool {
	return namespace.Contains(NamespaceOf(cmd), name)
}

// CheckNamespace returns a UsageError for an invalid value of --namespace.
func CheckNamespace(name string) error {
	if namespace.Check(name) != nil {
		return Usagef("--namespace=%.80q: want 1 to %d letters, digits or the characters _ - |, and no system name",
			name, namespace.MaxLength)
	}
	return nil
}

// useNamespace gives a command the namespace of a context, unless --namespace is on the command line.
func useNamespace(cmd *cobra.Command, named NamedCluster) error {
	flag := cmd.Flags().Lookup(namespaceFlag)
	if flag == nil || flag.Changed || flag.Annotations[notOfContext] != nil {
		return nil
	}
	return flag.Value.Set(named.Namespace)
}

// fullArguments returns the arguments of a command with full names. The usage line tells which of them are names.
func fullArguments(cmd *cobra.Command, name string, args []string) []string {
	_, usage, _ := strings.Cut(cmd.Use, " ")
	all := parameters(usage)
	args = slices.Clone(args)
	for i := range args {
		switch all[min(i, len(all)-1)].name {
		case "TOPIC", "GROUP", "TARGET-GROUP":
			args[i] = namespace.Full(name, args[i])
		case "RESOURCE":
			args[i] = fullResource(name, args[i])
		}
	}
	return args
}

// namingFlags holds the flags whose values contain the name of a topic or group. For each flag, it has the function
// that gives a value its namespace.
var namingFlags = map[string]func(namespace, value string) string{
	"topic":     namespace.Full,
	"group":     namespace.Full,
	"to-group":  namespace.Full,
	"lane-of":   namespace.Full,
	"produce":   namespace.Full,
	"consume":   namespace.Full,
	"resource":  fullResource,
	"attribute": fullAttribute,
}

// fullFlags gives full names to the values of flags.
func fullFlags(flags *pflag.FlagSet, name string) error {
	for key, full := range namingFlags {
		flag := flags.Lookup(key)
		if flag == nil || !flag.Changed {
			continue
		}
		var err error
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			values := list.GetSlice()
			for i := range values {
				values[i] = full(name, values[i])
			}
			err = list.Replace(values)
		} else if flag.Value.Type() == "string" {
			err = flag.Value.Set(full(name, flag.Value.String()))
		}
		if err != nil {
			return fmt.Errorf("--%s: %w", key, err)
		}
	}
	return nil
}

// fullResource gives a namespace to a resource of access control, such as Topic:orders.
func fullResource(name, resource string) string {
	kind, short, _ := strings.Cut(strings.TrimSpace(resource), ":")
	if !strings.EqualFold(kind, "Topic") && !strings.EqualFold(kind, "Group") {
		return resource
	}
	return kind + ":" + namespace.Full(name, short)
}

// fullAttribute gives a namespace to the value of an attribute KEY=VALUE, if that value is a name.
func fullAttribute(name, attribute string) string {
	key, value, found := strings.Cut(attribute, "=")
	if !found {
		return attribute
	}
	return key + "=" + namespace.FullAttribute(name, key, value)
}
