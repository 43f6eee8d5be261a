// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clienttest

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
)

// link is a connection of a client to a server. It forwards frames in both directions, except those with a fault.
type link struct {
	c      *Cluster
	name   string   // of the server
	client net.Conn // the other end belongs to the client
	server net.Conn

	// toServer is held while a frame is written to the server.
	toServer sync.Mutex

	// mu guards lost, and is held while a frame is written to the client.
	mu   sync.Mutex
	lost map[int32]bool // opaque numbers of requests whose response is discarded
}

// end is the client's end of a link. It has the address of the server.
type end struct {
	net.Conn
	remote net.Addr
}

// RemoteAddr returns the address of the server.
func (e end) RemoteAddr() net.Addr { return e.remote }

// dial opens a link to a server of the cluster.
func (c *Cluster) dial(ctx context.Context, addr string) (net.Conn, error) {
	name, err := c.nameAt(addr)
	if err != nil {
		return nil, err
	}
	server, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	own, other := net.Pipe()
	l := &link{c: c, name: name, client: own, server: server, lost: map[int32]bool{}}
	c.links.Go(l.forwardRequests)
	c.links.Go(l.forwardResponses)
	return end{Conn: other, remote: server.RemoteAddr()}, nil
}

func (l *link) close() {
	_ = l.client.Close()
	_ = l.server.Close()
}

// readFrame reads a frame with its length word.
func readFrame(r io.Reader) ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, len(length)+int(binary.BigEndian.Uint32(length[:])))
	copy(frame, length[:])
	_, err := io.ReadFull(r, frame[len(length):])
	return frame, err
}

// decode returns the command of a frame. The frame stays unchanged.
func decode(frame []byte) (*remoting.Command, error) {
	var cmd remoting.Command
	err := remoting.DecodeFrame(&cmd, slices.Clone(frame[4:]))
	return &cmd, err
}

func (l *link) forwardRequests() {
	defer l.close()
	for {
		frame, err := readFrame(l.client)
		if err != nil {
			return
		}
		req, err := decode(frame)
		if err != nil {
			return
		}
		// Keep the producer from merging its sends, so that a fault hits one message, whatever the timing of the test.
		if req.Flag&multisend.FlagAsk != 0 {
			req.Flag &^= multisend.FlagAsk
			if frame, err = remoting.AppendFrame(nil, req); err != nil {
				return
			}
		}
		switch f := l.c.faultOf(l.name, req); {
		case f.Close:
			return
		case f.Drop:
		case f.Code != 0 || f.Delay > 0:
			time.AfterFunc(f.Delay, func() { l.later(f, req, frame) })
		default:
			l.send(f, req, frame)
		}
	}
}

// later forwards or answers a request after its delay.
func (l *link) later(f Fault, req *remoting.Command, frame []byte) {
	if f.Code == 0 {
		l.send(f, req, frame)
		return
	}
	if req.IsOneway() {
		return
	}
	resp, err := remoting.AppendFrame(nil, &remoting.Command{
		Code: int32(f.Code), Remark: f.Remark, Opaque: req.Opaque, Flag: remoting.FlagResponse, Version: req.Version, Serializer: req.Serializer,
	})
	if err != nil {
		l.close()
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	_, _ = l.client.Write(resp)
}

// send forwards a request to the server.
func (l *link) send(f Fault, req *remoting.Command, frame []byte) {
	if f.LoseResponse {
		l.mu.Lock()
		l.lost[req.Opaque] = true
		l.mu.Unlock()
	}
	l.toServer.Lock()
	defer l.toServer.Unlock()
	_, _ = l.server.Write(frame) // if it fails, forwardResponses closes the link
}

func (l *link) forwardResponses() {
	defer l.close()
	for {
		frame, err := readFrame(l.server)
		if err != nil {
			return
		}
		cmd, err := decode(frame)
		if err != nil || l.forwardResponse(cmd, frame) != nil {
			return
		}
	}
}

func (l *link) forwardResponse(cmd *remoting.Command, frame []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if cmd.IsResponse() && l.lost[cmd.Opaque] {
		delete(l.lost, cmd.Opaque)
		return nil
	}
	_, err := l.client.Write(frame)
	return err
}
