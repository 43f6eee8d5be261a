// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package identity

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const maxResponse = 16 << 10 // bytes

// ErrUnknownRequest is returned for a server of RocketMQ.
var ErrUnknownRequest = errors.New("the server does not know GET_SERVER_IDENTITY")

// Decode returns the content of a response to GET_SERVER_IDENTITY. A refusal is ErrUnknownRequest or a *protocol.Error.
func Decode(resp *remoting.Command) (id protocol.ServerIdentity, err error) {
	switch resp.Code {
	case protocol.Success:
		err = header.Decode(resp.Fields, &id)
	case protocol.RequestCodeNotSupported:
		err = ErrUnknownRequest
	default:
		err = response.Error(resp)
	}
	return id, err
}

// ask sends GET_SERVER_IDENTITY with CallFirst.
func (c *Checker) ask(ctx context.Context, conn net.Conn) (*remoting.Command, error) {
	req := &remoting.Command{Code: protocol.GetServerIdentity, Language: remoting.LanguageGo, Version: protocol.CurrentVersion}
	if c.Sign != nil {
		req = c.Sign(req)
	}
	return CallFirst(ctx, conn, req)
}

// CallFirst sends the request that settles to which server a new connection leads, and reads nothing beyond the response. If ctx ends
// meanwhile, it closes the connection.
func CallFirst(ctx context.Context, conn net.Conn, req *remoting.Command) (resp *remoting.Command, err error) {
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer func() {
		if !stop() {
			err = ctx.Err()
		}
	}()
	frame, err := remoting.AppendFrame(nil, req)
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write(frame); err != nil {
		return nil, err
	}
	return readResponse(conn)
}

func readResponse(r io.Reader) (*remoting.Command, error) {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > maxResponse {
		return nil, fmt.Errorf("the response has %d bytes, at most %d are allowed", size, maxResponse)
	}
	frame, resp := make([]byte, size), new(remoting.Command)
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil, err
	}
	if err := remoting.DecodeFrame(resp, frame); err != nil {
		return nil, err
	}
	if !resp.IsResponse() {
		return nil, errors.New("the server has sent a request instead of the response")
	}
	return resp, nil
}
