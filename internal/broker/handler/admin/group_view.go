// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GET_MESSAGE_STATE (900800), PREVIEW_LITE_MOVE (900801), LIST_LITE_TOPICS (900802). Package groupview does the work.

// ViewHandler serves the requests above.
type ViewHandler struct{ View *groupview.View }

// Message serves protocol.GetMessageState.
func (h ViewHandler) Message(x *remoting.Exchange) (*remoting.Command, error) {
	return handler.AnswerQuery(x, func(req *protocol.MessageStateHeader) (*protocol.MessageState, error) {
		return h.View.Message(x.Context(), req)
	})
}

// PreviewMove serves protocol.PreviewLiteMove.
func (h ViewHandler) PreviewMove(x *remoting.Exchange) (*remoting.Command, error) {
	return handler.AnswerQuery(x, func(req *protocol.LiteMoveHeader) (*protocol.LiteMove, error) {
		_, effect, err := h.View.PlanLiteMove(x.Context(), req)
		return effect, err
	})
}

// LiteTopics serves protocol.ListLiteTopics.
func (h ViewHandler) LiteTopics(x *remoting.Exchange) (*remoting.Command, error) {
	return handler.AnswerQuery(x, h.View.LiteTopics)
}
