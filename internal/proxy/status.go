// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// refusal is an error with a code of the gRPC protocol.
type refusal struct {
	code pb.Code
	text string
}

func (r *refusal) Error() string { return r.text }

func refuse(code pb.Code, format string, a ...any) error {
	return &refusal{code, fmt.Sprintf(format, a...)}
}

// statusOK is shared by all responses, and must not be modified.
var statusOK = &pb.Status{Code: pb.Code_OK, Message: "OK"}

// brokerCodes maps the response codes of brokers. Others are internal errors.
var brokerCodes = map[int32]pb.Code{
	protocol.SystemBusy:                    pb.Code_TOO_MANY_REQUESTS,
	protocol.FlowControl:                   pb.Code_TOO_MANY_REQUESTS,
	protocol.PollingFull:                   pb.Code_TOO_MANY_REQUESTS,
	protocol.RequestCodeNotSupported:       pb.Code_NOT_IMPLEMENTED,
	protocol.FlushDiskTimeout:              pb.Code_MASTER_PERSISTENCE_TIMEOUT,
	protocol.SlaveNotAvailable:             pb.Code_HA_NOT_AVAILABLE,
	protocol.FlushSlaveTimeout:             pb.Code_SLAVE_PERSISTENCE_TIMEOUT,
	protocol.MessageIllegal:                pb.Code_BAD_REQUEST,
	protocol.InvalidParameter:              pb.Code_BAD_REQUEST,
	protocol.IllegalOperation:              pb.Code_BAD_REQUEST,
	protocol.NoPermission:                  pb.Code_FORBIDDEN,
	protocol.TopicNotExist:                 pb.Code_TOPIC_NOT_FOUND,
	protocol.SubscriptionGroupNotExist:     pb.Code_CONSUMER_GROUP_NOT_FOUND,
	protocol.SubscriptionParseFailed:       pb.Code_ILLEGAL_FILTER_EXPRESSION,
	protocol.LMQQuotaExceeded:              pb.Code_LITE_TOPIC_QUOTA_EXCEEDED,
	protocol.LiteSubscriptionQuotaExceeded: pb.Code_LITE_SUBSCRIPTION_QUOTA_EXCEEDED,
}

// vagueRemarks are the causes whose remarks remoting clients expect, but that lack a fitting code or a remedy.
var vagueRemarks = []struct {
	cause  protocol.Cause
	code   pb.Code
	remedy string
}{
	{protocol.ErrNoRecall, pb.Code_FORBIDDEN, "start the broker with recallMessageEnable=true"},
	{protocol.ErrNoPropertyFilter, pb.Code_ILLEGAL_FILTER_EXPRESSION, "start the broker with enablePropertyFilter=true"},
	{protocol.ErrNamespaceFull, pb.Code_FORBIDDEN, "until then, a retry does not help"},
	{protocol.ErrDecided, pb.Code_PRECONDITION_FAILED, "a decision cannot be changed"},
}

// statusOf returns the status for the result of a call.
func statusOf(err error) *pb.Status {
	if err == nil {
		return statusOK
	}
	code, text := pb.Code_INTERNAL_SERVER_ERROR, err.Error()
	if r, ok := errors.AsType[*refusal](err); ok {
		code = r.code
	} else if e, ok := errors.AsType[*protocol.Error](err); ok {
		code, text = cmp.Or(brokerCodes[e.Code], code), cmp.Or(e.Remark, text)
		for _, v := range vagueRemarks {
			if e.Is(v.cause) {
				code, text = v.code, text+": "+v.remedy
			}
		}
	} else if errors.Is(err, context.DeadlineExceeded) {
		code = pb.Code_PROXY_TIMEOUT
	}
	if code == pb.Code_INVALID_RECEIPT_HANDLE { // applications search the text of the exception for this name
		text = code.String() + ": " + text
	}
	return &pb.Status{Code: code, Message: validText(remoting.ShortenError(text))}
}

// commonStatus returns the status of a response with at least one entry.
func commonStatus[E interface{ GetStatus() *pb.Status }](entries []E) *pb.Status {
	first := entries[0].GetStatus()
	for _, e := range entries[1:] {
		if e.GetStatus().Code != first.Code {
			return &pb.Status{Code: pb.Code_MULTIPLE_RESULTS, Message: pb.Code_MULTIPLE_RESULTS.String()}
		}
	}
	return first
}

// validText replaces invalid UTF-8, with which protobuf would not encode the response.
func validText(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }
