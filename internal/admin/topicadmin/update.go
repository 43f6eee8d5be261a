// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TopicConfigsToChange is like TopicConfigs. With shared metadata, it also has the broker groups that are not in the route because they have no master.
func TopicConfigsToChange(ctx context.Context, a *admin.Conn, t admin.Target, topic string) (map[string]*protocol.TopicConfig, error) {
	configs, err := TopicConfigs(ctx, a, t, topic)
	others, unknown := a.TopicWithoutMaster(ctx, t, topic)
	if unknown != nil {
		return nil, unknown
	}
	if len(others) == 0 {
		return configs, err
	}
	if errors.Is(err, admin.ErrNoTopic) {
		err = nil
	}
	maps.Copy(others, configs)
	return others, err
}

// UpdateTopic is SetTopic with settings for each broker, by its name. Brokers that get the same settings are changed in one step.
func UpdateTopic(ctx context.Context, a *admin.Conn, t admin.Target, configs map[string]*protocol.TopicConfig) ([]admin.Broker, error) {
	topic := ""
	for _, name := range admin.SortedKeys(configs) {
		topic = configs[name].TopicName
		if err := checkTopic(configs[name]); err != nil {
			return nil, err
		}
	}
	set := func(masters []admin.Broker, _ bool, cfg *protocol.TopicConfig) ([]admin.Broker, error) {
		return setTopicAtAll(ctx, a, masters, cfg, false)
	}
	done, err := UpdateAll(ctx, a, t, configs, set)
	if err != nil {
		return done, err
	}
	others := slices.DeleteFunc(a.AbsentBeside(t, done), func(group string) bool { return configs[group] != nil })
	return done, admin.Missed(a.MayHaveTopic(ctx, others, topic))
}

// DropFinishedRemovals lets a command be repeated that has removed an attribute at only some brokers. A broker refuses
// to remove an attribute that it lacks, so the removal is deleted from its changes. If no broker has the attribute, the
// removal stays, and the brokers report the mistake. The keys of both maps are the names of the brokers.
func DropFinishedRemovals(changes, attributes map[string]map[string]string) {
	somewhere := map[string]string{}
	for _, at := range attributes {
		maps.Copy(somewhere, at)
	}
	for key := range somewhere {
		for broker := range changes {
			if _, has := attributes[broker][key]; !has {
				delete(changes[broker], "-"+key)
			}
		}
	}
}

// UpdateAll calls set once for each set of masters that get the same settings, and returns the masters that were changed.
func UpdateAll[C any](ctx context.Context, a *admin.Conn, t admin.Target, configs map[string]*C, set func(masters []admin.Broker, all bool, cfg *C) ([]admin.Broker, error)) (done []admin.Broker, err error) {
	if len(configs) == 0 {
		return nil, nil
	}
	t.All = true
	left, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, name := range admin.SortedKeys(configs) {
		if !slices.ContainsFunc(left, func(b admin.Broker) bool { return b.Name == name }) {
			left = append(left, admin.Broker{Name: name}) // none of its brokers runs
		}
	}
	total := len(left)
	for left = slices.DeleteFunc(left, func(b admin.Broker) bool { return configs[b.Name] == nil }); len(left) > 0; {
		cfg := configs[left[0].Name]
		var same []admin.Broker
		left = slices.DeleteFunc(left, func(b admin.Broker) bool {
			if reflect.DeepEqual(configs[b.Name], cfg) {
				same = append(same, b)
				return true
			}
			return false
		})
		brokers, err := set(same, t.IsWhole() && len(same) == total, cfg)
		done, errs = append(done, brokers...), append(errs, err)
	}
	return done, errors.Join(errs...)
}

// WithChanges returns settings whose attributes are old with the changes in cfg.
func WithChanges(cfg *protocol.TopicConfig, old map[string]string) *protocol.TopicConfig {
	after := cfg.Clone()
	after.Attributes = map[string]string{}
	maps.Copy(after.Attributes, old)
	for change, value := range cfg.Attributes {
		if name, set := strings.CutPrefix(change, "+"); set {
			after.Attributes[name] = attr.WithoutUnit(name, value)
		} else {
			delete(after.Attributes, strings.TrimPrefix(change, "-"))
		}
	}
	return after
}
