// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Topics as administrators and slaves see them: UPDATE_AND_CREATE_TOPIC (17), UPDATE_AND_CREATE_TOPIC_LIST (18),
// GET_ALL_TOPIC_CONFIG (21), DELETE_TOPIC_IN_BROKER (215), GET_SYSTEM_TOPIC_LIST_FROM_BROKER (305), GET_TOPIC_CONFIG (351),
// and SET_QUEUE_NUMBERS (900220, Goddard only).
//
// Not done: static topics (513, mappings are always empty).

package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/table/namespacelimit"
	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TopicHandler serves the requests listed above on the admin pool, because changes wait for the disk.
type TopicHandler struct {
	// DeletesLater reports whether a topic holds the retries of a deleted lane. See canary.Service.DeletesLater.
	DeletesLater func(topic string) bool

	Config *config.Live[brokerconfig.Config]
	Topics *topic.Table
	Role   *role.Role
	Limits *namespacelimit.Limiter
	Guard  *lossguard.Guard
	Queues *lossguard.Queues

	Sharing   *Sharing
	Removals  *Removals
	Registrar *registration.Registrar
}

// refuseOnSlave returns an error on a slave, whose settings are replaced by those of the master.
func refuseOnSlave(r *role.Role) error {
	if !r.IsMaster() {
		return protocol.Errorf(protocol.SystemError, "Can't modify topic or subscription group from slave broker, please execute it from master broker.")
	}
	return nil
}

// Update serves protocol.UpdateAndCreateTopic.
func (h *TopicHandler) Update(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.CreateTopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	changes, err := topic.ParseChanges(req.Attributes)
	if err != nil {
		return nil, protocol.Errorf(protocol.SystemError, "%v", err)
	}
	c := &protocol.TopicConfig{
		TopicName: req.Topic, ReadQueueNums: req.ReadQueueNums, WriteQueueNums: req.WriteQueueNums, Perm: req.Perm,
		TopicFilterType: protocol.TopicFilterType(req.TopicFilterType), Order: req.Order,
	}
	if req.TopicSysFlag != nil {
		c.TopicSysFlag = *req.TopicSysFlag
	}
	if err := cmp.Or(refuseOnSlave(h.Role), h.check(c.TopicName), checkFilterType(c)); err != nil {
		return nil, err
	}
	h.Queues.Complete(c, isDeliberate(x))
	request := &lossguard.Request{Consent: consentOf(x)}
	request.Topics = []protocol.ProposedTopic{protocol.ProposeTopic(c, false)}
	request.Topics[0].Attributes = changes
	if text := x.Request.Fields.Text(protocol.SettleField); text != "" {
		if request.Settle, err = protocol.ParseSettle(text); err != nil {
			return nil, protocol.Errorf(protocol.InvalidParameter, "%v", err)
		}
	}
	preview := func(before *protocol.TopicConfig) (*protocol.TopicConfig, error) {
		if req.New && before != nil {
			return h.Topics.Preview(before, topic.KeepReadable(before, c), request.Changes(c.TopicName, changes))
		}
		return h.preview(before, c, changes, request)
	}
	change := h.Sharing.define(metadata.Topics, c.TopicName, editTopic(c.TopicName, preview), func() error {
		if req.New {
			return h.createLocally(c, request.Changes(c.TopicName, changes))
		}
		_, err := h.Topics.Update(h.Queues.Keep(h.current(c.TopicName), c, request.Changes(c.TopicName, changes), request.Consent))
		if err == nil {
			h.Queues.Settle(c.TopicName)
		}
		return err
	})
	change.await = h.settling(change.await, c.TopicName)
	change.contended = h.Limits.NeedsDecision(c)
	return h.Sharing.serve(x, guarded(h.Guard, change, request, always(request)))
}

// isDeliberate reports whether a request has consent, or comes from one of Goddard's tools. These read a topic's settings
// before they change some of them. rocketmq-client-go reports a version of RocketMQ 4.
func isDeliberate(x *remoting.Exchange) bool {
	return consentOf(x) != 0 || (x.Request.Language == remoting.LanguageGo && x.Request.Version >= protocol.V5_0_0)
}

// SetNumbers serves protocol.SetQueueNumbers.
func (h *TopicHandler) SetNumbers(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.SetQueueNumbersHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if err := refuseOnSlave(h.Role); err != nil {
		return nil, err
	}
	return h.Sharing.reported(h.Topics.SetNumbers(&req))
}

// current returns the settings of a topic at this broker, or nil.
func (h *TopicHandler) current(name string) *protocol.TopicConfig {
	if t := h.Topics.Get(name); t != nil {
		return &t.TopicConfig
	}
	return nil
}

// preview is topic.Table.Preview for a request, whose removed queues may have to stay readable.
func (h *TopicHandler) preview(
	before, c *protocol.TopicConfig, changes topic.Changes, r *lossguard.Request,
) (*protocol.TopicConfig, error) {
	c, changes = h.Queues.Keep(before, c, r.Changes(c.TopicName, changes), r.Consent)
	return h.Topics.Preview(before, c, changes)
}

// settling returns a scoped.await that also removes the closed queues of a topic, if they are consumed.
func (h *TopicHandler) settling(
	await func(context.Context, metadata.Position) error, name string,
) func(context.Context, metadata.Position) error {
	return func(ctx context.Context, p metadata.Position) error {
		if err := await(ctx, p); err != nil {
			return err
		}
		if h.Queues.Settle(name) {
			h.Sharing.Master.Report(ctx)
		}
		return nil
	}
}

// createLocally creates a topic at this broker, without a decision of the controllers.
func (h *TopicHandler) createLocally(c *protocol.TopicConfig, changes topic.Changes) error {
	ctx, cancel := context.WithTimeout(h.Sharing.Running(), awaitTimeout)
	defer cancel()
	if err := h.Sharing.Master.PrepareNewTopic(ctx, c.TopicName); err != nil {
		return protocol.Errorf(protocol.SystemError, "%v", err)
	}
	return h.Topics.Define(c, changes)
}

// UpdateList creates or changes several topics. All names are checked before any topic is changed. A topic without changes
// does not end the list, as it does in RocketMQ.
func (h *TopicHandler) UpdateList(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.CreateTopicListBody
	if err := handler.DecodeBody(x, &req); err != nil {
		return nil, err
	}
	for _, c := range req.TopicConfigList {
		if c == nil {
			return nil, protocol.Errorf(protocol.InvalidParameter, "The specified topic is blank.")
		}
		if err := h.check(c.TopicName); err != nil {
			return nil, err
		}
	}
	if err := refuseOnSlave(h.Role); err != nil {
		return nil, err
	}
	for _, c := range req.TopicConfigList {
		if err := checkFilterType(c); err != nil {
			return nil, err
		}
	}
	request := &lossguard.Request{Consent: consentOf(x)}
	for _, c := range req.TopicConfigList {
		h.Queues.Complete(c, isDeliberate(x))
		request.Topics = append(request.Topics, protocol.ProposeTopic(c, false))
	}
	change := scoped{execute: func() (*remoting.Command, error) {
		return h.Sharing.reported(h.updateList(req.TopicConfigList, request))
	}}
	return guarded(h.Guard, change, request, always(request)).execute()
}

// updateList changes topics whose attributes are changes.
func (h *TopicHandler) updateList(list []*protocol.TopicConfig, r *lossguard.Request) error {
	kept := make([]*protocol.TopicConfig, len(list))
	names := make([]string, len(list))
	for i, c := range list {
		next, changes := h.Queues.Keep(h.current(c.TopicName), c, r.Changes(c.TopicName, c.Attributes), r.Consent)
		kept[i] = next.Clone()
		kept[i].Attributes = changes
		names[i] = c.TopicName
	}
	local, err := h.decideList(kept)
	if err == nil {
		err = h.Topics.UpdateList(local)
	}
	if err == nil {
		h.Queues.Settle(names...)
	}
	return err
}

// decideList has a list of topics decided if the limits of a namespace require that. It returns the topics that the
// caller still has to change.
func (h *TopicHandler) decideList(list []*protocol.TopicConfig) (local []*protocol.TopicConfig, err error) {
	if !slices.ContainsFunc(list, h.Limits.NeedsDecision) {
		return list, nil
	}
	master := h.Sharing.Master
	var edits []metasync.Edit
	for _, c := range list {
		if !master.Shares(metadata.Topics, c.TopicName) {
			local = append(local, c)
			continue
		}
		edits = append(edits, metasync.Edit{
			Kind:   metadata.Topics,
			Name:   c.TopicName,
			Groups: []string{h.Sharing.Group},
			Settings: editTopic(c.TopicName, func(before *protocol.TopicConfig) (*protocol.TopicConfig, error) {
				return h.Topics.Preview(before, c, c.Attributes)
			}),
		})
	}
	decided, err := h.Sharing.decideOwn(scoped{
		decide: func(ctx context.Context, _ []string, _ bool) (metasync.Decision, error) {
			return master.Define(ctx, edits, nil)
		},
		await: func(ctx context.Context, p metadata.Position) error { return master.AwaitEdits(ctx, p, edits) },
	})
	if !decided {
		return list, err
	}
	return local, err
}

// check returns an error for names that administrators cannot use.
func (h *TopicHandler) check(name string) error {
	if err := protocol.CheckTopic(name); err != nil {
		return err
	}
	if h.Config.Load().Topics.ValidateSystem && h.Topics.IsSystem(name) {
		return protocol.SystemTopicConflict(name)
	}
	return nil
}

// checkFilterType returns an error for unknown types, and sets the default.
func checkFilterType(c *protocol.TopicConfig) error {
	switch c.TopicFilterType {
	case "":
		c.TopicFilterType = protocol.SingleTag
	case protocol.SingleTag, protocol.MultiTag:
	default:
		return protocol.Errorf(protocol.SystemError, "topicFilterType = [%s] value invalid", c.TopicFilterType)
	}
	return nil
}

// checkDelete returns an error if this broker must not delete a topic. Existing topics may have characters that new ones
// cannot have, because they may come from a Java broker. LMQ topics have no settings.
func (h *TopicHandler) checkDelete(name string) error {
	if err := refuseOnSlave(h.Role); err != nil {
		return err
	}
	exists := h.Topics.Get(name) != nil || (protocol.IsLMQ(name) && nametable.ValidTopic(name))
	if err := protocol.CheckTopic(name); err != nil && !exists {
		return err
	}
	if h.Config.Load().Topics.ValidateSystem && h.Topics.IsSystem(name) {
		return protocol.SystemTopicConflict(name)
	}
	return nil
}

// Remove deletes a topic with its queues and the progress of groups. If clearRetryTopicWhenDeleteTopic is set, it also
// deletes the POP retry topics of groups that have read it. The retry topics of other consumers belong to the groups and
// stay.
func (h *TopicHandler) Remove(x *remoting.Exchange) (*remoting.Command, error) {
	var req struct {
		Topic string `header:"topic"`
	}
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if err := h.checkDelete(req.Topic); err != nil {
		return nil, err
	}
	if h.DeletesLater(req.Topic) {
		return handler.OK, nil
	}
	return h.Sharing.serve(x, h.Sharing.deletion(metadata.Topics, req.Topic, false, func() error { return h.Removals.RemoveTopics(req.Topic) }))
}

// Get serves protocol.GetTopicConfig.
func (h *TopicHandler) Get(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.TopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	c := h.Topics.Get(req.Topic)
	if c == nil {
		return nil, protocol.Errorf(protocol.TopicNotExist, "No topic in this broker. topic: %s", req.Topic)
	}
	return handler.JSON(protocol.TopicConfigAndMapping{TopicConfig: c.TopicConfig}), nil
}

// System serves protocol.GetSystemTopicListFromBroker.
func (h *TopicHandler) System(*remoting.Exchange) (*remoting.Command, error) {
	return handler.JSON(protocol.TopicList{TopicList: h.Topics.SystemNames()}), nil
}

// All serves protocol.GetAllTopicConfig.
func (h *TopicHandler) All(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.AllTopicConfigHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	page, err := pageOf(&h.Config.Load().Topics, req.TopicSeq, req.MaxTopicNum, req.DataVersion, req.After)
	if err != nil {
		return nil, err
	}
	version, part, total, next := readPage(h.Topics.View, page, req.After)
	body := protocol.TopicConfigWrapper{
		DataVersion: version, MappingDataVersion: new(protocol.DataVersion),
		TopicConfigTable:           make(map[string]*protocol.TopicConfig, len(part)),
		TopicQueueMappingDetailMap: map[string]*protocol.TopicQueueMappingDetail{},
		TopicQueueMappingInfoMap:   map[string]*protocol.TopicQueueMappingInfo{},
	}
	if req.CreatedAt != nil && *req.CreatedAt {
		body.CreatedAt = make(map[string]int64, len(part))
	}
	for _, c := range part {
		body.TopicConfigTable[c.TopicName] = &c.TopicConfig
		if body.CreatedAt != nil {
			body.CreatedAt[c.TopicName] = c.Since
		}
	}
	answer := handler.JSON(body)
	answer.Header = header.Of(protocol.AllTopicConfigResponse{TotalTopicNum: int32(total), Next: next})
	return answer, nil
}
