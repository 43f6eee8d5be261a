// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Definitions of many topics, groups and settings at once: APPLY_DEFINITIONS (900112), GET_SHARED_SETTINGS (900111) and
// GET_TOPIC_DEFINITION (900115), all Goddard only.

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// definitionHandler serves the requests listed above, on the admin pool.
type definitionHandler struct {
	groups   *groupHandler
	sharing  *sharing
	topics   *topicHandler
	settings *settingsHandler
}

const (
	maxFaults    = 20               // in a response
	applyTimeout = 45 * time.Second // of a decision on tens of thousands of definitions
)

func (h *definitionHandler) sharedSettings(*remoting.Exchange) (*remoting.Command, error) {
	list, err := h.sharing.settings.List()
	return jsonAnswer(list), err
}

func (h *definitionHandler) topic(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.TopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if !h.sharing.master.Active() {
		return nil, protocol.Errorf(protocol.SystemError, "this broker shares no metadata")
	}
	defined := protocol.DefinedTopic{Brokers: map[string]*protocol.TopicConfig{}}
	e, exists := h.sharing.store.Get(metadata.Topics, req.Topic)
	if !exists {
		return jsonAnswer(defined), nil
	}
	var d metadata.Topic
	err := e.Decode(&d)
	for group, cluster := range h.sharing.store.BrokerGroups() {
		if settings := d.On(group); settings != nil && err == nil && cluster == h.topics.cfg.Load().Identity.Cluster {
			defined.Brokers[group], err = metadata.TopicConfig(req.Topic, settings)
		}
	}
	return jsonAnswer(defined), err
}

func (h *definitionHandler) apply(x *remoting.Exchange) (*remoting.Command, error) {
	var d protocol.Definitions
	if err := decodeBody(x, &d); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(d.Topics, func(t protocol.TopicDefinition) bool { return t.Config == nil }) ||
		slices.ContainsFunc(d.Groups, func(g protocol.GroupDefinition) bool { return g.Config == nil }) {
		return nil, protocol.Errorf(protocol.InvalidParameter, "a definition has no config")
	}
	if err := refuseOnSlave(h.topics.role); err != nil {
		return nil, err
	}
	var values []config.KV
	for _, key := range slices.Sorted(maps.Keys(d.Settings)) {
		values = append(values, config.KV{Key: key, Value: config.WithoutUnit(key, d.Settings[key])})
	}
	groups := make([]*group.Config, len(d.Groups))
	for i, g := range d.Groups {
		groups[i] = g.Config
	}
	if err := h.groups.lanes.checkRights(x, groups...); err != nil {
		return nil, err
	}
	checked := jsonAnswer(protocol.DefinitionFaults{})
	if faults := h.check(x, &d, values); len(faults) > 0 {
		return jsonAnswer(protocol.DefinitionFaults{Faults: faults[:min(len(faults), maxFaults)]}), nil
	}
	return h.sharing.serve(x, scoped{
		timeout: applyTimeout,
		decide: func(ctx context.Context, _ []string, _ bool) (metasync.Decision, error) {
			return h.sharing.master.Define(ctx, h.edits(&d), func() []metadata.Op { return h.sharing.settings.Ops(values, false) })
		},
		await: func(ctx context.Context, p metadata.Position) error {
			if err := h.sharing.master.AwaitEdits(ctx, p, h.edits(&d)); err != nil {
				return err
			}
			if err := h.groups.lanes.await(ctx, groupNames(groups)); err != nil {
				return err
			}
			h.topics.registrar.Wait(ctx)
			return h.sharing.settings.Follow(h.settings.setShared)
		},
		execute: func() (*remoting.Command, error) { return checked, nil },
	})
}

var errOwnName = errors.New("brokers create it themselves, so it cannot be defined")

// check returns why this broker refuses definitions.
func (h *definitionHandler) check(x *remoting.Exchange, d *protocol.Definitions, values []config.KV) (faults []protocol.DefinitionFault) {
	add := func(kind metadata.Kind, name string, err error) {
		if known, ok := errors.AsType[*protocol.Error](err); ok {
			err = errors.New(strings.TrimPrefix(known.Remark, "Can not update config in black list: "))
		}
		if err != nil {
			faults = append(faults, protocol.DefinitionFault{Kind: string(kind), Name: name, Reason: err.Error()})
		}
	}
	own := h.topics.cfg.Load().Identity.Name
	for _, t := range d.Topics {
		c := t.Config
		err := cmp.Or(protocol.CheckTopic(c.TopicName), checkFilterType(c))
		if err == nil && !h.sharing.master.Shares(metadata.Topics, c.TopicName) {
			err = errOwnName
		}
		if before := h.topics.topics.Get(c.TopicName); err == nil && before != nil && slices.Contains(t.Brokers, own) {
			_, err = h.previewTopic(&before.TopicConfig, c)
		} else if err == nil && slices.Contains(t.Brokers, own) {
			_, err = h.previewTopic(nil, c)
		}
		add(metadata.Topics, c.TopicName, err)
	}
	defined := map[string]*group.Config{}
	for _, g := range d.Groups {
		if next, err := group.Preview(nil, g.Config); err == nil {
			defined[next.GroupName] = next
		}
	}
	for _, g := range d.Groups {
		err := cmp.Or(protocol.CheckGroup(g.Config.GroupName), h.groups.check(g.Config))
		if err == nil && !h.sharing.master.Shares(metadata.Groups, g.Config.GroupName) {
			err = errOwnName
		}
		if err == nil {
			_, err = group.Preview(nil, g.Config)
		}
		if err == nil {
			err = h.groups.lanes.canary.Check(defined[g.Config.GroupName], defined)
		}
		add(metadata.Groups, g.Config.GroupName, err)
	}
	invalid := h.settings.try(values)
	for _, kv := range values {
		err := h.settings.check(x, kv)
		if err == nil && !metasync.Shareable(kv.Key) {
			err = errors.New("each broker has its own value, or it is a secret: set it in the configuration of the server")
		}
		add(metadata.Settings, kv.Key, cmp.Or(err, invalid[kv.Key]))
	}
	return faults
}

// previewTopic returns c if a topic with the settings before can get these.
func (h *definitionHandler) previewTopic(before, c *protocol.TopicConfig) (*protocol.TopicConfig, error) {
	var old map[string]string
	if before != nil {
		old = before.Attributes
	}
	next, err := h.topics.topics.Preview(before, c, protocol.AttributeChanges(old, c.Attributes))
	if err != nil {
		return nil, cmp.Or(attr.Topic.CheckAll(c.Attributes), err)
	}
	return next, nil
}

func (h *definitionHandler) edits(d *protocol.Definitions) (edits []metasync.Edit) {
	for _, t := range d.Topics {
		edits = append(edits, metasync.Edit{Kind: metadata.Topics, Name: t.Config.TopicName, Groups: t.Brokers,
			Settings: editTopic(t.Config.TopicName, func(before *protocol.TopicConfig) (*protocol.TopicConfig, error) {
				return h.previewTopic(before, t.Config)
			})})
	}
	for _, g := range d.Groups {
		edits = append(edits, metasync.Edit{Kind: metadata.Groups, Name: g.Config.GroupName, Groups: g.Brokers, All: g.All,
			Settings: keepingPauses(g.Config)})
	}
	return edits
}

// editTopic returns metasync.Edit.Settings for a change of a topic. before is nil if a broker group does not have the topic.
func editTopic(name string, change func(before *protocol.TopicConfig) (*protocol.TopicConfig, error)) func([]byte) ([]byte, error) {
	return edit(name, metadata.TopicConfig, change, func(c *protocol.TopicConfig) []byte { return metadata.TopicSettings(c) })
}

// editGroup returns metasync.Edit.Settings for an update of a consumer group.
func editGroup(c *group.Config) func([]byte) ([]byte, error) {
	return edit(c.GroupName, metadata.GroupConfig, func(before *group.Config) (*group.Config, error) { return group.Preview(before, c) },
		func(c *group.Config) []byte { return metadata.GroupSettings(c) })
}

func edit[C any](name string, decode func(string, []byte) (*C, error), change func(*C) (*C, error), encode func(*C) []byte) func([]byte) ([]byte, error) {
	return func(old []byte) (_ []byte, err error) {
		var c *C
		if old != nil {
			if c, err = decode(name, old); err != nil {
				return nil, err
			}
		}
		if c, err = change(c); err != nil {
			return nil, err
		}
		return encode(c), nil
	}
}
