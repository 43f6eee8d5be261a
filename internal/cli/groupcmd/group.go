// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func NewGroup() *cobra.Command {
	cmd := &cobra.Command{Use: "group", Short: "Create, list, describe, check, change and delete consumer groups"}
	cmd.AddCommand(newGroupCreate(), newGroupUpdate(), newGroupList(), newGroupDescribe(), newGroupCheck(), newGroupDelete())
	cmd.AddCommand(newGroupPause(), newGroupResume(), newGroupReplay())
	return cmd
}

// groupSettings holds the flags for the settings of a group.
type groupSettings struct {
	confirm                    command.Confirmation
	enable, broadcast, orderly bool
	retryMax, retryQueues      int32
	orderBy                    string
	attributes                 []string
	lane                       laneSettings
}

var groupSettingFlags = append(
	[]string{"enable", "broadcast", "orderly", "order-by", "retry-max", "retry-queues", "attribute"}, laneFlags...)

func (s *groupSettings) addTo(flags *pflag.FlagSet) {
	flags.BoolVar(&s.enable, "enable", true, "whether the group may consume")
	flags.BoolVar(&s.broadcast, "broadcast", true, "whether its members may consume in broadcasting mode")
	flags.BoolVar(&s.orderly, "orderly", false, "whether clients of the gRPC proxy receive its messages in order")
	flags.StringVar(&s.orderBy, "order-by", protocol.OrderByQueue, "with --orderly, what a message in flight holds back: its `queue|key`; pull consumers always lock queues")
	flags.Int32Var(&s.retryMax, "retry-max", protocol.DefaultRetryMaxTimes,
		"number of retries before a failed message becomes a dead letter; 0 means no retries; "+
			"classic Java push consumers use their own maxReconsumeTimes instead")
	flags.Int32Var(&s.retryQueues, "retry-queues", protocol.DefaultRetryQueueNums,
		"number of queues of the retry topic; with 0, failed messages become dead letters at once")
	flags.StringArrayVarP(&s.attributes, "attribute", "a", nil, "attribute as NAME=VALUE, such as lite.bind.topic=chats, or -NAME to remove one; can be repeated")
	s.lane.addTo(flags)
}

// apply copies the given flags into cfg.
func (s *groupSettings) apply(flags *pflag.FlagSet, cfg *protocol.SubscriptionGroupConfig) error {
	if s.retryMax < 0 || s.retryQueues < 0 {
		return command.Usagef("--retry-max=%d --retry-queues=%d: neither can be below zero", s.retryMax, s.retryQueues)
	}
	if s.retryQueues > protocol.MaxQueues {
		return command.Usagef("--retry-queues=%d: a retry topic can have at most %d queues", s.retryQueues, protocol.MaxQueues)
	}
	if flags.Changed("enable") {
		cfg.ConsumeEnable = s.enable
	}
	if flags.Changed("broadcast") {
		cfg.ConsumeBroadcastEnable = s.broadcast
	}
	if flags.Changed("orderly") {
		cfg.ConsumeMessageOrderly = s.orderly
	}
	if flags.Changed("retry-max") {
		cfg.RetryMaxTimes = s.retryMax
	}
	if flags.Changed("retry-queues") {
		cfg.RetryQueueNums = s.retryQueues
	}
	attributes := s.attributes
	byKey := s.orderBy == protocol.OrderByKey || slices.Contains(attributes, protocol.AttrOrderBy+"="+protocol.OrderByKey)
	switch {
	case s.orderBy != protocol.OrderByQueue && s.orderBy != protocol.OrderByKey:
		return command.Usagef("--order-by=%.40q: want queue or key", s.orderBy)
	case byKey && !cfg.ConsumeMessageOrderly:
		return command.Usagef("--order-by key needs an orderly group: add --orderly")
	case flags.Changed("order-by"):
		attributes = append(slices.Clip(attributes), protocol.AttrOrderBy+"="+s.orderBy)
	}
	changes := map[string]string{}
	s.lane.addChanges(flags, changes, cfg.Attributes)
	if len(attributes)+len(changes) > 0 {
		cfg.Attributes = changes // the others stay
	}
	return command.AddAttributes(cfg.Attributes, attributes, true)
}

// groupText returns a short description of the settings.
func groupText(cfg *protocol.SubscriptionGroupConfig) string {
	text := fmt.Sprintf("at most %d retries", cfg.RetryMaxTimes)
	if cfg.RetryMaxTimes == 1 {
		text = "at most 1 retry"
	}
	if cfg.RetryMaxTimes < 0 {
		text = "retries without end"
	}
	if !cfg.ConsumeEnable {
		text += ", may not consume"
	}
	if !cfg.ConsumeBroadcastEnable {
		text += ", no broadcasting"
	}
	if cfg.ConsumeMessageOrderly {
		text += ", orderly"
	}
	return text + laneText(cfg) + attributesText(cfg)
}

// attributesText returns the part of groupText for the attributes of broadcasting and for the fallback of a lane.
func attributesText(cfg *protocol.SubscriptionGroupConfig) (text string) {
	for _, key := range []string{protocol.AttrLaneFallback, protocol.AttrDeliverTo, protocol.AttrMemberExpiry} {
		value := cmp.Or(cfg.Attributes["+"+key], cfg.Attributes[key])
		_, removed := cfg.Attributes["-"+key]
		switch {
		case removed:
			text += ", " + key + " removed"
		case value != "":
			text += ", " + key + "=" + value
		}
	}
	return text
}
