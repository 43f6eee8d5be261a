// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Successful responses without content. They are shared, because sending a response does not modify it.
var (
	okAnswer = &remoting.Command{Code: protocol.Success}
	okEmpty  = &remoting.Command{Code: protocol.Success, EmptyFields: true} // for requests for which RocketMQ has a response header class without fields
)

// jsonAnswer returns a successful response with a JSON body.
func jsonAnswer(body any) *remoting.Command {
	return &remoting.Command{Code: protocol.Success, Body: javajson.Marshal(body, javajson.Bare)}
}

// refusal returns an error response with an empty set of header fields, like okEmpty.
func refusal(code int32, remark string) *remoting.Command {
	return &remoting.Command{Code: code, Remark: remark, EmptyFields: true}
}

var errNoBody = errors.New("the request has no body")

// decodeBody decodes the JSON body of a request.
func decodeBody(x *remoting.Exchange, v any) error {
	if len(x.Request.Body) == 0 {
		return errNoBody
	}
	return javajson.UnmarshalUntrusted(x.Request.Body, v)
}

// answerUnless returns a function that sends a response to a request, or the error that it is called with.
func answerUnless(x *remoting.Exchange, resp *remoting.Command) func(error) {
	reply := x.ReplyTo()
	return func(err error) {
		if err != nil {
			reply.Send(router.RefusalOf(err))
			return
		}
		reply.Send(resp)
	}
}
