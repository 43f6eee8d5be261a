// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"strings"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// handle is the receipt handle that a client gets. That of a message from a lite topic has the name as a further field, so that no
// call depends on what the client says about lite topics.
type handle struct {
	protocol.ReceiptHandle
	liteTopic string
}

const (
	liteField = " lite:"
	maxHandle = 1 << 10 // bytes
)

var errHandleSyntax = &refusal{pb.Code_INVALID_RECEIPT_HANDLE, "receipt handle is invalid: use the one of the received message"}

func (h handle) String() string {
	if h.liteTopic == "" {
		return h.ReceiptHandle.String()
	}
	return h.ReceiptHandle.String() + liteField + h.liteTopic
}

func parseHandle(text string) (h handle, err error) {
	if len(text) > maxHandle {
		return h, errHandleSyntax
	}
	text, liteTopic, isLite := strings.Cut(text, liteField)
	if h.ReceiptHandle, err = protocol.ParseReceiptHandle(text); err != nil || isLite && protocol.CheckLiteTopic(liteTopic) != nil {
		return h, errHandleSyntax
	}
	h.liteTopic = liteTopic
	return h, nil
}
