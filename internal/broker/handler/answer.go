// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package handler

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Successful responses without content. They are shared, because sending a response does not modify it.
var (
	OK      = &remoting.Command{Code: protocol.Success}
	OKEmpty = &remoting.Command{Code: protocol.Success, EmptyFields: true} // for requests for which RocketMQ has a response header class without fields
)

// JSON returns a successful response with a JSON body.
func JSON(body any) *remoting.Command {
	return &remoting.Command{Code: protocol.Success, Body: javajson.Marshal(body, javajson.Bare)}
}

// Refusal returns an error response with an empty set of header fields, like OKEmpty.
func Refusal(code int32, remark string) *remoting.Command {
	return &remoting.Command{Code: code, Remark: remark, EmptyFields: true}
}

// ErrNoBody is returned by DecodeBody for an empty body.
var ErrNoBody = errors.New("the request has no body")

// DecodeBody decodes the JSON body of a request.
func DecodeBody(x *remoting.Exchange, v any) error {
	if len(x.Request.Body) == 0 {
		return ErrNoBody
	}
	return javajson.UnmarshalUntrusted(x.Request.Body, v)
}

// AnswerUnless returns a function that sends a response to a request, or the error that it is called with.
func AnswerUnless(x *remoting.Exchange, resp *remoting.Command) func(error) {
	reply := x.ReplyTo()
	return func(err error) {
		if err != nil {
			reply.Send(router.RefusalOf(err))
			return
		}
		reply.Send(resp)
	}
}

// AnswerQuery decodes the header of a request, and answers with the JSON of its result.
func AnswerQuery[H, T any](x *remoting.Exchange, get func(*H) (*T, error)) (*remoting.Command, error) {
	var req H
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	result, err := get(&req)
	if err != nil {
		return nil, err
	}
	return JSON(result), nil
}
