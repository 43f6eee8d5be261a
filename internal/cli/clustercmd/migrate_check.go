// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/cluster/migration"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
)

func newMigrateCheck() *cobra.Command {
	var f command.ClusterFlags
	var accepted []string
	var file string
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Show how to move each broker group, and what would not carry over",
		Long: "Read a running RocketMQ cluster, and change nothing. For each broker group, list what would not\n" +
			"carry over to Goddard, and print the way to move the group with its commands.\n\n" +
			"The command also names the consumer groups that could stop sends or deliveries with Goddard's defaults.\n\n" +
			"The exit code is 1 if a group would lose something, if its disk holds less than the retention time, if\n" +
			"a value would stop Goddard's start, or if a broker does not respond.",
		Example: "  goddard migrate check -n ns1:9876 --config conf/broker.conf",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			holds, fileFault := checkBrokerFile(file)
			if !holds {
				accepted = append(accepted, "small-disk")
			}
			plans, err := clusteradmin.PlanMigration(cmd.Context(), a, f.Target, accepted...)
			faults := []error{fileFault, f.Explain(err)}
			for _, p := range plans {
				if f.Output.Value == "json" {
					err = render.PrintJSON(cmd.OutOrStdout(), p)
				} else {
					err = printMigrationPlan(cmd.OutOrStdout(), p)
				}
				if err != nil {
					return err
				}
				if !p.Ready {
					faults = append(faults, fmt.Errorf("%s is not ready to move: follow the steps for each loss", p.Group))
				}
				faults = append(faults, checkValues(p))
			}
			if len(plans) > 0 {
				stalls, err := safety.StallsWithDefaults(cmd.Context(), a, f.Target)
				stalls.Notify(a)
				if err != nil {
					a.Notice("not all consumer groups were checked: %v", err)
				}
			}
			return errors.Join(faults...)
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	addAcceptFlag(cmd, &accepted)
	cmd.Flags().StringVar(&file, "config", "", "also check the values in this configuration `file` of a broker")
	return cmd
}

// checkBrokerFile returns the errors with which a configuration file would stop the start of a broker, and whether that
// broker would hold unread messages. The name may be "".
func checkBrokerFile(name string) (holds bool, err error) {
	if name == "" {
		return true, nil
	}
	layer, err := config.File(name)
	if err != nil {
		return true, err
	}
	cfg := node.Defaults(false, true)
	_, err = config.Load(cfg.Targets(), layer)
	return cfg.Broker.Store.Retention.HoldUnread, err
}

// checkValues returns the errors with which the settings of a Java broker's data would stop the start of a broker.
func checkValues(p *migration.Plan) (faults error) {
	if p.Source == nil {
		return nil
	}
	cfg := node.Defaults(false, true)
	for _, key := range config.DataKeys() {
		if value := p.Source.Settings[key]; value != "" {
			if _, err := config.Read(cfg.Broker, config.FromFile, config.KV{Key: key, Value: value}); err != nil {
				faults = errors.Join(faults, fmt.Errorf("%s: Goddard does not start with %w", p.Group, err))
			}
		}
	}
	return faults
}

func printMigrationPlan(w io.Writer, p *migration.Plan) error {
	lines := []string{fmt.Sprintf("%s of %s: the master %s runs %s", p.Group, p.Cluster, p.Master, p.Runs)}
	if p.Source != nil {
		lines = append(lines, fmt.Sprintf("way: %s (possible: %s)", p.Way, joinWays(p.Ways)))
		for _, f := range p.Findings {
			if f.Severity == migration.Impossible {
				f.Steps = nil // they lead to this command
			}
			lines = append(lines, strings.Split(fmt.Sprintf("%s (%s) %s", f.Severity, joinWays(f.Ways), f), "\n")...)
		}
		if len(p.Findings.For(p.Way)) == 0 {
			lines = append(lines, "everything carries over")
		}
		lines = append(lines, "commands:")
		for _, command := range p.Commands {
			lines = append(lines, "  "+command)
		}
	}
	for i, line := range lines {
		lines[i] = render.Readable(line)
	}
	_, err := render.Fprintf(w, "%s\n\n", render.Lines(strings.Join(lines, "\n  ")))
	return err
}

func joinWays(ways []migration.Way) string {
	names := make([]string, len(ways))
	for i, way := range ways {
		names[i] = string(way)
	}
	return strings.Join(names, ", ")
}
