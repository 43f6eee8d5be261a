// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
	"github.com/goddard-mq/goddard/internal/cli/provision"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// applyFlags holds the flags of the command cluster apply.
type applyFlags struct {
	command.ClusterFlags
	confirm command.Confirmation
	dryRun  bool
}

func newClusterApply() *cobra.Command {
	var f applyFlags
	cmd := &cobra.Command{
		Use:   "apply FILE",
		Short: "Create and change topics, groups and settings as in a file",
		Long: "Create and change topics, consumer groups and settings as in a YAML or JSON file, and print the\n" +
			"changes. With -, the file is read from standard input. 'goddard cluster export' writes such a file.\n" +
			"A user in the file gets exactly its rights and its role.\n\n" +
			"A key that an entry leaves out gets its default value. Topics, groups and settings that the file\n" +
			"does not name stay as they are, so nothing is deleted. If the file has a mistake, nothing changes,\n" +
			"and the error names the line. Removed queues stay readable until they are consumed.\n\n" +
			"These changes need --force: a retention time or size limit that removes unread messages, more write\n" +
			"queues than read queues, fewer read queues of a compacted topic, a change that moves the keys of an\n" +
			"ordered topic that is in use, and a setting that stops sends. So does leaving out a key that gives\n" +
			"order, deduplication, a retention time or deliver.to=all, and so do wider rights, another key or the\n" +
			"enabling of a user that exists.",
		Example: "  goddard cluster apply cluster.yaml --dry-run\n  goddard cluster apply cluster.yaml",
		RunE: func(cmd *cobra.Command, args []string) error {
			command.BeginWork(cmd)
			err := f.run(cmd, args[0])
			if faults, ok := errors.AsType[definitions.Faults](err); ok {
				name := args[0]
				if name == "-" {
					name = "standard input"
				}
				return errors.New(faults.In(name) + "\nnothing was changed")
			}
			return f.Explain(err)
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	command.DryRunFlag(cmd, &f.dryRun)
	cmd.Flags().BoolVar(&f.confirm.Yes, "force", false, "also make changes that lose messages, remove a protection or give a user more rights")
	cmd.Flags().BoolVarP(&f.confirm.Yes, "yes", "y", false, "the same as --force")
	return cmd
}

func readDefinitions(cmd *cobra.Command, path string) (*definitions.File, error) {
	if path == "-" {
		return definitions.Read(cmd.InOrStdin(), path)
	}
	return definitions.ReadFile(path)
}

func (f *applyFlags) run(cmd *cobra.Command, path string) error {
	ctx := cmd.Context()
	file, err := readDefinitions(cmd, path)
	if err != nil {
		return err
	}
	a, done, err := f.Open()
	if err != nil {
		return err
	}
	defer done()
	old, err := clusteradmin.ReadDefined(ctx, a, f.Target)
	if err != nil {
		return err
	}
	plan, err := file.Plan(old)
	if err != nil {
		return err
	}
	users, err := provision.PlanUsers(ctx, a, f.Target, file)
	if err != nil {
		return err
	}
	userChanges := slices.Concat(users.Missing, users.Differing) // A new administrator comes before the demotion of the last one.
	plan.Unchanged += users.Unchanged
	for _, u := range userChanges {
		plan.Changes = append(plan.Changes, u.Change)
	}
	if err := f.define(cmd, a, old, plan); err != nil {
		if f.dryRun && (errors.As(err, new(unforcedError)) || protocol.NeedsForce(err)) {
			return cmp.Or(f.print(cmd, old, plan), err)
		}
		return err
	}
	for line := range strings.Lines(users.Warnings.In(path)) {
		a.Notice("%s", strings.TrimSpace(line))
	}
	if !f.dryRun {
		if err := provision.ChangeUsers(ctx, a, f.Target, userChanges); err != nil {
			return fmt.Errorf("topics, groups and settings are as in the file, but not all users: %w", err)
		}
	}
	return f.print(cmd, old, plan)
}

// unforcedError is the refusal of a valid file that needs --force.
type unforcedError struct{ error }

func (e unforcedError) Unwrap() error { return e.error }

// define applies the settings, topics and groups of a file, or with --dry-run checks them. It changes nothing unless
// all changes are confirmed, also those of users.
func (f *applyFlags) define(cmd *cobra.Command, a *admin.Conn, old *clusteradmin.Defined, file *definitions.Plan) error {
	if len(file.Changes) == 0 {
		return nil
	}
	define := &change.Define{Old: old, New: &file.Definitions, Raised: objectionsIn(file)}
	plan, err := f.confirm.Plan(cmd, a, f.Target, define)
	if err != nil {
		return err
	}
	unconfirmed := plan.Check()
	if f.dryRun || unconfirmed != nil { // An invalid value comes first, because --force is no remedy for it.
		err = define.Try(cmd.Context(), plan)
	} else {
		_, err = plan.Apply(cmd.Context())
	}
	if refused, ok := errors.AsType[*clusteradmin.RefusedError](err); ok {
		return file.Refused(refused)
	}
	objects := unconfirmed != nil && len(define.Objections) > 0
	if err != nil && (!objects || !protocol.NeedsForce(err)) {
		return err
	}
	if objects {
		return unforcedError{faultsOf(file, define.Objections, plan)}
	}
	if unconfirmed != nil {
		return unforcedError{fmt.Errorf("%w: this needs --force", unconfirmed)}
	}
	plan.Costs().Without(change.Objected).Notify(a)
	return nil
}

// objectionsIn returns the changes in a file that need consent, whatever the brokers say.
func objectionsIn(file *definitions.Plan) (all []change.Objection) {
	seen := map[string]bool{} // A change repeats if its object differs between broker groups.
	for _, c := range file.Changes {
		text := protocol.Say("%s %s %s", c.Kind, c.Name, c.Objection)
		if c.Objection != "" && !seen[text.String()] {
			seen[text.String()] = true
			all = append(all, change.Objection{What: c.Kind, Name: c.Name, Warning: safety.Warning{Kind: change.Objected, Phrase: text}})
		}
	}
	return all
}

// faultsOf returns the objections with their lines in the file, followed by the losses that --force would also accept.
func faultsOf(file *definitions.Plan, objections []change.Objection, plan *change.Plan) (faults definitions.Faults) {
	for _, o := range objections {
		text := o.String() + ": this needs --force"
		if o.Kind == safety.Unread || o.Kind == safety.Unchecked {
			text = command.RefuseLoss(safety.Warnings{o.Warning}).Error()
		}
		faults = append(faults, definitions.Fault{Line: file.Line(o.What, o.Name), Text: text})
	}
	for _, w := range plan.Reasons().Without(change.Objected) {
		faults = append(faults, definitions.Fault{Text: w.String() + ": this needs --force"})
	}
	return faults
}

func (f *applyFlags) print(cmd *cobra.Command, old *clusteradmin.Defined, plan *definitions.Plan) error {
	if f.Output.Value == "json" {
		return render.PrintJSON(cmd.OutOrStdout(), struct {
			DryRun    bool                 `json:"dryRun"`
			Changes   []definitions.Change `json:"changes"`
			Unchanged int                  `json:"unchanged"`
		}{f.dryRun, append([]definitions.Change{}, plan.Changes...), plan.Unchanged})
	}
	would := ""
	if f.dryRun {
		would = "would be "
	}
	out := bufio.NewWriter(cmd.OutOrStdout()) // Flush returns its errors
	for _, c := range plan.Changes {
		text := c.Kind + " " + c.Name + " " + would + "changed"
		if c.New {
			text = c.Kind + " " + c.Name + " " + would + "created"
		}
		if len(c.Brokers) > 0 && !slices.Equal(c.Brokers, old.Brokers) {
			text += " at " + strings.Join(c.Brokers, ", ")
		}
		if c.Text != "" {
			text += ": " + c.Text
		}
		if own := old.Others[c.Name]; c.Kind == "setting" && len(own) > 0 {
			text += "; set separately at " + strings.Join(slices.Sorted(maps.Keys(own)), ", ")
		}
		_, _ = render.Fprintln(out, text)
	}
	_, _ = render.Fprintf(out, "%s%s, %d unchanged\n", render.Counted(int64(len(plan.Changes)), "change"), map[bool]string{true: " would be made"}[f.dryRun], plan.Unchanged)
	return out.Flush()
}
