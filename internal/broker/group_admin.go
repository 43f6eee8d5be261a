// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Consumer groups as administrators and slaves see them: UPDATE_AND_CREATE_SUBSCRIPTIONGROUP (200),
// UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST (225), GET_ALL_SUBSCRIPTIONGROUP_CONFIG (201), DELETE_SUBSCRIPTIONGROUP (207),
// GET_SUBSCRIPTIONGROUP_CONFIG (352), UPDATE_AND_GET_GROUP_FORBIDDEN (353).

import (
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// groupHandler serves the requests listed above on the admin pool, because changes wait for the disk.
type groupHandler struct {
	cfg     *config.Live[Config]
	groups  *group.Table
	topics  *topic.Table
	state   *state.State
	role    *role.Role
	sharing *sharing
	inUse   func(group string) bool           // it has members or offsets
	check   func(list ...*group.Config) error // see Broker.checkGroups
	lanes   *laneChanges
	view    *groupview.View
}

func (b *Broker) newGroupHandler() *groupHandler {
	inUse := func(name string) bool { return b.members.Consumers(name) != nil || b.offsets.HasGroup(name) }
	return &groupHandler{
		cfg:     b.cfg,
		groups:  b.groups,
		topics:  b.topics,
		state:   b.state,
		role:    b.role,
		sharing: b.sharing,
		inUse:   inUse,
		check:   b.checkGroups,
		lanes:   b.newLaneChanges(),
		view:    b.view,
	}
}

func (h *groupHandler) update(x *remoting.Exchange) (*remoting.Command, error) {
	c := new(protocol.SubscriptionGroupConfig)
	if err := decodeBody(x, c); err != nil {
		return nil, err
	}
	if err := refuseOnSlave(h.role); err != nil {
		return nil, err
	}
	if err := h.check(c); err != nil {
		return nil, err
	}
	if err := h.lanes.checkRights(x, c); err != nil {
		return nil, err
	}
	apply := func() error { return h.apply([]*group.Config{c}) }
	change := h.sharing.define(metadata.Groups, c.GroupName, editGroup(c), apply)
	return h.sharing.serve(x, h.lanes.around(change, func() error { return h.lanes.checkUpdates(c) }, c.GroupName))
}

func (h *groupHandler) updateList(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.SubscriptionGroupListBody
	if err := decodeBody(x, &req); err != nil {
		return nil, err
	}
	if err := refuseOnSlave(h.role); err != nil {
		return nil, err
	}
	if err := h.check(req.GroupConfigList...); err != nil {
		return nil, err
	}
	list := req.GroupConfigList
	if slices.Contains(list, nil) {
		return nil, protocol.CheckGroup("")
	}
	if err := h.lanes.checkRights(x, list...); err != nil {
		return nil, err
	}
	change := scoped{execute: func() (*remoting.Command, error) { return h.sharing.reported(h.apply(list)) }}
	return h.lanes.around(change, func() error { return h.lanes.checkUpdates(list...) }, groupNames(list)...).execute()
}

func groupNames(list []*group.Config) []string {
	names := make([]string, len(list))
	for i, c := range list {
		names[i] = c.GroupName
	}
	return names
}

func (h *groupHandler) apply(list []*protocol.SubscriptionGroupConfig) error {
	if err := refuseOnSlave(h.role); err != nil {
		return err
	}
	for _, c := range list {
		if err := protocol.CheckGroup(c.GroupName); err != nil {
			return err
		}
	}
	if len(list) > 0 {
		if err := h.groups.Update(list...); err != nil {
			return err
		}
	}
	for _, c := range list { // created or enlarged with the group: see state.EnsureRetryTopic
		if retry := h.topics.Get(protocol.RetryTopic(c.GroupName)); retry != nil {
			if err := h.topics.WaitDurable(retry); err != nil {
				return err
			}
		}
	}
	return nil
}

// get returns the settings of a group. It never creates a group (RocketMQ does if groups are created by use).
func (h *groupHandler) get(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GroupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	c := h.groups.Get(req.Group)
	if c == nil {
		return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "No group in this broker")
	}
	return jsonAnswer(c), nil
}

func (h *groupHandler) all(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.AllGroupConfigHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if req.Light {
		return nil, router.ErrWouldBlock // see listLight
	}
	if req.Only != "" && (!protocol.IsLMQ(req.Only) || h.inUse(req.Only)) { // Get returns an LMQ group for any name
		return h.listOne(req.Only), nil
	}
	page, err := h.cfg.Load().Topics.page(req.GroupSeq, req.MaxGroupNum, req.DataVersion, req.After)
	if err != nil {
		return nil, err
	}
	version, part, total, next := readPage(h.groups.View, page, req.After)
	forbidden := h.groups.Forbidden()
	body := protocol.SubscriptionGroupWrapper{
		DataVersion: version, ForbiddenTable: forbidden, SubscriptionGroupTable: make(map[string]*protocol.SubscriptionGroupConfig, len(part)),
	}
	size := 0
	if req.After != nil { // the other responses have the complete table, like those of Java brokers
		body.ForbiddenTable = map[string]map[string]int32{}
	} else if page.size < math.MaxInt {
		size = jsonSize(forbidden)
	}
	for i, c := range part {
		topics := forbidden[c.GroupName]
		if page.size < math.MaxInt {
			size += jsonSize(map[string]*group.Config{c.GroupName: c})
			if req.After != nil && topics != nil {
				size += jsonSize(map[string]map[string]int32{c.GroupName: topics})
			}
		}
		if size > protocol.MaxBody && i > 0 { // the client requests the rest: it continues after the groups that it received
			if next != nil {
				next = &part[i-1].GroupName
			}
			break
		}
		body.SubscriptionGroupTable[c.GroupName] = c
		if req.After != nil && topics != nil {
			body.ForbiddenTable[c.GroupName] = topics
		}
	}
	answer := jsonAnswer(body)
	answer.Header = header.Of(protocol.AllGroupConfigResponse{TotalGroupNum: int32(total), Next: next})
	return answer, nil
}

// listOne returns the list of groups as if there were no others than the named group.
func (h *groupHandler) listOne(name string) *remoting.Command {
	body := protocol.SubscriptionGroupWrapper{DataVersion: h.groups.Version()}
	if c := h.groups.Get(name); c != nil {
		body.SubscriptionGroupTable = map[string]*group.Config{name: c}
	}
	answer := jsonAnswer(body)
	answer.Header = header.Of(protocol.AllGroupConfigResponse{TotalGroupNum: int32(len(body.SubscriptionGroupTable))})
	return answer
}

func jsonSize(v any) int { return len(javajson.Marshal(v, javajson.Bare)) }

// remove deletes the settings of a group, and with cleanOffset also its progress and its retry topic. The retry topic stays
// if the group has members, because their next heartbeat creates the group again. Dead letters always stay: tools delete
// their topic with another request. Unlike in RocketMQ, deleting a group does not create it again.
func (h *groupHandler) remove(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.DeleteGroupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if err := h.checkDelete(x, req.GroupName); err != nil {
		return nil, err
	}
	return h.sharing.serve(x, h.deletion(req.GroupName, req.CleanOffset || req.RemoveOffset))
}

// checkDelete returns an error if this broker must not delete a group for the sender of a request.
func (h *groupHandler) checkDelete(x *remoting.Exchange, name string) error {
	if err := refuseOnSlave(h.role); err != nil {
		return err
	}
	if protocol.IsMemberGroup(name) {
		return protocol.CheckGroup(name)
	}
	return h.lanes.checkRights(x, &group.Config{GroupName: name})
}

// deletion returns the change that deletes a group, and with clean also its progress.
func (h *groupHandler) deletion(name string, clean bool) scoped {
	change := h.sharing.deletion(metadata.Groups, name, clean, func() error { return h.lanes.canary.RemoveGroup(name, clean) })
	return h.lanes.around(change, func() error { return h.lanes.canary.CheckDeletion(name) }, name)
}

func (h *groupHandler) forbidden(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GroupForbiddenHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if req.Readable != nil {
		if h.groups.Get(req.Group) == nil {
			return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "Group %s does not exist", req.Group)
		}
		if h.topics.Get(req.Topic) == nil {
			return nil, protocol.Errorf(protocol.TopicNotExist, "Topic %s does not exist", req.Topic)
		}
		if err := h.groups.SetReadable(req.Group, req.Topic, *req.Readable); err != nil {
			return nil, err
		}
	}
	return jsonAnswer(protocol.GroupForbidden{
		Group: req.Group, Topic: req.Topic, Readable: h.groups.Readable([]byte(req.Group), []byte(req.Topic)),
	}), nil
}
