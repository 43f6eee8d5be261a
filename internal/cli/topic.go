// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newTopic() *cobra.Command {
	cmd := &cobra.Command{Use: "topic", Short: "Create, list, describe, change and delete topics; export and import their messages"}
	cmd.AddCommand(newTopicCreate(), newTopicUpdate(), newTopicExpand(), newTopicShrink(), newTopicList(), newTopicDescribe(), newTopicLite(), newTopicDelete(),
		newTopicExport(), newTopicImport())
	return cmd
}

// topicSettings holds the flags for the settings of a topic.
type topicSettings struct {
	queues, read, write int32
	perm                permission
	order               bool
	attributes          []string
	dedup               dedupFlags
}

func (s *topicSettings) addTo(flags *pflag.FlagSet) {
	s.queues, s.perm = 8, permission(protocol.PermReadWrite)
	flags.Int32VarP(&s.queues, "queues", "q", s.queues, fmt.Sprintf("number of queues per broker, at most %d", protocol.MaxQueues))
	flags.Int32Var(&s.read, "read-queues", 0, "number of queues for reading, if it differs from --queues")
	flags.Int32Var(&s.write, "write-queues", 0, "number of queues for writing, if it differs from --queues")
	flags.VarP(&s.perm, "perm", "p", "permission")
	flags.BoolVar(&s.order, "order", false, "topic of ordered messages")
	flags.StringArrayVarP(&s.attributes, "attribute", "a", nil, "attribute as NAME=VALUE, such as message.type=FIFO or reserve.time=24 (retention in hours); can be repeated")
	s.dedup.addTo(flags)
}

// refuseLoss returns an error if a change of a topic would make messages unreadable.
func refuseLoss(warnings safety.Warnings) error {
	if w := warnings.First(safety.Unreadable); w != nil {
		return fmt.Errorf("%s: --read-queues must be at least --write-queues", w)
	}
	if w := warnings.First(safety.LastValues); w != nil {
		return fmt.Errorf("%s: copy them with 'goddard topic export --latest', and use --force", w)
	}
	if w := warnings.First(safety.Unread); w != nil {
		return fmt.Errorf("%s: use 'goddard topic shrink', which waits until they are consumed, or --force", w)
	}
	return nil
}

// apply copies the given flags into cfg; if all is set, also the defaults.
func (s *topicSettings) apply(flags *pflag.FlagSet, cfg *protocol.TopicConfig, all bool) error {
	given := func(name string) bool { return all || flags.Changed(name) }
	if n := max(s.queues, s.read, s.write); n > protocol.MaxQueues {
		return fmt.Errorf("%d queues are too many: a topic can have %d per broker", n, protocol.MaxQueues)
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
	if given("perm") {
		cfg.Perm = int32(s.perm)
	}
	if given("order") {
		cfg.Order = s.order
	}
	old := cfg.Attributes
	cfg.Attributes = map[string]string{}
	if err := addAttributes(cfg.Attributes, s.attributes, !all); err != nil {
		return err
	}
	return s.dedup.apply(flags, cfg.Attributes, old)
}

// addAttributes adds the values of --attribute to the changes of attributes in a request.
func addAttributes(changes map[string]string, texts []string, mayRemove bool) error {
	for _, text := range texts {
		name, value, ok := strings.Cut(text, "=")
		switch {
		case ok && name != "":
			changes["+"+name] = value
		case !ok && strings.HasPrefix(text, "-") && mayRemove:
			changes[text] = ""
		default:
			return fmt.Errorf("--attribute %s: want NAME=VALUE", text)
		}
	}
	return nil
}

// topicText returns a short description of the settings. old are the attributes before the changes in cfg.
func topicText(cfg *protocol.TopicConfig, old map[string]string) string {
	queues := counted(int64(cfg.WriteQueueNums), "queue")
	if cfg.ReadQueueNums != cfg.WriteQueueNums {
		queues = fmt.Sprintf("%d queues for reading, %d for writing", cfg.ReadQueueNums, cfg.WriteQueueNums)
	}
	perm := permission(cfg.Perm)
	text := queues + ", " + perm.String()
	if cfg.Order {
		text += ", ordered"
	}
	return text + dedupText(cfg, old)
}

// reportDone prints the brokers that applied a change.
func reportDone(cmd *cobra.Command, output, what, name string, done []admin.Broker, details string) error {
	for _, b := range done {
		var err error
		if output == "json" {
			err = printJSON(cmd.OutOrStdout(), map[string]string{"name": name, "done": what, "cluster": b.Cluster, "broker": b.Name, "addr": b.Addr})
		} else {
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s %s at %s%s\n", name, what, b, details)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
