// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// decode reads header and body of a request.
func decode(x *remoting.Exchange, h, body any) error {
	if err := header.Decode(x.Request.Fields, h); err != nil {
		return err
	}
	if err := javajson.UnmarshalUntrusted(x.Request.Body, body); err != nil {
		return protocol.Errorf(protocol.ControllerInvalidRequest, "invalid body: %v", err)
	}
	return nil
}

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// respond adds the code and the remark of an error to a response.
func respond(resp *remoting.Command, err error) *remoting.Command {
	if resp == nil {
		resp = &remoting.Command{}
	}
	if err == nil {
		return resp
	}
	resp.Code, resp.Remark = protocol.SystemError, err.Error()
	if known, ok := errors.AsType[*protocol.Error](err); ok {
		resp.Code, resp.Remark = known.Code, known.Remark
	}
	return resp
}

func isCode(err error, codes ...int32) bool {
	e, ok := errors.AsType[*protocol.Error](err)
	return ok && slices.Contains(codes, e.Code)
}
