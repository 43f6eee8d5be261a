// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Topics as administrators and slaves see them: UPDATE_AND_CREATE_TOPIC (17), UPDATE_AND_CREATE_TOPIC_LIST (18),
// GET_ALL_TOPIC_CONFIG (21), DELETE_TOPIC_IN_BROKER (215), GET_SYSTEM_TOPIC_LIST_FROM_BROKER (305), GET_TOPIC_CONFIG (351).
//
// Not done: static topics (513, mappings are always empty).

import (
	"cmp"
	"context"
	"math"

	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// topicHandler serves the requests listed above on the admin pool, because changes wait for the disk.
type topicHandler struct {
	// deletesLater reports whether a topic holds the retries of a deleted lane. See canary.Service.DeletesLater.
	deletesLater func(topic string) bool

	cfg    *config.Live[Config]
	topics *topic.Table
	state  *state.State
	role   *role.Role

	sharing   *sharing
	resends   *resendHandler
	registrar *registration.Registrar
}

func (b *Broker) newTopicHandler() *topicHandler {
	return &topicHandler{cfg: b.cfg, topics: b.topics, state: b.state, role: b.role, sharing: b.sharing, registrar: b.registrar,
		deletesLater: func(topic string) bool { return b.canary.DeletesLater(topic) },
		resends:      &resendHandler{broker: b.cfg.Load().Identity.Name, sharing: b.sharing, topics: b.topics, store: b.store}}
}

// refuseOnSlave returns an error on a slave, whose settings are replaced by those of the master.
func refuseOnSlave(r *role.Role) error {
	if !r.IsMaster() {
		return protocol.Errorf(protocol.SystemError, "Can't modify topic or subscription group from slave broker, please execute it from master broker.")
	}
	return nil
}

func (h *topicHandler) update(x *remoting.Exchange) (*remoting.Command, error) {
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
	if err := cmp.Or(refuseOnSlave(h.role), h.check(c.TopicName), checkFilterType(c)); err != nil {
		return nil, err
	}
	preview := func(before *protocol.TopicConfig) (*protocol.TopicConfig, error) {
		if req.New && before != nil {
			return h.topics.Preview(before, topic.KeepReadable(before, c), changes)
		}
		return h.topics.Preview(before, c, changes)
	}
	return h.sharing.serve(x, h.sharing.define(metadata.Topics, c.TopicName, editTopic(c.TopicName, preview), func() error {
		if req.New {
			return h.createLocally(c, changes)
		}
		_, err := h.topics.Update(c, changes)
		return err
	}))
}

// createLocally creates a topic at this broker, without a decision of the controllers.
func (h *topicHandler) createLocally(c *protocol.TopicConfig, changes topic.Changes) error {
	ctx, cancel := context.WithTimeout(h.sharing.running(), awaitTimeout)
	defer cancel()
	if err := h.sharing.master.PrepareNewTopic(ctx, c.TopicName); err != nil {
		return protocol.Errorf(protocol.SystemError, "%v", err)
	}
	return h.topics.Define(c, changes)
}

// updateList creates or changes several topics. All names are checked before any topic is changed. A topic without changes
// does not end the list, as it does in RocketMQ.
func (h *topicHandler) updateList(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.CreateTopicListBody
	if err := decodeBody(x, &req); err != nil {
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
	if err := refuseOnSlave(h.role); err != nil {
		return nil, err
	}
	for _, c := range req.TopicConfigList {
		if err := checkFilterType(c); err != nil {
			return nil, err
		}
	}
	return h.sharing.reported(h.topics.UpdateList(req.TopicConfigList))
}

// check returns an error for names that administrators cannot use.
func (h *topicHandler) check(name string) error {
	if err := protocol.CheckTopic(name); err != nil {
		return err
	}
	if h.cfg.Load().Topics.ValidateSystem && h.topics.IsSystem(name) {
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
func (h *topicHandler) checkDelete(name string) error {
	if err := refuseOnSlave(h.role); err != nil {
		return err
	}
	exists := h.topics.Get(name) != nil || (protocol.IsLMQ(name) && nametable.ValidTopic(name))
	if err := protocol.CheckTopic(name); err != nil && !exists {
		return err
	}
	if h.cfg.Load().Topics.ValidateSystem && h.topics.IsSystem(name) {
		return protocol.SystemTopicConflict(name)
	}
	return nil
}

// remove deletes a topic with its queues and the progress of groups. If clearRetryTopicWhenDeleteTopic is set, it also
// deletes the POP retry topics of groups that have read it. The retry topics of other consumers belong to the groups and
// stay.
func (h *topicHandler) remove(x *remoting.Exchange) (*remoting.Command, error) {
	var req struct {
		Topic string `header:"topic"`
	}
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if err := h.checkDelete(req.Topic); err != nil {
		return nil, err
	}
	if h.deletesLater(req.Topic) {
		return okAnswer, nil
	}
	return h.sharing.serve(x, h.sharing.deletion(metadata.Topics, req.Topic, false, func() error { return h.removeAll(req.Topic) }))
}

// removeAll deletes topics at this broker, see remove.
func (h *topicHandler) removeAll(topics ...string) error {
	defer h.resends.forget(topics)
	return h.state.RemoveTopics(topics...)
}

func (h *topicHandler) get(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.TopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	c := h.topics.Get(req.Topic)
	if c == nil {
		return nil, protocol.Errorf(protocol.TopicNotExist, "No topic in this broker. topic: %s", req.Topic)
	}
	return jsonAnswer(protocol.TopicConfigAndMapping{TopicConfig: c.TopicConfig}), nil
}

func (h *topicHandler) system(*remoting.Exchange) (*remoting.Command, error) {
	return jsonAnswer(protocol.TopicList{TopicList: h.topics.SystemNames()}), nil
}

func (h *topicHandler) all(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.AllTopicConfigHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	page, err := h.cfg.Load().Topics.page(req.TopicSeq, req.MaxTopicNum, req.DataVersion, req.After)
	if err != nil {
		return nil, err
	}
	version, part, total, next := readPage(h.topics.View, page, req.After)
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
	answer := jsonAnswer(body)
	answer.Header = header.Of(protocol.AllTopicConfigResponse{TotalTopicNum: int32(total), Next: next})
	return answer, nil
}

// page is the requested part of a table.
type page struct {
	first, size int // size is math.MaxInt for the complete table
	known       *protocol.DataVersion
}

// page returns the requested part. It is the complete table if the request has no field of a page, or if
// enableSplitMetadata is off. Slaves, which send after, always get parts: they need the table also if it does not fit into a response.
func (c *TopicConfig) page(first, limit *int32, version string, after *string) (page, error) {
	if after == nil && (!c.SplitMetadata || first == nil && limit == nil && version == "") {
		return page{size: math.MaxInt}, nil
	}
	p := page{size: int(c.SplitMetadataSize)}
	if first != nil {
		p.first = int(*first)
	}
	if limit != nil {
		p.size = min(p.size, int(*limit))
	}
	if version != "" {
		p.known = new(protocol.DataVersion)
		if err := javajson.Unmarshal([]byte(version), p.known); err != nil {
			return page{}, protocol.Errorf(protocol.SystemError, "dataVersion: %v", err)
		}
	}
	return p, nil
}

// readPage returns the requested part of a table, and the total number of entries. If after is set, the part begins after
// that name, and next is the name after which the following part begins, or "" for the last part. Otherwise next is nil.
func readPage[V any](
	table versioned.View[V], p page, after *string,
) (version protocol.DataVersion, part []*V, total int, next *string) {
	if after == nil {
		version, part, total = table.Page(p.first, p.size, p.known)
		return version, part, total, nil
	}
	total = table.Len()
	version, part, last := table.After(*after, p.size)
	return version, part, total, &last
}
