// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file handles PULL_MESSAGE (11) and LITE_PULL_MESSAGE (361), for all client versions.
//
// Where a pull runs depends on what it needs:
//   - If it does not need the disk, it runs on the goroutine that read the request.
//   - If it needs the disk, it runs on the pull pool. The other requests of its
//     connection then do not wait for the disk.
//   - If it finds no message, it waits in longpoll.PendingPulls, which answers it later.
//   - If its SQL92 filter is slow, longpoll.PendingPulls runs it on separate goroutines, so that it does not delay
//     other pulls.
//
// Not supported: cold-data control, static topics, filter servers.

package clients

import (
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// PullHandler serves pulls.
type PullHandler struct {
	Reader      *consume.Reader
	Connections *Connections
}

// ServeInline serves a pull on the goroutine that read it. It returns router.ErrWouldBlock if the pull needs the disk.
func (h *PullHandler) ServeInline(x *remoting.Exchange) (*remoting.Command, error) {
	return h.serve(x, true)
}

// ServeOnPool serves a pull on a worker goroutine, where the pull may wait for the disk.
func (h *PullHandler) ServeOnPool(x *remoting.Exchange) (*remoting.Command, error) {
	return h.serve(x, false)
}

func (h *PullHandler) serve(x *remoting.Exchange, inline bool) (*remoting.Command, error) {
	req := consume.Request{
		Peer:    x.Conn,
		Account: x.Conn.Account(),
		Arrived: x.Arrived,
		Lite:    x.Request.Code == protocol.LitePullMessage,
		Inline:  inline,
	}
	// SendsFiles lets the broker send messages straight from the log files to the socket. Even if the connection
	// supports this, it is turned off in two cases:
	//   - The pull runs on the goroutine that reads the connection (inline is true). That goroutine must not block, and
	//     sending from a file may wait for the disk.
	//   - The client has a namespace. The broker must first remove the namespace from each message's topic name.
	req.SendsFiles = !inline && x.Conn.SendsFiles() && namespace.Of(x) == ""
	if err := req.Decode(x.Request.Fields); err != nil {
		return nil, err
	}
	if router.IsForwarded(&x.Request) {
		req.SuspendTimeout = min(req.SuspendTimeout, forwardedPollTime)
	}
	h.Connections.recognizeConsumer(x, &req.PullRequest)
	reply := newLaterReply(x, inline)
	if err := h.Reader.Pull(&req, reply); err != nil {
		reply.release()
		return nil, routerError(err)
	}
	return nil, nil
}
