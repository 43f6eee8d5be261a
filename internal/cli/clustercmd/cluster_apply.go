// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
)

// applyFlags holds the flags of the command cluster apply.
type applyFlags struct {
	command.ClusterFlags
	confirm                 command.Confirmation
	dryRun, exitCode, prune bool
}

func newClusterApply() *cobra.Command {
	var f applyFlags
	cmd := &cobra.Command{
		Use:   "apply FILE",
		Short: "Make a cluster or a namespace what a file says",
		Long: "Create and change topics, consumer groups, settings, limits of namespaces, quotas and users as in a YAML\n" +
			"or JSON file, and print the changes. With -, the file is read from standard input.\n" +
			"'goddard cluster export' writes such a file. A user in the file gets exactly its rights and its role.\n\n" +
			"A key that an entry leaves out gets its default value. Without --prune, what the file does not name\n" +
			"stays as it is. If the file has a mistake, nothing changes, and the error names the line.\n" +
			"Removed queues stay readable until they are consumed.\n\n" +
			"These changes need --force: a retention time or size limit that removes unread messages, more write\n" +
			"queues than read queues, fewer read queues of a compacted topic, a change that moves the keys of an\n" +
			"ordered topic that is in use, and a setting or limit that stops sends. So does leaving out a key that gives\n" +
			"order, deduplication, a retention time, a limit or deliver.to=all, and so do wider rights, another key\n" +
			"or the enabling of a user that exists.",
		Example: "  goddard cluster apply cluster.yaml --dry-run\n  goddard cluster apply cluster.yaml\n" +
			"  goddard cluster apply media.yaml --namespace media --prune --dry-run --exit-code",
		RunE: func(cmd *cobra.Command, args []string) error {
			team, err := command.ExplicitNamespace(cmd)
			switch {
			case err != nil:
				return err
			case f.prune && team == "":
				return command.Usagef("--prune works within one namespace: name it with --namespace")
			case f.exitCode && !f.dryRun:
				return command.Usagef("--exit-code needs --dry-run")
			}
			command.BeginWork(cmd)
			return f.explain(f.run(cmd, args[0], definitions.Options{Namespace: team}), args[0])
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	command.AddExplicitNamespace(cmd, "`name` of the namespace that the file describes; nothing outside of it changes")
	command.DryRunFlag(cmd, &f.dryRun)
	cmd.Flags().BoolVar(&f.exitCode, "exit-code", false, "with --dry-run: exit with 3 if anything would change")
	cmd.Flags().BoolVar(&f.prune, "prune", false, "remove what the namespace has and the file lacks; without a terminal, that needs --force")
	cmd.Flags().BoolVar(&f.confirm.Yes, "force", false, "also make changes that lose messages, remove a protection or give a user more rights")
	cmd.Flags().BoolVarP(&f.confirm.Yes, "yes", "y", false, "the same as --force")
	return cmd
}

// explain adds the name of the file to its mistakes, and a remedy to other errors.
func (f *applyFlags) explain(err error, path string) error {
	faults, ok := errors.AsType[definitions.Faults](err)
	if !ok {
		return f.Explain(err)
	}
	if path == "-" {
		path = "standard input"
	}
	if errors.Is(err, command.ErrDrift) {
		return fmt.Errorf("%s\n%w", faults.In(path), command.ErrDrift)
	}
	return errors.New(faults.In(path) + "\nnothing was changed")
}

func readDefinitions(cmd *cobra.Command, path string, o definitions.Options) (*definitions.File, error) {
	if path == "-" {
		return definitions.Read(cmd.InOrStdin(), path, o)
	}
	return definitions.ReadFile(path, o)
}

func (f *applyFlags) run(cmd *cobra.Command, path string, o definitions.Options) error {
	file, err := readDefinitions(cmd, path, o)
	if err != nil {
		return err
	}
	a, done, err := f.Open()
	if err != nil {
		return err
	}
	defer done()
	if file.NeedsNamespaces() {
		defer f.WarnIfNamespacesOff(cmd) // The file may turn them on.
	}
	p := &applyPlan{applyFlags: f, cmd: cmd, a: a}
	if err := p.compare(file, path); err != nil {
		return err
	}
	err = p.check()
	if f.dryRun {
		return p.endDryRun(err)
	}
	if err != nil {
		return err
	}
	if err := p.confirmPruning(file.Namespace); err != nil {
		return err
	}
	if err := p.execute(); err != nil {
		return err
	}
	return p.print(false)
}
