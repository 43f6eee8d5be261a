// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Deletion of several topics or consumer groups: DELETE_TOPIC_IN_BROKER_LIST (5002), DELETE_SUBSCRIPTION_GROUP_LIST (5003).
//
// All names and rights are checked first. Then each name is deleted in this broker group, as by request 215 or 207. A
// name that does not exist is no error, so a request can be repeated after a failure.

package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// RemoveList serves protocol.DeleteTopicInBrokerList.
func (h *TopicHandler) RemoveList(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.DeleteTopicListBody
	if err := handler.DecodeBody(x, &req); err != nil {
		return nil, err
	}
	names, err := req.TopicList.Names()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if err := h.checkDelete(name); err != nil {
			return nil, err
		}
	}
	defer h.Sharing.Master.Report(h.Sharing.Running())
	return deleteEach(h.Sharing.Running(), names, func(name string) error {
		if h.DeletesLater(name) {
			return nil
		}
		return h.Sharing.Master.Remove(metadata.Topics, name, func() error { return h.Removals.RemoveTopics(name) })
	}), nil
}

// RemoveList serves protocol.DeleteSubscriptionGroupList.
func (h *GroupHandler) RemoveList(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.DeleteGroupListBody
	if err := handler.DecodeBody(x, &req); err != nil {
		return nil, err
	}
	names, err := req.GroupNameList.Names()
	if err != nil {
		return nil, err
	}
	var lanes, others []string // a base can be deleted only after its lanes
	for _, name := range names {
		if name == "" {
			return nil, protocol.CheckGroup(name)
		}
		if err := h.checkDelete(x, name); err != nil {
			return nil, err
		}
		if h.Groups.Get(name).LaneOf() != "" {
			lanes = append(lanes, name)
		} else {
			others = append(others, name)
		}
	}
	return deleteEach(h.Sharing.Running(), slices.Concat(lanes, others), func(name string) error {
		_, err := h.deletion(name, req.CleanOffset).execute()
		return err
	}), nil
}

// deleteEach calls remove for each name, until a call fails or ctx ends. It returns the response, which after a
// failure says how far the deletion has come.
func deleteEach(ctx context.Context, names []string, remove func(name string) error) *remoting.Command {
	for i, name := range names {
		err := ctx.Err()
		if err == nil {
			err = remove(name)
		}
		if err == nil {
			continue
		}
		cause, ok := errors.AsType[*protocol.Error](err)
		if !ok {
			cause = &protocol.Error{Code: protocol.SystemError, Remark: err.Error()}
		}
		resp := handler.JSON(protocol.PartialDeletion{Deleted: names[:i]})
		resp.Code = cause.Code
		resp.Remark = fmt.Sprintf("deleted %d of %d, and stopped at %.255s: %s", i, len(names), name, cause.Remark)
		return resp
	}
	return handler.OK
}
