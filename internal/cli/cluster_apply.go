// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// applyFlags holds the flags of the command cluster apply.
type applyFlags struct {
	clusterFlags
	dryRun, force bool
}

func newClusterApply() *cobra.Command {
	var f applyFlags
	cmd := &cobra.Command{
		Use:   "apply FILE",
		Short: "Create and change topics, groups and settings as in a file",
		Long: "Create and change topics, consumer groups and settings as in a YAML or JSON file, and print the changes. With -, the file is\n" +
			"read from standard input. 'goddard cluster export' writes such a file.\n\n" +
			"A key that an entry leaves out gets its default. What the file does not name stays, so nothing is deleted. If the file has a\n" +
			"fault, nothing changes, and the error names the line. Changes that lose messages need --force: fewer queues while they have\n" +
			"unread messages, more queues for writing than for reading, a shorter retention time of a topic, and lower limits of the storage.",
		Example: "  goddard cluster apply cluster.yaml --dry-run\n  goddard cluster apply cluster.yaml",
		RunE: func(cmd *cobra.Command, args []string) error {
			err := f.run(cmd, args[0])
			if faults, ok := errors.AsType[definitions.Faults](err); ok {
				name := args[0]
				if name == "-" {
					name = "standard input"
				}
				return errors.New(faults.In(name) + "\nnothing was changed")
			}
			return f.explain(err)
		},
	}
	f.addWithoutBroker(cmd, "text", "json")
	dryRunFlag(cmd, &f.dryRun)
	cmd.Flags().BoolVar(&f.force, "force", false, "also make changes that lose messages")
	return cmd
}

func readDefinitions(cmd *cobra.Command, path string) (*definitions.File, error) {
	in := cmd.InOrStdin()
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		in = file
	}
	text, err := textfile.ReadAll(in)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return definitions.Parse(text)
}

func (f *applyFlags) run(cmd *cobra.Command, path string) error {
	ctx := cmd.Context()
	file, err := readDefinitions(cmd, path)
	if err != nil {
		return err
	}
	a, done, err := f.open()
	if err != nil {
		return err
	}
	defer done()
	old, err := clusteradmin.ReadDefined(ctx, a, f.target)
	if err != nil {
		return err
	}
	plan, err := file.Plan(old)
	if err != nil {
		return err
	}
	losses := f.losses(ctx, a, old, plan)
	if len(plan.Changes) > 0 { // with losses only to be checked: --force is no remedy for an invalid value
		err := clusteradmin.ApplyDefinitions(ctx, a, f.target, old, &plan.Definitions, f.dryRun || len(losses) > 0)
		if refused, ok := errors.AsType[*clusteradmin.RefusedError](err); ok {
			return plan.Refused(refused)
		}
		if err != nil {
			return err
		}
	}
	if len(losses) > 0 {
		return losses
	}
	warnOfOrder := topicadmin.OrderWarner(ctx, a)
	for _, t := range plan.Topics {
		before, after := old.Topics[t.Config.TopicName], map[string]*protocol.TopicConfig{}
		maps.Copy(after, before)
		for _, b := range t.Brokers {
			after[b] = t.Config
		}
		warnOfDuplicates(cmd, topicadmin.DedupWarning(t.Config.TopicName, before, after))
		warnOfOrder(before, after)
	}
	return f.print(cmd, old, plan)
}

// losses returns the changes that would lose messages, unless --force is given.
func (f *applyFlags) losses(ctx context.Context, a *admin.Conn, old *clusteradmin.Defined, plan *definitions.Plan) (faults definitions.Faults) {
	if f.force {
		return nil
	}
	for _, key := range config.StorageLimits {
		for _, b := range old.Brokers {
			if value, set := plan.Settings[key]; set && lowers(key, old.Running[b][key], value) && len(old.Topics) > 0 {
				faults = append(faults, definitions.Fault{Line: plan.Line("setting", key), Text: fmt.Sprintf(
					"with %s=%s instead of %s, brokers soon delete older messages, whether or not they were consumed: this needs --force", key, value, old.Running[b][key])})
				break
			}
		}
	}
	for _, t := range plan.Topics {
		name, removed := t.Config.TopicName, map[string]int32{}
		for _, b := range t.Brokers {
			if before := old.Topics[name][b]; before != nil && t.Config.ReadQueueNums < before.ReadQueueNums {
				removed[b] = t.Config.ReadQueueNums
			}
		}
		var err error
		if c := t.Config; c.WriteQueueNums > c.ReadQueueNums || c.ReadQueueNums == 0 {
			err = fmt.Errorf("topic %s: nobody could read its messages with %d queues for reading and %d for writing: this needs --force", name, c.ReadQueueNums, c.WriteQueueNums)
		} else if len(removed) > 0 {
			err = nothingUnread(ctx, a, f.target, name, removed)
		}
		if err = cmp.Or(err, keepsAsLong(old, plan, t)); err != nil {
			faults = append(faults, definitions.Fault{Line: plan.Line("topic", name), Text: err.Error()})
		}
	}
	return faults
}

// keepsAsLong returns an error if the attributes of a topic shorten its retention time. Leaving one out can do so, too.
func keepsAsLong(old *clusteradmin.Defined, plan *definitions.Plan, t protocol.TopicDefinition) error {
	for _, b := range t.Brokers {
		before := old.Topics[t.Config.TopicName][b]
		if before == nil || maps.Equal(before.Attributes, t.Config.Attributes) {
			continue
		}
		general := old.Running[b]["fileReservedTime"]
		if next := retentionHours(t.Config, cmp.Or(plan.Settings["fileReservedTime"], general)); next < retentionHours(before, general) {
			return fmt.Errorf("topic %s: with these attributes, brokers soon delete its messages that are older than %s, whether or not they were consumed: this needs --force",
				t.Config.TopicName, counted(next, "hour"))
		}
	}
	return nil
}

// retentionHours returns how long brokers with a value of fileReservedTime keep the messages of a topic.
func retentionHours(cfg *protocol.TopicConfig, general string) int64 {
	if own, err := strconv.ParseInt(cfg.Attributes["reserve.time"], 10, 64); err == nil && own > 0 {
		return own
	}
	if local, err := strconv.ParseInt(cfg.Attributes["tiered.local.time"], 10, 64); err == nil && local >= 0 {
		return math.MaxInt64 // the tiered store keeps them for ever
	}
	hours, _ := strconv.ParseInt(general, 10, 64) // brokers refuse what is not a number
	return hours
}

func (f *applyFlags) print(cmd *cobra.Command, old *clusteradmin.Defined, plan *definitions.Plan) error {
	if f.output.value == "json" {
		return printJSON(cmd.OutOrStdout(), struct {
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
		_, _ = fmt.Fprintln(out, text)
	}
	_, _ = fmt.Fprintf(out, "%s%s, %d unchanged\n", counted(int64(len(plan.Changes)), "change"), map[bool]string{true: " would be made"}[f.dryRun], plan.Unchanged)
	return out.Flush()
}
