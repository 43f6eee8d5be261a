// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Consumer groups as administrators and slaves see them: UPDATE_AND_CREATE_SUBSCRIPTIONGROUP (200),
// UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST (225), GET_ALL_SUBSCRIPTIONGROUP_CONFIG (201), DELETE_SUBSCRIPTIONGROUP (207),
// GET_SUBSCRIPTIONGROUP_CONFIG (352), UPDATE_AND_GET_GROUP_FORBIDDEN (353).

package admin

import (
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/consume/firstgroup"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state/binding"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GroupHandler serves the requests listed above on the admin pool, because changes wait for the disk.
type GroupHandler struct {
	First    *firstgroup.Rule
	Bindings *binding.Table
	Config   *config.Live[brokerconfig.Config]
	Groups   *group.Table
	Topics   *topic.Table
	Role     *role.Role
	Sharing  *Sharing
	InUse    func(group string) bool           // it has members or offsets
	Check    func(list ...*group.Config) error // see Broker.checkGroups
	Lanes    *LaneChanges
	View     *groupview.View
	Guard    *lossguard.Guard

	Removals *Removals
}

// Update serves protocol.UpdateAndCreateSubscriptionGroup.
func (h *GroupHandler) Update(x *remoting.Exchange) (*remoting.Command, error) {
	c := new(protocol.SubscriptionGroupConfig)
	if err := handler.DecodeBody(x, c); err != nil {
		return nil, err
	}
	if err := refuseOnSlave(h.Role); err != nil {
		return nil, err
	}
	if err := h.Check(c); err != nil {
		return nil, err
	}
	if err := h.Lanes.checkRights(x, c); err != nil {
		return nil, err
	}
	apply := func() error { return h.apply([]*group.Config{c}) }
	change := h.Sharing.define(metadata.Groups, c.GroupName, editGroup(c), apply)
	change = h.Lanes.around(change, func() error { return h.Lanes.checkUpdates(c) }, c.GroupName)
	return h.Sharing.serve(x, h.guarded(x, change, c))
}

// UpdateList serves protocol.UpdateAndCreateSubscriptionGroupList.
func (h *GroupHandler) UpdateList(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.SubscriptionGroupListBody
	if err := handler.DecodeBody(x, &req); err != nil {
		return nil, err
	}
	if err := refuseOnSlave(h.Role); err != nil {
		return nil, err
	}
	if err := h.Check(req.GroupConfigList...); err != nil {
		return nil, err
	}
	list := req.GroupConfigList
	if slices.Contains(list, nil) {
		return nil, protocol.CheckGroup("")
	}
	if err := h.Lanes.checkRights(x, list...); err != nil {
		return nil, err
	}
	change := scoped{execute: func() (*remoting.Command, error) { return h.Sharing.reported(h.apply(list)) }}
	change = h.Lanes.around(change, func() error { return h.Lanes.checkUpdates(list...) }, groupNames(list)...)
	return h.guarded(x, change, list...).execute()
}

// guarded returns a change of groups that must pass the guard.
func (h *GroupHandler) guarded(x *remoting.Exchange, change scoped, list ...*group.Config) scoped {
	request := &lossguard.Request{Consent: consentOf(x)}
	for _, c := range list {
		request.Groups = append(request.Groups, protocol.ProposeGroup(c, false))
	}
	return guarded(h.Guard, change, request, always(request))
}

func groupNames(list []*group.Config) []string {
	names := make([]string, len(list))
	for i, c := range list {
		names[i] = c.GroupName
	}
	return names
}

func (h *GroupHandler) apply(list []*protocol.SubscriptionGroupConfig) error {
	if err := refuseOnSlave(h.Role); err != nil {
		return err
	}
	for _, c := range list {
		if err := protocol.CheckGroup(c.GroupName); err != nil {
			return err
		}
	}
	if len(list) > 0 {
		if err := h.Groups.Update(list...); err != nil {
			return err
		}
	}
	for _, c := range list { // created or enlarged with the group: see state.EnsureRetryTopic
		if retry := h.Topics.Get(protocol.RetryTopic(c.GroupName)); retry != nil {
			if err := h.Topics.WaitDurable(retry); err != nil {
				return err
			}
		}
	}
	return nil
}

// Get returns the settings of a group. It never creates a group (RocketMQ does if groups are created by use).
func (h *GroupHandler) Get(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GroupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	c := h.Groups.Get(req.Group)
	if c == nil {
		return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "No group in this broker")
	}
	return handler.JSON(c), nil
}

// All serves protocol.GetAllSubscriptionGroupConfig.
func (h *GroupHandler) All(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.AllGroupConfigHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if req.Light {
		return nil, router.ErrWouldBlock // see ListLight
	}
	if req.Only != "" && (!protocol.IsLMQ(req.Only) || h.InUse(req.Only)) { // Get returns an LMQ group for any name
		return h.listOne(req.Only), nil
	}
	page, err := pageOf(&h.Config.Load().Topics, req.GroupSeq, req.MaxGroupNum, req.DataVersion, req.After)
	if err != nil {
		return nil, err
	}
	version, part, total, next := readPage(h.Groups.View, page, req.After)
	forbidden := h.Groups.Forbidden()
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
	answer := handler.JSON(body)
	answer.Header = header.Of(protocol.AllGroupConfigResponse{TotalGroupNum: int32(total), Next: next})
	return answer, nil
}

// listOne returns the list of groups as if there were no others than the named group.
func (h *GroupHandler) listOne(name string) *remoting.Command {
	body := protocol.SubscriptionGroupWrapper{DataVersion: h.Groups.Version()}
	if c := h.Groups.Get(name); c != nil {
		body.SubscriptionGroupTable = map[string]*group.Config{name: c}
	}
	answer := handler.JSON(body)
	answer.Header = header.Of(protocol.AllGroupConfigResponse{TotalGroupNum: int32(len(body.SubscriptionGroupTable))})
	return answer
}

func jsonSize(v any) int { return len(javajson.Marshal(v, javajson.Bare)) }

// Remove deletes the settings of a group, and with cleanOffset also its progress and its retry topic. The retry topic stays
// if the group has members, because their next heartbeat creates the group again. Dead letters always stay: tools delete
// their topic with another request. Unlike in RocketMQ, deleting a group does not create it again.
func (h *GroupHandler) Remove(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.DeleteGroupHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if err := h.checkDelete(x, req.GroupName); err != nil {
		return nil, err
	}
	return h.Sharing.serve(x, h.deletion(req.GroupName, req.CleanOffset || req.RemoveOffset))
}

// checkDelete returns an error if this broker must not delete a group for the sender of a request.
func (h *GroupHandler) checkDelete(x *remoting.Exchange, name string) error {
	if err := refuseOnSlave(h.Role); err != nil {
		return err
	}
	if protocol.IsMemberGroup(name) {
		return protocol.CheckGroup(name)
	}
	return h.Lanes.checkRights(x, &group.Config{GroupName: name})
}

// deletion returns the change that deletes a group, and with clean also its progress.
func (h *GroupHandler) deletion(name string, clean bool) scoped {
	change := h.Sharing.deletion(metadata.Groups, name, clean, func() error { return h.Removals.RemoveGroup(name, clean) })
	return h.Lanes.around(change, func() error { return h.Lanes.Canary.CheckDeletion(name) }, name)
}

// Forbidden serves protocol.UpdateAndGetGroupForbidden.
func (h *GroupHandler) Forbidden(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.GroupForbiddenHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if req.Readable != nil {
		if h.Groups.Get(req.Group) == nil {
			return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "Group %s does not exist", req.Group)
		}
		if h.Topics.Get(req.Topic) == nil {
			return nil, protocol.Errorf(protocol.TopicNotExist, "Topic %s does not exist", req.Topic)
		}
		if err := h.Groups.SetReadable(req.Group, req.Topic, *req.Readable); err != nil {
			return nil, err
		}
	}
	return handler.JSON(protocol.GroupForbidden{
		Group: req.Group, Topic: req.Topic, Readable: h.Groups.Readable([]byte(req.Group), []byte(req.Topic)),
	}), nil
}
