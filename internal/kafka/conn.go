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

	// The handler of the request in progress sets these fields.
	silent bool  // the request gets no response
	fault  error // closes the connection after the response

	producers producers
	waits     map[string]*wait // by broker group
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
	// While a request is served, another goroutine waits for the next one. It notices when the client has gone.
	next := make(chan error, 1)
	awaitNext := func() {
		_ = c.socket.SetReadDeadline(time.Time{})
		go func() {
			_, err := c.reader.Peek(1)
			next <- err
			if err != nil {
				cancel()
			}
		}()
	}
	awaitNext()
	idle := time.NewTimer(loginTimeout)
	defer idle.Stop()
	for {
		select {
		case err := <-next:
			if err != nil || c.server.leaving.Err() != nil {
				return err
			}
		case <-idle.C:
			return nil
		case <-c.server.leaving.Done():
			return nil
		}
		frame, err := c.readFrame(ctx)
		if err != nil {
			return err
		}
		awaitNext()
		if err := c.serve(ctx, frame); err != nil {
			return err
		}
		c.memory.Release()
		if c.authenticated || !c.newCall("").IsAnonymous() {
			idle.Reset(idleTimeout)
		}
	}
}

// readFrame reserves the memory for a request, and reads it without its length.
func (c *conn) readFrame(ctx context.Context) ([]byte, error) {
	_ = c.socket.SetReadDeadline(time.Now().Add(transferTimeout))
	start, err := c.reader.Peek(6)
	if err != nil {
		return nil, err
	}
	size, key := int(binary.BigEndian.Uint32(start)), kmsg.Key(binary.BigEndian.Uint16(start[4:]))
	limit, memory := maxRequestBytes, size*decodedPerByte
	switch {
	case !c.authenticated && c.newCall("").IsAnonymous():
		limit = maxLoginBytes
	case key == kmsg.Produce:
		limit, memory = maxProduceBytes, size
	}
	if size > limit || size < 0 {
		return nil, refusef("the request has %d bytes, and at most %d are allowed: check that the client speaks Kafka's protocol, "+
			"that it logs in if access control is on, and its max.request.size", size, limit)
	}
	if err := c.reserve(ctx, memory); err != nil {
		return nil, refusal{err}
	}
	_ = c.socket.SetReadDeadline(time.Now().Add(transferTimeout))
	c.metered.Await()
	defer c.metered.EndAwait()
	frame := make([]byte, 4+size)
	_, err = io.ReadFull(c.reader, frame)
	return frame[4:], err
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

// serve answers one request. An error closes the connection, which is the only way to refuse a request as a whole.
func (c *conn) serve(ctx context.Context, frame []byte) error {
	if c.awaitsKeys {
		return c.serveKeys(frame)
	}
	s := c.server
	head, body, err := readHead(frame)
	if err != nil {
		return refusal{err}
	}
	i := slices.IndexFunc(s.requests, func(r request) bool { return r.key == head.key })
	switch {
	case i < 0:
		return refusef("the request %s (%d) is not supported: see the manual's page about Kafka's tools", kmsg.NameForKey(head.key), head.key)
	case head.key == kmsg.ApiVersions.Int16() && head.version > s.requests[i].highest:
		return c.respond(head.id, c.lowerVersion())
	case head.version < s.requests[i].lowest || head.version > s.requests[i].highest:
		r := s.requests[i]
		return refusef("version %d of %s is not supported: use a client that has one from %d to %d", head.version, r.name, r.lowest, r.highest)
	}
	kind := s.requests[i]
	call := c.newCall(kind.name)
	call.ClientID = head.client
	if !isLogin(head.key) {
		if err := c.admit(call, head.key); err != nil {
			return refusal{err}
		}
	}
	req, err := readRequest(kind.empty(), head, body)
	if err != nil {
		return refusef("%s: %w", kind.name, err)
	}
	s.metrics.requests.WithLabelValues(kind.name[len(namePrefix):]).Inc()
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
	frame := appendResponse(make([]byte, 0, sizeHint(resp)), id, resp)
	c.memory.Set(len(frame))
	_ = c.socket.SetWriteDeadline(time.Now().Add(transferTimeout))
	_, err := c.stream.Write(frame)
	return err
}
