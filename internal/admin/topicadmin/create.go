// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ExistsError is returned if a topic or consumer group is not created because it exists.
type ExistsError struct {
	What, Name  string   // "topic" or "group", and its name
	At, Missing []string // brokers of the target that have it, and the others that should
}

// Error names the brokers that have it.
func (e *ExistsError) Error() string {
	return fmt.Sprintf("%s %s already exists at %s", e.What, e.Name, strings.Join(e.At, ", "))
}

// Created is the result of CreateTopic.
type Created struct {
	Added   []admin.Broker // These masters have created the topic.
	Existed []string       // These broker groups had it before.
}

// Groups returns the number of broker groups that have the topic.
func (c Created) Groups() int { return len(c.Existed) + len(c.Added) }

// CreateTopic creates a topic on the masters that ChooseMasters returns. It can be repeated after some of them have
// failed: a topic with the same settings that never had a message is created where it is missing. Further queues then
// change neither the order of messages nor where consumers start. Any other existing topic is an *ExistsError.
func CreateTopic(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.TopicConfig) (Created, error) {
	if err := checkTopic(cfg); err != nil {
		return Created{}, err
	}
	before := a.LookUp(ctx, cfg.TopicName)
	awaitOrder := admin.Start(func() (*OrderConf, error) { return OrderConfOf(before, a, cfg.TopicName), nil })
	there, err := a.MastersOfTopic(before, t, cfg.TopicName)
	if err != nil && !errors.Is(err, admin.ErrNoTopic) {
		return Created{}, err
	}
	absent, err := a.AbsentWith(before, t, cfg.TopicName)
	_, unknown := errors.AsType[*admin.AbsentError](err)
	existsAnyway := unknown && len(there) > 0
	if err != nil && !existsAnyway {
		return Created{}, err
	}
	if len(absent) > 0 || existsAnyway { // whether it has messages is not known
		for _, b := range there {
			absent = append(absent, b.Name)
		}
		slices.Sort(absent)
		return Created{}, &ExistsError{What: "topic", Name: cfg.TopicName, At: absent}
	}
	exists := &ExistsError{What: "topic", Name: cfg.TopicName}
	for _, b := range there {
		exists.At = append(exists.At, b.Name)
	}
	masters, err := ChooseMasters(before, a, t, cfg, exists.At)
	if err != nil {
		return Created{}, err
	}
	missing, err := WhereToCreate(masters, exists, func() (bool, error) { return isUnusedWith(before, a, t, cfg) })
	if len(exists.Missing) > 0 {
		configs, _ := TopicConfigs(before, a, t, cfg.TopicName) // They only improve the error.
		if slices.ContainsFunc(slices.Collect(maps.Values(configs)), belongsOnOneGroup) {
			exists.Missing = nil
		}
	}
	if err != nil {
		return Created{}, err
	}
	order, _ := awaitOrder()
	added, err := setTopicAndOrder(ctx, a, missing, cfg, true, order)
	return Created{Added: added, Existed: exists.At}, err
}

// isUnusedWith reports whether a topic never had a message, and has the settings that cfg would create.
func isUnusedWith(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.TopicConfig) (bool, error) {
	configs, configsErr := TopicConfigs(ctx, a, t, cfg.TopicName)
	for _, old := range configs {
		if old.ReadQueueNums != cfg.ReadQueueNums || old.WriteQueueNums != cfg.WriteQueueNums || old.Perm != cfg.Perm || old.Order != cfg.Order ||
			!maps.Equal(old.Attributes, WithChanges(cfg, nil).Attributes) {
			return false, nil
		}
	}
	unused, err := isUnused(ctx, a, t, cfg.TopicName)
	if !unused {
		return false, nil
	}
	return true, cmp.Or(configsErr, err)
}

// isUnused reports whether a topic never had a message at the brokers that respond.
func isUnused(ctx context.Context, a *admin.Conn, t admin.Target, topic string) (bool, error) {
	queues, err := TopicStats(ctx, a, t, topic)
	for _, q := range queues {
		if q.MaxOffset > 0 {
			return false, nil
		}
	}
	return true, err
}

// WhereToCreate returns the masters that are not in exists.At. The error is exists if there are none, or if others have the topic or group and
// mayAdd returns false.
func WhereToCreate(masters []admin.Broker, exists *ExistsError, mayAdd func() (bool, error)) ([]admin.Broker, error) {
	if len(exists.At) == 0 {
		return masters, nil
	}
	missing := slices.DeleteFunc(masters, func(b admin.Broker) bool { return slices.Contains(exists.At, b.Name) })
	if len(missing) > 0 {
		if ok, err := mayAdd(); ok || err != nil {
			return missing, err
		}
	}
	for _, b := range missing {
		exists.Missing = append(exists.Missing, b.Name)
	}
	return nil, exists
}
