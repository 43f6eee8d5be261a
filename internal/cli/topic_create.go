// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/protocol"
)

func newTopicCreate() *cobra.Command {
	var f clusterFlags
	var s topicSettings
	var ifNotExists bool
	cmd := &cobra.Command{
		Use:   "create TOPIC...",
		Short: "Create topics on all brokers of a cluster",
		Long: "Create topics on all brokers of a cluster.\n\n" +
			"If this fails at some brokers, repeat it: a topic with the same settings that never had a message is created where it is missing.\n" +
			"For a topic with messages, use 'goddard topic expand'.",
		Example: "  goddard topic create orders --queues 16\n" +
			"  goddard topic create jobs --attribute message.type=FIFO --cluster DefaultCluster",
		RunE: func(cmd *cobra.Command, topics []string) error {
			a, done, err := f.open()
			if err != nil {
				return err
			}
			defer done()
			var errs []error
			for _, topic := range topics {
				errs = append(errs, f.explain(createTopic(cmd, a, &f, &s, topic, ifNotExists)))
			}
			return errors.Join(errs...)
		},
	}
	f.addTo(cmd)
	s.addTo(cmd.Flags())
	cmd.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "it is no error if the topic exists")
	return cmd
}

func createTopic(cmd *cobra.Command, a *admin.Admin, f *clusterFlags, s *topicSettings, topic string, ifNotExists bool) error {
	cfg := protocol.NewTopicConfig(topic)
	if err := s.apply(cmd.Flags(), cfg, true); err != nil {
		return err
	}
	if err := allReadable(cfg); err != nil {
		return err
	}
	if err := protocol.CheckTopic(topic); err != nil {
		return err
	}
	where, missing, err := topicBrokers(cmd, a, f, topic)
	if err != nil {
		return err
	}
	create := func(t admin.Target) error {
		brokers, err := a.SetTopic(cmd.Context(), t, cfg)
		return errors.Join(reportDone(cmd, f.output.value, "created", topic, brokers, ": "+topicText(cfg)), err)
	}
	if len(where) == 0 {
		return create(f.target)
	}
	remedy := "use 'goddard topic update' to change it"
	if len(missing) > 0 {
		switch unused, err := unusedWith(cmd, a, f, cfg); {
		case err != nil:
			return err
		case unused: // an earlier command has failed at some brokers
			return atEach(missing, create)
		}
		remedy += ", or 'goddard topic expand' to add it to " + namesOf(missing)
	}
	if ifNotExists {
		return nil
	}
	return fmt.Errorf("topic %s already exists at %s: %s", topic, namesOf(where), remedy)
}

// unusedWith reports whether a topic never had a message, and has the settings that cfg would create. Further queues then change neither the
// order of messages nor where consumers start.
func unusedWith(cmd *cobra.Command, a *admin.Admin, f *clusterFlags, cfg *protocol.TopicConfig) (bool, error) {
	configs, err := a.TopicConfigs(cmd.Context(), f.target, cfg.TopicName)
	if err != nil {
		return false, err
	}
	for _, old := range configs {
		if topicText(old) != topicText(cfg) || !maps.Equal(admin.Creation(old.Attributes), cfg.Attributes) {
			return false, nil
		}
	}
	queues, err := a.TopicStats(cmd.Context(), f.target, cfg.TopicName)
	for _, q := range queues {
		if q.MaxOffset > 0 {
			return false, nil
		}
	}
	return err == nil, err
}

// atEach calls change for each of the brokers.
func atEach(brokers []admin.Broker, change func(admin.Target) error) error {
	var errs []error
	for _, b := range brokers {
		errs = append(errs, change(admin.Target{Cluster: b.Cluster, Broker: b.Name}))
	}
	return errors.Join(errs...)
}

func namesOf(brokers []admin.Broker) string {
	var names []string
	for _, b := range brokers {
		names = append(names, b.Name)
	}
	return strings.Join(names, ", ")
}

// topicBrokers returns the masters of the target that have a topic, and the others. Both are empty if the topic does not exist.
func topicBrokers(cmd *cobra.Command, a *admin.Admin, f *clusterFlags, topic string) (with, without []admin.Broker, err error) {
	data, err := a.TopicRoute(cmd.Context(), topic)
	if errors.Is(err, admin.ErrNoTopic) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	masters, err := a.Masters(cmd.Context(), f.target)
	for _, b := range masters {
		if slices.ContainsFunc(data.QueueDatas, func(q protocol.QueueData) bool { return q.BrokerName == b.Name }) {
			with = append(with, b)
		} else {
			without = append(without, b)
		}
	}
	return with, without, err
}
