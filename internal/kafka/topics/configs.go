// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topics

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// DescribeConfigs serves DescribeConfigs for topics and brokers. It shows the values in force, and not those that a client has sent.
func DescribeConfigs(ctx context.Context, call *backend.Call, req *kmsg.DescribeConfigsRequest, resp *kmsg.DescribeConfigsResponse) {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	masters := sync.OnceValues(func() ([]master, error) { return answeringMasters(ctx, call) })
	resp.Resources = make([]kmsg.DescribeConfigsResponseResource, len(req.Resources))
	parallel.Each(backend.Parallel, req.Resources, func(i int, r kmsg.DescribeConfigsRequestResource) {
		var list []setting
		err := checkCount(len(req.Resources))
		if err == nil {
			list, err = describe(ctx, call, &r, masters)
		}
		result := &resp.Resources[i]
		result.ResourceType, result.ResourceName = r.ResourceType, r.ResourceName
		result.ErrorCode, result.ErrorMessage = call.Code(err, kerr.RequestTimedOut), backend.Text(err)
		for _, s := range list {
			if len(r.ConfigNames) > 0 && !slices.Contains(r.ConfigNames, s.name) {
				continue
			}
			result.Configs = append(result.Configs, kmsg.DescribeConfigsResponseResourceConfig{
				Name:       s.name,
				Value:      &s.value,
				ReadOnly:   r.ResourceType != kmsg.ConfigResourceTypeTopic,
				Source:     s.source,
				ConfigType: s.kind,
			})
		}
	})
}

// describe returns the settings of one topic or broker.
func describe(ctx context.Context, call *backend.Call, r *kmsg.DescribeConfigsRequestResource, ask func() ([]master, error)) ([]setting, error) {
	switch r.ResourceType {
	case kmsg.ConfigResourceTypeTopic:
	case kmsg.ConfigResourceTypeBroker:
		if err := call.Need(auth.Get, auth.Cluster, ""); err != nil || r.ResourceName == "" { // No name asks for changed defaults.
			return nil, err
		}
		masters, err := ask()
		if err != nil {
			return nil, err
		}
		return brokerSettings(masters[0]), nil
	default:
		return nil, backend.Refuse(kerr.InvalidRequest, "only topics and brokers have settings, not the resource type %d", r.ResourceType)
	}
	stored, err := call.Topic(r.ResourceName, auth.Get|auth.Pub|auth.Sub)
	if err != nil {
		return nil, err
	}
	t, err := call.Cluster.Topic(ctx, stored, backend.JustNow)
	if err != nil {
		return nil, err
	}
	masters, err := ask()
	if err != nil {
		return nil, err
	}
	for _, m := range masters {
		if config := t.Configs[m.Name]; config != nil {
			return topicSettings(config.Attributes, m), nil
		}
	}
	return nil, fmt.Errorf("topic %s: %w", stored, admin.ErrNoMaster)
}

// edit is the change of one setting.
type edit = kmsg.IncrementalAlterConfigsRequestResourceConfig

// AlterConfigs serves IncrementalAlterConfigs for topics. The brokers refuse a time that would remove unread messages.
func AlterConfigs(ctx context.Context, call *backend.Call, req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse) {
	each := changes{call: call, actions: auth.Create, count: len(req.Resources)}
	masters := sync.OnceValues(func() ([]master, error) {
		ctx, cancel := context.WithTimeout(ctx, changeTimeout)
		defer cancel()
		return answeringMasters(ctx, call)
	})
	for _, r := range req.Resources {
		result := kmsg.IncrementalAlterConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		if r.ResourceType != kmsg.ConfigResourceTypeTopic {
			err := backend.Refuse(kerr.InvalidRequest, "only the settings of topics can be changed here: see 'goddard config set'")
			result.ErrorCode, result.ErrorMessage = call.Code(err, kerr.RequestTimedOut), backend.Text(err)
		} else {
			result.ErrorCode, result.ErrorMessage = each.run(ctx, r.ResourceName, func(ctx context.Context, stored string) error {
				all, err := masters()
				if err != nil {
					return err
				}
				return alter(ctx, call, stored, r.Configs, shortestHours(all), req.ValidateOnly)
			})
		}
		resp.Resources = append(resp.Resources, result)
	}
}

// timeSettings has the settings from which the attribute reserve.time follows.
var timeSettings = []string{retention, tombstoneRetention, compactionLag}

// ReplaceConfigs serves the older request AlterConfigs. The times that it leaves out return to their defaults.
func ReplaceConfigs(ctx context.Context, call *backend.Call, req *kmsg.AlterConfigsRequest, resp *kmsg.AlterConfigsResponse) {
	incremental := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: req.ValidateOnly}
	for _, r := range req.Resources {
		resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		for _, name := range timeSettings {
			resource.Configs = append(resource.Configs, edit{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete})
		}
		for _, c := range r.Configs {
			resource.Configs = append(resource.Configs, edit{Name: c.Name, Op: kmsg.IncrementalAlterConfigOpSet, Value: c.Value})
		}
		incremental.Resources = append(incremental.Resources, resource)
	}
	var results kmsg.IncrementalAlterConfigsResponse
	AlterConfigs(ctx, call, incremental, &results)
	for _, r := range results.Resources {
		resp.Resources = append(resp.Resources, kmsg.AlterConfigsResponseResource(r))
	}
}

// alter changes the settings of a topic at the broker groups where they differ. brokerHours is the result of shortestHours.
func alter(ctx context.Context, call *backend.Call, topic string, edits []edit, brokerHours int64, validateOnly bool) error {
	editing := &change.EditTopic{Topic: topic, Edit: func(cfg *protocol.TopicConfig) (*protocol.TopicConfig, error) {
		old := cfg.Attributes
		hours, assumed, err := alteredHours(old, edits, brokerHours)
		assumed = assumed && hours > 0 && call.MayAssumeRetention()
		if err != nil || (hours == ownHours(old) && assumed == attr.IsAssumed(old)) {
			return nil, err
		}
		cfg.Attributes = map[string]string{}
		topicadmin.SetRetention(cfg.Attributes, old, hours)
		if assumed {
			delete(cfg.Attributes, "-"+attr.ReserveAssumed)
			cfg.Attributes["+"+attr.ReserveAssumed] = strconv.FormatInt(hours, 10)
		}
		return cfg, nil
	}}
	plan, err := change.Make(ctx, call.Cluster.Admin, admin.Target{}.Around(topic), editing, change.Unasked)
	if err != nil {
		return err
	}
	if validateOnly {
		return plan.Warnings.Refusal()
	}
	_, err = plan.Apply(ctx)
	return err
}

// ownHours returns the retention time that a topic has set, or 0.
func ownHours(attributes map[string]string) int64 {
	if r := topicadmin.RetentionOf(attributes, ""); r.Source == topicadmin.RetentionOfTopic {
		return *r.Hours
	}
	return 0
}

// alteredHours returns the value of reserve.time after some edits, or 0 for none. assumed is true if no client has chosen it.
func alteredHours(attributes map[string]string, edits []edit, brokerHours int64) (hours int64, assumed bool, err error) {
	// A compacted topic shows its one time under two names, so both must be lowered to shorten it.
	compacted, hours := protocol.IsCompacted(attributes), ownHours(attributes)
	s := settings{compacted: compacted, retention: hours, tombstones: hours, lag: hours}
	if attr.IsAssumed(attributes) {
		s.retention = 0
	}
	for _, e := range edits {
		if e.Op == kmsg.IncrementalAlterConfigOpDelete {
			e.Value = nil
		} else if e.Op != kmsg.IncrementalAlterConfigOpSet {
			return 0, false, backend.Refuse(kerr.InvalidConfig, "%.100s can only be set or deleted", e.Name)
		}
		if err := s.set(e.Name, e.Value); err != nil {
			return 0, false, err
		}
	}
	if compacted && !s.compacted {
		return 0, false, backend.Refuse(kerr.InvalidConfig, "%s cannot change from compact: create a new topic, and copy the records", cleanupPolicy)
	}
	if s.compacted && !compacted { // The topic cannot become compacted. It keeps all values, and so the last one of each key.
		return protocol.EndlessRetention, false, nil
	}
	if !s.endless && !slices.ContainsFunc(edits, func(e edit) bool { return slices.Contains(timeSettings, e.Name) }) {
		return hours, attr.IsAssumed(attributes), nil
	}
	if topicadmin.RetentionOf(attributes, "").Source == topicadmin.RetentionOfTier {
		brokerHours = protocol.EndlessRetention
	}
	return s.reserveHours(brokerHours), s.assumed(), nil
}
