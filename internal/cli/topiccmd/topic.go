// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func NewTopic() *cobra.Command {
	cmd := &cobra.Command{Use: "topic", Short: "Create, list, describe, change and delete topics; export and import their messages"}
	cmd.AddCommand(newTopicCreate(), newTopicUpdate(), newTopicExpand(), newTopicShrink(), newTopicList(), newTopicDescribe(), newTopicLite(), newTopicDelete(),
		newTopicPurge(), newTopicExport(), newTopicImport())
	return cmd
}

// topicSettings holds the flags for the settings of a topic.
type topicSettings struct {
	queues, read, write int32
	perm                permission
	order               bool
	attributes          []string
	dedup               dedupFlags
	retention           retentionFlag
}

func (s *topicSettings) addTo(flags *pflag.FlagSet) {
	s.queues, s.perm = 8, permission(protocol.PermReadWrite)
	flags.Int32VarP(&s.queues, "queues", "q", s.queues, fmt.Sprintf("number of queues per broker, at most %d", protocol.MaxQueues))
	flags.Int32Var(&s.read, "read-queues", 0, "number of queues for reading, if it differs from --queues")
	flags.Int32Var(&s.write, "write-queues", 0, "number of queues for writing, if it differs from --queues")
	flags.VarP(&s.perm, "perm", "p", "whether clients may read (r) and write (w)")
	flags.BoolVar(&s.order, "order", false, "mark the topic as a topic of ordered messages")
	flags.StringArrayVarP(&s.attributes, "attribute", "a", nil, "attribute as NAME=VALUE, such as message.type=FIFO; can be repeated")
	flags.Var(&s.retention, "retention",
		"keep messages for this `duration` in whole hours, such as 36h or 7d; the word default removes the topic's own time")
	s.dedup.addTo(flags)
}

// apply copies the given flags into cfg; if all is set, also the defaults.
func (s *topicSettings) apply(flags *pflag.FlagSet, cfg *protocol.TopicConfig, all bool) error {
	given := func(name string) bool { return all || flags.Changed(name) }
	if n := max(s.queues, s.read, s.write); n > protocol.MaxQueues {
		return command.Usagef("%d queues are too many: a topic can have %d per broker", n, protocol.MaxQueues)
	}
	if given("queues") {
		cfg.ReadQueueNums, cfg.WriteQueueNums = s.queues, s.queues
	}
	if flags.Changed("read-queues") {
		cfg.ReadQueueNums = s.read
	}
	if flags.Changed("write-queues") {
		cfg.WriteQueueNums = s.write
	}
	if min(cfg.ReadQueueNums, cfg.WriteQueueNums) < 1 {
		return command.Usagef("%d queues for reading and %d for writing: there must be at least one of each",
			cfg.ReadQueueNums, cfg.WriteQueueNums)
	}
	if given("perm") {
		cfg.Perm = int32(s.perm)
	}
	if given("order") {
		cfg.Order = s.order
	}
	old := cfg.Attributes
	cfg.Attributes = map[string]string{}
	if err := command.AddAttributes(cfg.Attributes, s.attributes, !all); err != nil {
		return err
	}
	if err := s.retention.apply(cfg.Attributes, old); err != nil {
		return err
	}
	return s.dedup.apply(flags, cfg.Attributes, old)
}

// topicText returns a short description of the settings. old are the attributes before the changes in cfg.
func topicText(cfg *protocol.TopicConfig, old map[string]string) string {
	queues := render.Counted(int64(cfg.WriteQueueNums), "queue")
	if cfg.ReadQueueNums != cfg.WriteQueueNums {
		queues = fmt.Sprintf("%d queues for reading, %d for writing", cfg.ReadQueueNums, cfg.WriteQueueNums)
	}
	perm := permission(cfg.Perm)
	text := queues + ", " + perm.String()
	if cfg.Order {
		text += ", ordered"
	}
	return text + retentionChangeText(cfg) + dedupText(cfg, old)
}
