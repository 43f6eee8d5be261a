// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A broker answers in JSON after any JSON request on the connection, so heartbeats count, too.
func TestProducerSendsBinaryHeaders(t *testing.T) {
	t.Parallel()
	for template, want := range map[string]remoting.Serializer{protocol.TopicDefault: remoting.Binary, "": remoting.JSON} {
		virtual.Run(t, want.String(), func(t *testing.T) {
			s := newScripted(t, "a")
			s.all(protocol.SendMessageV2, stored(protocol.Success))
			if _, err := connectedProducer(t, s, TopicTemplate(template)).Send(t.Context(), &Message{Topic: "T", Body: []byte("x")}); err != nil {
				t.Fatal(err)
			}
			for _, code := range []int32{protocol.SendMessageV2, protocol.HeartBeat} {
				if got := s.brokers["a"].requests(code); len(got) == 0 || got[0].Request.Serializer != want {
					t.Errorf("%d requests with code %d, want the first in the format %s", len(got), code, want)
				}
			}
		})
	}
}

func TestReplyWithEmptyFieldsInBinaryHeader(t *testing.T) {
	t.Parallel()
	frame, err := remoting.AppendFrame(nil, &remoting.Command{
		Code: protocol.PushReplyMessageToClient, Serializer: remoting.Binary, Body: []byte("pong"),
		Header: header.Of(protocol.PushReplyRequest{Topic: "T", BornHost: "127.0.0.1:1", StoreHost: "127.0.0.1:2"}),
	})
	if err != nil {
		t.Fatal(err)
	}
	var req remoting.Command
	if err := remoting.DecodeFrame(&req, frame[4:]); err != nil {
		t.Fatal(err)
	}
	if m, err := readReply(&req); err != nil || string(m.Body) != "pong" {
		t.Errorf("got %v, %v, want the reply", m, err)
	}
}
