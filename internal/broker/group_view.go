// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GET_MESSAGE_STATE (900800), PREVIEW_LITE_MOVE (900801), LIST_LITE_TOPICS (900802). Package groupview does the work.

// viewHandler serves the requests above.
type viewHandler struct{ view *groupview.View }

func (h viewHandler) routes(l *pools) []router.Route {
	access := router.Get.On(router.Topic | router.Group)
	return []router.Route{
		{Code: protocol.GetMessageState, Name: "message state", Access: access, Handle: h.message, Pool: l.query},
		{Code: protocol.PreviewLiteMove, Name: "preview offsets of lite group", Access: access, Handle: h.previewMove, Pool: l.stats},
		{Code: protocol.ListLiteTopics, Name: "list lite topics", Access: access, Handle: h.liteTopics, Pool: l.stats},
	}
}

func (h viewHandler) message(x *remoting.Exchange) (*remoting.Command, error) {
	return answerQuery(x, func(req *protocol.MessageStateHeader) (*protocol.MessageState, error) {
		return h.view.Message(x.Context(), req)
	})
}

func (h viewHandler) previewMove(x *remoting.Exchange) (*remoting.Command, error) {
	return answerQuery(x, func(req *protocol.LiteMoveHeader) (*protocol.LiteMove, error) {
		_, effect, err := h.view.PlanLiteMove(x.Context(), req)
		return effect, err
	})
}

func (h viewHandler) liteTopics(x *remoting.Exchange) (*remoting.Command, error) {
	return answerQuery(x, h.view.LiteTopics)
}

// answerQuery decodes the header of a request, and answers with the JSON of its result.
func answerQuery[H, T any](x *remoting.Exchange, get func(*H) (*T, error)) (*remoting.Command, error) {
	var req H
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	result, err := get(&req)
	if err != nil {
		return nil, err
	}
	return jsonAnswer(result), nil
}
