// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrNotWritable is wrapped by the error of a send to a topic that exists but has no writable
// queue: the topic is read-only, or none of its brokers has a registered master.
var ErrNotWritable = errors.New("the topic exists, but no queue can be written: it is read-only, or no master broker is registered")

// ErrClosed is wrapped by the error of a call on a client that was closed before or during the call.
var ErrClosed = errors.New("client closed")

// ErrNotDurable means that a broker has stored a message, but the flush to disk or the replication did not finish in
// time. The message will be delivered, unless that broker fails within the next moments.
//
// The send returns a valid result together with an error that wraps ErrNotDurable. The same result is in
// [Error.Result]. The code of the error is [CodeFlushDiskTimeout], [CodeFlushSlaveTimeout] or [CodeSlaveNotAvailable].
var ErrNotDurable = errors.New("the message is stored and will be delivered, but it is lost if the broker fails now")

// These errors say why [Producer.Recall] has failed. Both have the code [CodeIllegalOperation]. Only Goddard's brokers
// tell them apart.
var (
	// ErrDelivered means that the recall is too late: consumers get the message.
	ErrDelivered error = protocol.ErrTimerDelivered
	// ErrRecalled means that an earlier recall has succeeded: no consumer gets the message.
	ErrRecalled error = protocol.ErrTimerCancelled
)

// Code identifies the reason for a failure. It is either the response code of a broker or name server, or one of
// the client's own codes, such as [CodeConnect]. A Code can be the target of errors.Is:
//
//	if errors.Is(err, client.CodeTimeout) { ... }
type Code int32

// These codes are set by the client itself, not by a broker. They correspond to RocketMQ's class ClientErrorCode.
const (
	// CodeClient means that the client itself refused or ended the call: a message or an option is invalid, the
	// client is closed, or the context was canceled.
	CodeClient Code = -1
	// CodeConnect means that the connection could not be opened, or that it broke.
	CodeConnect Code = 10001
	// CodeTimeout means that no response arrived in time.
	CodeTimeout Code = 10002
	// CodeNoBroker means that the broker is unknown or has no master.
	CodeNoBroker Code = 10003
	// CodeNoNameServer means that no name server responds.
	CodeNoNameServer Code = 10004
	// CodeNoRoute means that the topic does not exist or has no usable queue.
	CodeNoRoute Code = 10005
	// CodeNoReply means that no consumer replied in time to a request-reply call.
	CodeNoReply Code = 10006
)

// These are the response codes of brokers that applications often handle. RocketMQ defines them in its class
// ResponseCode. Brokers can also return codes that are not listed here.
const (
	// CodeSystemError is the broker's general code for a failure. [Error.Remark] has the reason.
	CodeSystemError = Code(protocol.SystemError)
	// CodeSystemBusy means that the broker is overloaded. The request may succeed later.
	CodeSystemBusy = Code(protocol.SystemBusy)
	// CodeFlushDiskTimeout means that the message is stored, but was not flushed to disk in time. See
	// [ErrNotDurable].
	CodeFlushDiskTimeout = Code(protocol.FlushDiskTimeout)
	// CodeSlaveNotAvailable means that the message is stored, but no slave was available to replicate it. See
	// [ErrNotDurable].
	CodeSlaveNotAvailable = Code(protocol.SlaveNotAvailable)
	// CodeFlushSlaveTimeout means that the message is stored, but was not replicated in time. See [ErrNotDurable].
	CodeFlushSlaveTimeout = Code(protocol.FlushSlaveTimeout)
	// CodeMessageIllegal means that the message is invalid, for example because it is too large.
	CodeMessageIllegal = Code(protocol.MessageIllegal)
	// CodeNotAvailable means that the broker cannot serve the request now, for example because its disk is full or
	// it is not the master.
	CodeNotAvailable = Code(protocol.ServiceNotAvailable)
	// CodeNoPermission means that access control, or the permission of the broker, topic or group, forbids the
	// request.
	CodeNoPermission = Code(protocol.NoPermission)
	// CodeTopicNotExist means that the server does not have the topic.
	CodeTopicNotExist = Code(protocol.TopicNotExist)
	// CodeNotFound means that a query found nothing, for example no message with the given id.
	CodeNotFound = Code(protocol.QueryNotFound)
	// CodeBadSubscription means that the broker cannot parse the filter expression.
	CodeBadSubscription = Code(protocol.SubscriptionParseFailed)
	// CodeGroupNotExist means that the broker does not have the consumer group.
	CodeGroupNotExist = Code(protocol.SubscriptionGroupNotExist)
	// CodeInvalidParameter means that a value in the request is invalid.
	CodeInvalidParameter = Code(protocol.InvalidParameter)
	// CodeIllegalOperation means that the broker does not allow the operation, for example the recall of a message
	// that is already due.
	CodeIllegalOperation = Code(protocol.IllegalOperation)
	// CodeGoAway means that the broker is shutting down.
	CodeGoAway = Code(protocol.GoAway)
)

var clientCodeNames = map[Code]string{
	CodeClient:  "client error",
	CodeConnect: "no connection", CodeTimeout: "no response in time", CodeNoBroker: "no such broker",
	CodeNoNameServer: "no name server", CodeNoRoute: "no route", CodeNoReply: "no reply in time",
}

// Error returns a description of the code. For a response code of a server, that is RocketMQ's name of the code,
// followed by its number.
func (c Code) Error() string {
	if name, ok := clientCodeNames[c]; ok {
		return name
	}
	return fmt.Sprintf("%s (%d)", protocol.ResponseName(int32(c)), int32(c))
}

// Error describes a failure. Every error that this package returns contains an *Error, except io.EOF.
type Error struct {
	Code   Code   // the reason for the failure
	Op     string // the failed operation and its object, such as "send to topic orders"
	Addr   string // the address of the server, or "" if no server was involved
	Remark string // the error message of the server
	Err    error  // the cause, or nil if the server responded with an error
	// MaybeStored reports whether the message may be stored although sending it failed, because a
	// broker did not respond or did not know the outcome. If the message is sent again, consumers may
	// receive it twice.
	MaybeStored bool
	// Result describes where the broker has stored the message. It is set only if the error wraps ErrNotDurable.
	Result *SendResult

	// explained is true if the text of Err already says what Code means. The error text then leaves out the code.
	explained bool
}

// Error returns one line with the operation, the server, the code and the cause. The line also says if the message
// may have been stored.
func (e *Error) Error() string {
	if e.MaybeStored && e.Result == nil {
		return e.describe() + " (the message may be stored)"
	}
	return e.describe()
}

func (e *Error) describe() string {
	text := e.Op
	if e.Addr != "" {
		text += " at " + e.Addr
	}
	switch {
	// Leave out e.Code if it adds no information:
	//   - The code is CodeClient, which only says that the error arose in the client.
	//   - The text of e.Err already explains the code.
	//   - e.Err is or wraps another *Error, which prints its own code.
	case e.Err != nil && (e.Code == CodeClient || e.explained || errors.As(e.Err, new(*Error))):
		return text + ": " + e.Err.Error()
	case e.Remark != "":
		return text + ": " + e.Code.Error() + ": " + e.Remark
	}
	text += ": " + e.Code.Error()
	if e.Err == nil {
		return text
	}
	cause := strings.TrimPrefix(e.Err.Error(), e.Addr+": ")
	if cause == e.Code.Error() {
		return text
	}
	return text + ": " + cause
}

// Unwrap returns the cause of the error, e.Err.
func (e *Error) Unwrap() error { return e.Err }

// Is reports whether its argument is the [Code] of e. This makes errors.Is(err, CodeTimeout) work.
func (e *Error) Is(target error) bool {
	c, ok := target.(Code)
	// The second condition makes checks such as errors.Is(err, protocol.ErrBadSignature) work. Such a failure has no
	// response code of its own, so only the server's error text (e.Remark) identifies it.
	return ok && c == e.Code || (&protocol.Error{Remark: e.Remark}).Is(target)
}

// CodeOf returns the code of the *[Error] in err's chain. It returns 0 if err is nil, and [CodeClient] if the chain
// has no *Error.
func CodeOf(err error) Code {
	if err == nil {
		return 0
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return CodeClient
}

// retriedCodes holds the response codes after which a send is retried at another broker. RocketMQ keeps this list in
// DefaultMQProducer.retryResponseCodes.
var retriedCodes = map[Code]bool{
	Code(protocol.SystemError):         true,
	Code(protocol.SystemBusy):          true,
	Code(protocol.ServiceNotAvailable): true,
	Code(protocol.NoPermission):        true,
	Code(protocol.TopicNotExist):       true,
	Code(protocol.NoBuyerID):           true,
	Code(protocol.NotInCurrentUnit):    true,
	Code(protocol.GoAway):              true,
}

// isNetwork reports whether the request failed without a response.
func (e *Error) isNetwork() bool { return e.Code == CodeConnect || e.Code == CodeTimeout }

// retryable reports whether another attempt may succeed, either at another broker or after a change of the master.
func (e *Error) retryable() bool {
	return e.isNetwork() || e.Code == CodeNoBroker || retriedCodes[e.Code]
}

// unreachable reports whether the request failed before any broker executed it, for one of these reasons:
//   - The broker group has no master.
//   - The broker is shutting down.
//   - The request was never sent, because of a connection failure or a timeout.
func (e *Error) unreachable() bool {
	return e.Code == CodeNoBroker || e.Code == CodeGoAway || e.isNetwork() && !e.maybeExecuted()
}

// maybeExecuted reports whether the request may have been executed although it failed: it was sent,
// and there was no response.
func (e *Error) maybeExecuted() bool {
	return (e.isNetwork() || errors.Is(e.Err, context.Canceled)) && !errors.As(e.Err, new(dialFailure)) && !errors.Is(e.Err, remoting.ErrNotSent)
}

// isPermanent reports whether the request will keep failing until somebody changes the configuration.
func (e *Error) isPermanent() bool {
	switch int32(e.Code) {
	case protocol.NoPermission, protocol.TopicNotExist, protocol.SubscriptionParseFailed,
		protocol.SubscriptionGroupNotExist, protocol.InvalidParameter, protocol.RequestCodeNotSupported:
		return true
	}
	return e.Code == CodeNoRoute
}

// invalid returns an *Error for a failure of the operation op that the application must correct, such as a bad option.
// The first matching case applies:
//   - If err is itself an *Error, it is returned unchanged.
//   - If err wraps an *Error, the result has the code of that *Error.
//   - Otherwise the result has the code CodeClient.
func invalid(op string, err error) *Error {
	if own, ok := err.(*Error); ok {
		return own
	}
	// The client shares some validation functions with the broker, and they return a *protocol.Error with a response
	// code. Keep only its text, so that the application does not mistake the error for a broker's response.
	if answer, ok := err.(*protocol.Error); ok {
		err = errors.New(answer.Remark)
	}
	return &Error{Code: CodeOf(err), Op: op, Err: err}
}

// wrap returns err as an *Error with the code that fits it.
func wrap(op, addr string, err error) *Error {
	var own *Error
	var answer *protocol.Error
	var dial dialFailure
	switch {
	case errors.As(err, &own):
		return own
	case errors.As(err, &answer):
		return &Error{Code: Code(answer.Code), Op: op, Addr: addr, Remark: answer.Remark}
	case errors.Is(err, route.ErrNoNameServer):
		return &Error{Code: CodeNoNameServer, Op: op, Err: err}
	case errors.Is(err, remoting.ErrTooLarge):
		return &Error{Code: CodeMessageIllegal, Op: op, Err: err}
	case errors.As(err, &dial) && !dial.expired:
		return &Error{Code: CodeConnect, Op: op, Addr: addr, Err: err}
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, remoting.ErrTimeout):
		return &Error{Code: CodeTimeout, Op: op, Addr: addr, Err: err}
	case errors.Is(err, context.Canceled), errors.Is(err, ErrClosed):
		return &Error{Code: CodeClient, Op: op, Addr: addr, Err: err}
	}
	return &Error{Code: CodeConnect, Op: op, Addr: addr, Err: err}
}
