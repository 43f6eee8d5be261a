// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Definitions of many topics, groups and settings at once: APPLY_DEFINITIONS (900112), GET_SHARED_SETTINGS (900111) and
// GET_TOPIC_DEFINITION (900115), all Goddard only.

package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/namespacelimit"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// DefinitionHandler serves the requests listed above, on the admin pool.
type DefinitionHandler struct {
	Groups   *GroupHandler
	Sharing  *Sharing
	Topics   *TopicHandler
	Settings *SettingsHandler
	Limits   *namespacelimit.Limiter
}

const (
	maxFaults    = 20               // in a response
	applyTimeout = 45 * time.Second // of a decision on tens of thousands of definitions
)

// SharedSettings serves protocol.GetSharedSettings.
func (h *DefinitionHandler) SharedSettings(*remoting.Exchange) (*remoting.Command, error) {
	list, err := h.Sharing.Settings.List()
	delete(list.Cluster, config.DefaultsKey) // The metadata may have it, but it is no choice.
	return handler.JSON(list), err
}

// Topic serves protocol.GetTopicDefinition.
func (h *DefinitionHandler) Topic(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.TopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if !h.Sharing.Master.Active() {
		return nil, protocol.Errorf(protocol.SystemError, "this broker shares no metadata")
	}
	defined := protocol.DefinedTopic{Brokers: map[string]*protocol.TopicConfig{}}
	e, exists := h.Sharing.Store.Get(metadata.Topics, req.Topic)
	if !exists {
		return handler.JSON(defined), nil
	}
	var d metadata.Topic
	err := e.Decode(&d)
	for group, cluster := range h.Sharing.Store.BrokerGroups() {
		if settings := d.On(group); settings != nil && err == nil && cluster == h.Topics.Config.Load().Identity.Cluster {
			defined.Brokers[group], err = metadata.TopicConfig(req.Topic, settings)
		}
	}
	return handler.JSON(defined), err
}

// Apply serves protocol.ApplyDefinitions.
func (h *DefinitionHandler) Apply(x *remoting.Exchange) (*remoting.Command, error) {
	var d protocol.Definitions
	if err := handler.DecodeBody(x, &d); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(d.Topics, func(t protocol.TopicDefinition) bool { return t.Config == nil }) ||
		slices.ContainsFunc(d.Groups, func(g protocol.GroupDefinition) bool { return g.Config == nil }) {
		return nil, protocol.Errorf(protocol.InvalidParameter, "a definition has no config")
	}
	if err := refuseOnSlave(h.Topics.Role); err != nil {
		return nil, err
	}
	var scope protocol.Scope
	if err := header.Decode(x.Request.Fields, &scope); err != nil {
		return nil, err
	}
	if scope.Groups != "" { // A decision is bound by the limits that are set.
		d.Limits = nil
	}
	var values []config.KV
	for _, key := range slices.Sorted(maps.Keys(d.Settings)) {
		values = append(values, config.KV{Key: key, Value: config.WithoutUnit(key, d.Settings[key])})
	}
	groups := make([]*group.Config, len(d.Groups))
	for i, g := range d.Groups {
		groups[i] = g.Config
	}
	if err := h.Groups.Lanes.checkRights(x, groups...); err != nil {
		return nil, err
	}
	checked := handler.JSON(protocol.DefinitionFaults{})
	if faults := h.check(x, &d, values); len(faults) > 0 {
		return handler.JSON(protocol.DefinitionFaults{Faults: faults[:min(len(faults), maxFaults)]}), nil
	}
	request := settingsRequest(values, consentOf(x))
	request.Command = "goddard cluster apply FILE"
	for _, t := range d.Topics {
		if len(t.Brokers) > 0 {
			request.Topics = append(request.Topics, protocol.ProposeTopic(t.Config, true, t.Brokers...))
		}
	}
	for _, g := range d.Groups {
		if len(g.Brokers) > 0 {
			request.Groups = append(request.Groups, protocol.ProposeGroup(g.Config, true, g.Brokers...))
		}
	}
	edits := func() []metasync.Edit { return h.edits(&d, request) }
	change := scoped{
		timeout: applyTimeout,
		decide: func(ctx context.Context, _ []string, _ bool) (metasync.Decision, error) {
			return h.Sharing.Master.Define(ctx, edits(), func() []metadata.Op { return h.Sharing.Settings.Ops(values, false) })
		},
		await: func(ctx context.Context, p metadata.Position) error {
			if err := h.Sharing.Master.AwaitEdits(ctx, p, edits()); err != nil {
				return err
			}
			if err := h.Groups.Lanes.await(ctx, groupNames(groups)); err != nil {
				return err
			}
			h.Topics.Queues.Settle(h.Topics.Queues.Closing()...)
			h.Topics.Registrar.Wait(ctx)
			return h.Sharing.Settings.Follow(h.Settings.SetShared)
		},
	}
	change = guarded(h.Topics.Guard, change, request, always(request))
	change.execute = func() (*remoting.Command, error) { // without a decision, the request only checks
		if _, err := h.Topics.Guard.Check(request); err != nil {
			return nil, err
		}
		if err := h.Topics.Guard.CheckOrder(x.Context(), request, nil, true); err != nil {
			return nil, err
		}
		return checked, nil
	}
	return h.Sharing.serve(x, change)
}

var errOwnName = errors.New("brokers create it themselves, so it cannot be defined")

// check returns why this broker refuses definitions.
func (h *DefinitionHandler) check(x *remoting.Exchange, d *protocol.Definitions, values []config.KV) (faults []protocol.DefinitionFault) {
	add := func(kind metadata.Kind, name string, err error) {
		if known, ok := errors.AsType[*protocol.Error](err); ok {
			err = errors.New(strings.TrimPrefix(known.Remark, "Can not update config in black list: "))
		}
		if err != nil {
			faults = append(faults, protocol.DefinitionFault{Kind: string(kind), Name: name, Reason: err.Error()})
		}
	}
	own := h.Topics.Config.Load().Identity.Name
	request := &lossguard.Request{Consent: consentOf(x)}
	for _, t := range d.Topics {
		c := t.Config
		err := cmp.Or(protocol.CheckTopic(c.TopicName), checkFilterType(c))
		if err == nil && !h.Sharing.Master.Shares(metadata.Topics, c.TopicName) {
			err = errOwnName
		}
		if before := h.Topics.Topics.Get(c.TopicName); err == nil && before != nil && slices.Contains(t.Brokers, own) {
			_, err = h.previewTopic(&before.TopicConfig, c, request)
		} else if err == nil && slices.Contains(t.Brokers, own) {
			_, err = h.previewTopic(nil, c, request)
		}
		add(metadata.Topics, c.TopicName, err)
	}
	refused, err := h.checkLimits(d)
	add(metadata.Topics, refused, err)
	defined := map[string]*group.Config{}
	for _, g := range d.Groups {
		if next, err := group.Preview(nil, g.Config); err == nil {
			defined[next.GroupName] = next
		}
	}
	for _, g := range d.Groups {
		err := cmp.Or(protocol.CheckGroup(g.Config.GroupName), h.Groups.Check(g.Config))
		if err == nil && !h.Sharing.Master.Shares(metadata.Groups, g.Config.GroupName) {
			err = errOwnName
		}
		if err == nil {
			_, err = group.Preview(nil, g.Config)
		}
		if err == nil {
			err = h.Groups.Lanes.Canary.Check(defined[g.Config.GroupName], defined)
		}
		add(metadata.Groups, g.Config.GroupName, err)
	}
	invalid := h.Settings.try(values)
	for _, kv := range values {
		err := h.Settings.check(x, kv)
		if err == nil && !metasync.Shareable(kv.Key) {
			err = errors.New("each broker has its own value, or it is a secret: set it in the configuration of the server")
		}
		add(metadata.Settings, kv.Key, cmp.Or(err, invalid[kv.Key]))
	}
	return faults
}

// checkLimits returns a topic and an error if the definitions together exceed a limit of a namespace.
func (h *DefinitionHandler) checkLimits(d *protocol.Definitions) (refused string, err error) {
	var planned []namespacelimit.Placed
	for _, t := range d.Topics {
		c := t.Config.Clone()
		for key, value := range c.Attributes {
			c.Attributes[key] = attr.WithoutUnit(key, value)
		}
		for _, broker := range t.Brokers {
			planned = append(planned, namespacelimit.Placed{Group: broker, Config: c})
		}
	}
	return h.Limits.CheckWith(d.Limits, planned...)
}

// previewTopic returns c if a topic with the settings before can get these.
func (h *DefinitionHandler) previewTopic(before, c *protocol.TopicConfig, r *lossguard.Request) (*protocol.TopicConfig, error) {
	var old map[string]string
	if before != nil {
		old = before.Attributes
	}
	changes := protocol.AttributeChanges(old, c.Attributes)
	delete(changes, "-"+protocol.AttrQueueNumbers) // The numbers are no part of a definition.
	next, err := h.Topics.preview(before, c, changes, r)
	if err != nil {
		return nil, cmp.Or(attr.Topic.CheckAll(c.Attributes), err)
	}
	return next, nil
}

func (h *DefinitionHandler) edits(d *protocol.Definitions, r *lossguard.Request) (edits []metasync.Edit) {
	for _, t := range d.Topics {
		edits = append(edits, metasync.Edit{Kind: metadata.Topics, Name: t.Config.TopicName, Groups: t.Brokers,
			Settings: editTopic(t.Config.TopicName, func(before *protocol.TopicConfig) (*protocol.TopicConfig, error) {
				return h.previewTopic(before, t.Config, r)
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
