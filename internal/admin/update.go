// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TopicConfigsToChange is like TopicConfigs. With shared metadata, it also has the broker groups that are not in the route because they have no master.
func (a *Admin) TopicConfigsToChange(ctx context.Context, t Target, topic string) (map[string]*protocol.TopicConfig, error) {
	configs, err := a.TopicConfigs(ctx, t, topic)
	others := a.topicWithoutMaster(ctx, t, topic)
	if len(others) == 0 {
		return configs, err
	}
	if errors.Is(err, ErrNoTopic) {
		err = nil
	}
	maps.Copy(others, configs)
	return others, err
}

// topicWithoutMaster returns the settings that the shared metadata has for a topic at the groups of a target that have no master.
func (a *Admin) topicWithoutMaster(ctx context.Context, t Target, topic string) map[string]*protocol.TopicConfig {
	masters, err := a.Masters(ctx, Target{Cluster: t.Cluster, all: true})
	if err != nil {
		return nil
	}
	defined, _ := a.topicDefinition(ctx, masters, topic)
	maps.DeleteFunc(defined, func(name string, cfg *protocol.TopicConfig) bool {
		return cfg == nil || !t.isWhole() && t.Broker != name || slices.ContainsFunc(masters, func(b Broker) bool { return b.Name == name && b.Addr != "" })
	})
	return defined
}

// topicDefinition returns the settings that the shared metadata has for a topic by broker group, and the one of some masters that has returned
// them. That is nil if none of them follows the metadata.
func (a *Admin) topicDefinition(ctx context.Context, masters []Broker, topic string) (map[string]*protocol.TopicConfig, *Broker) {
	if !a.shared.Load() {
		return nil, nil
	}
	for _, b := range masters {
		resp, err := a.ask(ctx, b.Addr, &remoting.Command{Code: protocol.GetTopicDefinition, Header: header.Of(&protocol.TopicHeader{Topic: topic})})
		if err != nil {
			continue
		}
		if defined, err := read[protocol.DefinedTopic](resp, "topic "+topic); err == nil {
			return defined.Brokers, &b
		}
	}
	return nil, nil
}

// UpdateTopic is SetTopic with settings for each broker, by its name. Brokers that get the same settings are changed in one step.
func (a *Admin) UpdateTopic(ctx context.Context, t Target, configs map[string]*protocol.TopicConfig) ([]Broker, error) {
	for _, name := range sortedKeys(configs) {
		if err := checkTopic(configs[name]); err != nil {
			return nil, err
		}
	}
	changed, err := updateAll(ctx, a, t, configs, func(masters []Broker, _ bool, cfg *protocol.TopicConfig) ([]Broker, error) {
		return a.setTopicAtAll(ctx, masters, cfg)
	})
	if len(changed) > 0 {
		a.NoticeTier(ctx, t, configs[changed[0].Name])
	}
	return changed, err
}

// UpdateGroup is UpdateTopic for a consumer group.
func (a *Admin) UpdateGroup(ctx context.Context, t Target, configs GroupConfigs) ([]Broker, error) {
	return updateAll(ctx, a, t, configs, func(masters []Broker, all bool, cfg *protocol.SubscriptionGroupConfig) ([]Broker, error) {
		return a.setGroupAtAll(ctx, masters, all, cfg)
	})
}

func updateAll[C any](ctx context.Context, a *Admin, t Target, configs map[string]*C, set func(masters []Broker, all bool, cfg *C) ([]Broker, error)) (done []Broker, err error) {
	if len(configs) == 0 {
		return nil, nil
	}
	t.all = true
	left, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, name := range sortedKeys(configs) {
		if !slices.ContainsFunc(left, func(b Broker) bool { return b.Name == name }) {
			left = append(left, Broker{Name: name}) // none of its brokers runs
		}
	}
	total := len(left)
	for left = slices.DeleteFunc(left, func(b Broker) bool { return configs[b.Name] == nil }); len(left) > 0; {
		cfg := configs[left[0].Name]
		var same []Broker
		left = slices.DeleteFunc(left, func(b Broker) bool {
			if reflect.DeepEqual(configs[b.Name], cfg) {
				same = append(same, b)
				return true
			}
			return false
		})
		brokers, err := set(same, t.isWhole() && len(same) == total, cfg)
		done, errs = append(done, brokers...), append(errs, err)
	}
	return done, errors.Join(errs...)
}
