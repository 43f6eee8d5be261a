// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"runtime/debug"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/transport/admission"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

const (
	// loginTimeout limits the silence of a client that has not authenticated, and idleTimeout that of other clients.
	loginTimeout = 30 * time.Second
	idleTimeout  = 10 * time.Minute
	// transferTimeout limits the time to receive the rest of a request, and to send a response.
	transferTimeout = time.Minute
	// frameStart is the size of the length of a request together with its key.
	frameStart = 6
)

// conn is the connection of a client. One goroutine uses it, except for socket and opened.
type conn struct {
	server *Server
	socket net.Conn
	opened time.Time

	metered *metered.Conn
	stream  net.Conn // is metered, or TLS on top of it
	reader  *bufio.Reader
	addr    netip.AddrPort
	memory  budget.Reservation // is for the request in progress and its response

	login         backend.Login
	awaitsKeys    bool // is true if the next frame is no request, but a message of SASL
	authenticated bool
	software      string

	// next gets an element when the next request begins or the client has gone, which also calls gone. See awaitNext.
	next chan error
	gone context.CancelFunc

	// The handler of the request in progress sets these fields.
	silent  bool   // the request gets no response
	fault   error  // closes the connection after the response
	release func() // returns the memory to which the response points, or is nil

	producers producers
	waits     map[string]*wait         // by broker group
	searches  map[question]*timeSearch // are not complete
}

// refusal is a reason to close a connection that an operator should see. Other errors come from the network.
type refusal struct{ error }

func refusef(format string, a ...any) error { return refusal{fmt.Errorf(format, a...)} }

// run serves the connection, and closes it.
func (c *conn) run() {
	s := c.server
	client := admission.Accept(c.socket, s.cfg.Balancers)
	defer func() {
		if p := recover(); p != nil {
			s.cfg.Logger.Error("a request of a Kafka client has caused a panic", "panic", p, "stack", string(debug.Stack()))
		}
		c.memory.Release()
		if c.metered != nil {
			_ = c.metered.Close()
		} else {
			_ = c.socket.Close()
		}
	}()
	err := c.handshake(client)
	if err == nil {
		err = c.serveAll()
	}
	if errors.As(err, new(refusal)) || admission.IsRefusal(err) {
		s.closed.Failed(s.cfg.Logger, slog.LevelWarn, "connection of a Kafka client closed", "addr", client.RemoteAddr().String(), "err", err)
	}
}

// handshake finds the address of the client, and starts TLS if the client does.
func (c *conn) handshake(client *admission.Conn) error {
	s := c.server
	_ = c.socket.SetDeadline(time.Now().Add(loginTimeout)) // fails only for a closed connection
	defer context.AfterFunc(s.leaving, func() { _ = c.socket.Close() })()
	if err := client.Begin(); err != nil {
		return err
	}
	c.addr = admission.AddrPortOf(client.RemoteAddr())
	c.metered = s.memory.Accept(client)
	c.stream, c.memory = c.metered, c.metered.Reservation()
	if !remoting.LooksLikeTLS(client.Buffered()) {
		if err := s.cfg.TLS.AcceptPlain(c.addr.String()); err != nil {
			return refusal{err}
		}
		return nil
	}
	config := s.cfg.TLS.ServerConfig()
	if config == nil {
		return refusef("the client uses TLS, which this server has disabled")
	}
	secure := tls.Server(c.metered, config)
	if err := secure.Handshake(); err != nil {
		return refusal{err}
	}
	c.stream = secure
	c.login.Certified = s.cfg.TLS.User(secure.ConnectionState().PeerCertificates)
	return nil
}

// serveAll serves one request after the other, until the client leaves or the server stops.
func (c *conn) serveAll() error {
	c.reader = bufio.NewReader(c.stream)
	ctx, cancel := context.WithCancel(c.server.leaving)
	defer cancel()
	c.next, c.gone = make(chan error, 1), cancel
	c.awaitNext()
	idle := time.NewTimer(loginTimeout)
	defer idle.Stop()
	for {
		select {
		case err := <-c.next:
			if err != nil || c.server.leaving.Err() != nil {
				return err
			}
		case <-idle.C:
			return nil
		case <-c.server.leaving.Done():
			return nil
		}
		if err := c.serveNext(ctx); err != nil {
			return err
		}
		c.memory.Release()
		if c.authenticated || !c.newCall("").IsAnonymous() {
			idle.Reset(idleTimeout)
		}
	}
}

// awaitNext waits for the next request on another goroutine, which notices when the client has gone. c.reader must not
// be used until c.next has the result.
func (c *conn) awaitNext() {
	if c.reader.Buffered() > 0 {
		c.next <- nil
		return
	}
	_ = c.socket.SetReadDeadline(time.Time{})
	go func() {
		_, err := c.reader.Peek(1)
		c.next <- err
		if err != nil {
			c.gone()
		}
	}()
}

// receive calls read, which reads a part of a request that has begun.
func (c *conn) receive(read func()) {
	_ = c.socket.SetReadDeadline(time.Now().Add(transferTimeout))
	c.metered.Await()
	defer c.metered.EndAwait()
	read()
}

// peekFrame returns the size of the next request without its length, and its key.
func (c *conn) peekFrame() (size int, key kmsg.Key, err error) {
	var start []byte
	c.receive(func() { start, err = c.reader.Peek(frameStart) })
	if err != nil {
		return 0, 0, err
	}
	size, key = int(binary.BigEndian.Uint32(start)), kmsg.Key(binary.BigEndian.Uint16(start[4:]))
	limit := maxRequestBytes
	switch {
	case !c.authenticated && c.newCall("").IsAnonymous():
		limit = maxLoginBytes
	case key == kmsg.Produce && !c.awaitsKeys:
		limit = maxProduceBytes
	}
	if size > limit || size < 0 {
		return 0, 0, refusef("the request has %d bytes, and at most %d are allowed: check that the client speaks Kafka's protocol, "+
			"that it logs in if access control is on, and its max.request.size", size, limit)
	}
	return size, key, nil
}

// serveNext reads and answers the request that has begun to arrive.
func (c *conn) serveNext(ctx context.Context) error {
	size, key, err := c.peekFrame()
	if err != nil {
		return err
	}
	if key == kmsg.Produce && !c.awaitsKeys {
		return c.produce(size)
	}
	if err := c.reserve(ctx, size*decodedPerByte); err != nil {
		return refusal{err}
	}
	frame := make([]byte, 4+size)
	c.receive(func() { _, err = io.ReadFull(c.reader, frame) })
	if err != nil {
		return err
	}
	c.awaitNext()
	return c.serve(ctx, frame[4:])
}

// reserve adds n bytes to the memory of the request. It waits for them while memory is short.
func (c *conn) reserve(ctx context.Context, n int) error {
	if c.memory.GrowUrgent(n) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	return c.memory.GrowOrOverdraw(ctx, n)
}

// newCall returns a call of this client that is not authenticated yet.
func (c *conn) newCall(request string) *backend.Call {
	return &backend.Call{Endpoint: c.server.endpoint, Request: request, Software: c.software, Addr: c.addr, Login: c.login, Conn: c.metered}
}

var errNewerClient = errors.New("the client asks for the versions with a request that is too new")

// begin checks the header of a request, and returns its call and its kind.
func (c *conn) begin(h head) (*backend.Call, *request, error) {
	s := c.server
	i := slices.IndexFunc(s.requests, func(r request) bool { return r.key == h.key })
	if i < 0 {
		return nil, nil, refusef("the request %s (%d) is not supported: see the manual's page about Kafka's tools", kmsg.NameForKey(h.key), h.key)
	}
	kind := &s.requests[i]
	switch {
	case h.key == kmsg.ApiVersions.Int16() && h.version > kind.highest:
		return nil, nil, errNewerClient
	case h.version < kind.lowest || h.version > kind.highest:
		return nil, nil, refusef("version %d of %s is not supported: use a client that has one from %d to %d",
			h.version, kind.name, kind.lowest, kind.highest)
	}
	call := c.newCall(kind.name)
	call.ClientID = h.client
	if !isLogin(h.key) {
		if err := c.admit(call, h.key); err != nil {
			return nil, nil, refusal{err}
		}
	}
	s.metrics.requests.WithLabelValues(kind.name[len(namePrefix):]).Inc()
	return call, kind, nil
}

// serve answers one request. An error closes the connection, which is the only way to refuse a request as a whole.
func (c *conn) serve(ctx context.Context, frame []byte) error {
	if c.awaitsKeys {
		return c.serveKeys(frame)
	}
	head, body, err := readHead(frame)
	if err != nil {
		return refusal{err}
	}
	call, kind, err := c.begin(head)
	if errors.Is(err, errNewerClient) {
		return c.respond(head.id, c.lowerVersion())
	}
	if err != nil {
		return err
	}
	req, err := readRequest(kind.empty(), head, body)
	if err != nil {
		return refusef("%s: %w", kind.name, err)
	}
	if call.User != "" {
		ctx = admin.OnBehalfOf(ctx, call.User)
	}
	c.silent = false
	resp := kind.serve(c, ctx, call, req)
	if !c.silent {
		if err := c.respond(head.id, resp); err != nil {
			return err
		}
	}
	return c.fault
}

var errUpgrade = errors.New("Kafka's clients are served only after the upgrade is finished: run 'goddard cluster upgrade finish'")

// admit returns an error unless the endpoint serves the client now.
func (c *conn) admit(call *backend.Call, key int16) error {
	if err := call.Authenticate(); err != nil {
		return fmt.Errorf("%w (Kafka's clients log in with SASL PLAIN, with the access key as the user name)", err)
	}
	if key != kmsg.Metadata.Int16() && !c.server.cfg.Broker().Upgraded { // Metadata tells producers to wait.
		return errUpgrade
	}
	if !c.authenticated {
		c.authenticated = true
		c.metered.SetUser(call.User)
		call.Cluster.FollowNameServers()
	}
	if !call.Quotas.Active() {
		return nil
	}
	pass := call.Quota("")
	return pass.Connect(time.Now())
}

func (c *conn) respond(id int32, resp kmsg.Response) error {
	frame, release := remoting.Borrow(sizeHint(resp))
	defer release()
	frame = appendResponse(frame, id, resp)
	if c.release != nil {
		c.release()
		c.release = nil
	}
	c.memory.Set(cap(frame))
	_ = c.socket.SetWriteDeadline(time.Now().Add(transferTimeout))
	_, err := c.stream.Write(frame)
	return err
}
