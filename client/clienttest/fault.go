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
	Server string // name of the broker, or nameserver
	Name   string // RocketMQ's name, such as SEND_MESSAGE_V2 or PULL_MESSAGE
	Code   int    // RocketMQ's number
	Topic  string // "" if the request has none
	Group  string // producer or consumer group, "" if the request has none
}

// IsSend reports whether the request sends one or more messages.
func (r Request) IsSend() bool {
	switch int32(r.Code) {
	case protocol.SendMessage, protocol.SendMessageV2, protocol.SendBatchMessage:
		return true
	}
	return false
}

// Fault is what happens to a request. The zero Fault changes nothing.
type Fault struct {
	Delay        time.Duration // the server receives the request later
	Drop         bool          // the server never receives it, and the client no response
	LoseResponse bool          // the server executes it, and the client receives no response
	Close        bool          // the connection is closed, and the server does not receive the request
	Code         client.Code   // if not 0, the server does not receive the request, and the client receives this response code
	Remark       string        // error message for Code
}

// On sets a function that is called for each request of a client with [Cluster.Option], and returns what happens to it. It
// replaces the previous function; nil ends all faults. f is called concurrently.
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
