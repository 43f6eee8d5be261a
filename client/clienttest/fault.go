// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clienttest

import (
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Request is a request from a client to a server.
type Request struct {
	Server string // the name of the broker, or "nameserver"
	Name   string // RocketMQ's name of the request, such as SEND_MESSAGE_V2 or PULL_MESSAGE
	Code   int    // RocketMQ's request code
	Topic  string // the topic, or "" if the request has none
	Group  string // the producer or consumer group, or "" if the request has none
}

// IsSend reports whether the request sends one or more messages.
func (r Request) IsSend() bool {
	switch int32(r.Code) {
	case protocol.SendMessage, protocol.SendMessageV2, protocol.SendBatchMessage:
		return true
	}
	return false
}

// Fault describes a failure to inject into a request. With the zero Fault, the request is served normally.
type Fault struct {
	// Delay is the time by which the request is delayed on its way to the server.
	Delay time.Duration
	// Drop discards the request: the server does not receive it, and the client gets no response.
	Drop bool
	// LoseResponse lets the server execute the request, but discards the response.
	LoseResponse bool
	// Close closes the connection before the server receives the request.
	Close bool
	// Code, if it is not 0, is the response code that the client receives. The server does not receive the request.
	Code client.Code
	// Remark is the error message that the client receives together with Code.
	Remark string
}

// On sets a function that chooses the fault for each request. It applies to the clients that were created with
// [Cluster.Option]. f replaces the previous function, and nil ends all faults. f is called concurrently.
func (c *Cluster) On(f func(Request) Fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fault = f
}

// faultOf returns the fault for a request.
func (c *Cluster) faultOf(server string, req *remoting.Command) Fault {
	c.mu.Lock()
	f := c.fault
	c.mu.Unlock()
	if f == nil || req.IsResponse() {
		return Fault{}
	}
	r := Request{Server: server, Name: protocol.CodeName(req.Code), Code: int(req.Code)}
	switch req.Code {
	case protocol.SendMessageV2, protocol.SendBatchMessage: // their field names are single letters
		r.Group, r.Topic = req.Fields.Text("a"), req.Fields.Text("b")
	default:
		r.Topic = req.Fields.Text("topic")
		for _, name := range []string{"consumerGroup", "producerGroup", "group"} {
			if r.Group == "" {
				r.Group = req.Fields.Text(name)
			}
		}
	}
	return f(r)
}
