// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newGroupCreate() *cobra.Command {
	var f command.ClusterFlags
	var s groupSettings
	var ifNotExists bool
	cmd := &cobra.Command{
		Use:   "create GROUP...",
		Short: "Create consumer groups on all brokers of a cluster",
		Long: "Create consumer groups on all brokers of a cluster.\n\n" +
			"If this fails at some brokers, repeat it: a group with the same settings is created where it is\n" +
			"missing.\n\n" +
			"A group with the attribute lite.bind.topic is orderly, unless you add --orderly=false.\n\n" +
			"With --lane-of, the group is a lane for a canary release: it gets the messages that --lane-filter or\n" +
			"--lane-percent selects, and its base group gets the others. A lane begins with the retries and the\n" +
			"order of its base. Creating it needs the right to change the base.",
		Example: "  goddard group create billing --retry-max 5\n" +
			"  goddard group create billing-canary --lane-of billing --lane-filter \"env = 'canary'\"",
		RunE: func(cmd *cobra.Command, groups []string) error {
			if err := s.lane.check(cmd.Flags()); err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			var errs []error
			for _, group := range groups {
				errs = append(errs, f.Explain(createGroup(cmd, a, &f, &s, group, ifNotExists)))
			}
			return command.WithRights(errors.Join(errs...), ChangeRights)
		},
	}
	f.AddTo(cmd)
	s.addTo(cmd.Flags())
	s.confirm.AddForcing(cmd, forceUsage)
	cmd.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed if the group exists already")
	return cmd
}

func createGroup(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags, s *groupSettings, group string, ifNotExists bool) error {
	cfg := protocol.NewSubscriptionGroupConfig(group)
	if s.lane.base != "" {
		var err error
		if cfg, err = groupadmin.NewLane(cmd.Context(), a, f.Target, group, s.lane.base); err != nil {
			return err
		}
	}
	inherited := cfg.Attributes
	if err := s.apply(cmd.Flags(), cfg); err != nil {
		return err
	}
	if cfg.Attributes["+lite.bind.topic"] != "" && !cmd.Flags().Changed("orderly") {
		cfg.ConsumeMessageOrderly = true // Otherwise a push consumer handles the messages of a lite topic concurrently.
	}
	for change, value := range inherited {
		if _, given := cfg.Attributes[change]; !given {
			cfg.Attributes[change] = value
		}
	}
	ctx := admin.Force(cmd.Context(), s.confirm.Yes)
	brokers, err := groupadmin.CreateGroup(ctx, a, f.Target, cfg)
	switch _, exists := errors.AsType[*topicadmin.ExistsError](err); {
	case !exists:
		if len(brokers) > 0 {
			retryWarnings(cmd, a, f.Target, cfg).Notify(a)
		}
		return errors.Join(command.ReportDone(cmd, f.Output.Value, "created", group, brokers, ": "+groupText(cfg)), err)
	case ifNotExists:
		return nil
	}
	return fmt.Errorf("%w: use 'goddard group update' to change it", err)
}
