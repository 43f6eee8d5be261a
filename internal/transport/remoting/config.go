// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"crypto/tls"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
)

// Config is the configuration of a server, a client or a connection. A limit or timeout that is zero gets its value
// from DefaultConfig.
type Config struct {
	// MaxFrameBytes limits the size of a frame, including its length field. It corresponds to RocketMQ's setting
	// com.rocketmq.remoting.frameMaxLength. Java peers close the connection when they receive a frame above 16 MiB.
	MaxFrameBytes int
	// IdleTimeout is the time after which a connection without any traffic is closed. It should be at least 60 s, which
	// is two heartbeat intervals, so that a client that sends only heartbeats stays connected.
	IdleTimeout time.Duration
	// StallTimeout is how long a peer may read nothing while bytes are waiting to be sent to it. After that time, the
	// connection is closed.
	StallTimeout time.Duration
	// OutgoingLimit is the number of unsent bytes at which a connection stops reading a slow peer's requests. The
	// unsent bytes can exceed this number, because requests that were already read still get their responses.
	OutgoingLimit int
	// Memory limits the total memory that a server uses for the requests and responses of its accepted connections. If
	// Memory is nil, each server creates a budget of its own.
	Memory *budget.Budget

	// Version is the RocketMQ version that every command reports, as an ordinal of the Java enum MQVersion. Clients
	// decide by this number which features they may use.
	Version int32
	// Language is the programming language that this side reports in the header of every command. Servers report
	// LanguageJava, because RocketMQ's clients were tested only against Java servers.
	Language Language
	// Serializer is the header format, JSON or Binary, of the requests that a client sends. A server ignores this
	// field. It sends its own requests in the format of the client's last request, because some clients do not
	// understand Binary.
	Serializer Serializer

	// TLS enables TLS if it is not nil. A server then accepts both TLS and plain connections, as RocketMQ does with
	// tls.server.mode=permissive. A client then uses only TLS.
	TLS *tls.Config
	// AcceptPlain, if set, is called for each accepted connection without TLS. If it returns an error, the connection
	// is closed. A server can use this to require TLS, as RocketMQ does with tls.server.mode=enforcing. AcceptPlain
	// must not block.
	AcceptPlain func(addr string) error
	// Sign, if set, adds credentials such as an ACL signature to each outgoing request. It returns the signed command,
	// which is sent in place of the original. Sign must not change its argument.
	Sign func(*Command) *Command
	// EditRequest, if set, is called for each outgoing request before Sign, and returns the command to send instead. It
	// must not change its argument.
	//
	// For example, a broker's request to a client, such as a transaction check, can contain the broker's own address. A
	// client that connects through a listener (package listener) may be unable to reach that address, so the listener
	// uses EditRequest to replace it.
	EditRequest func(*Conn, *Command) *Command
	// ProxyProtocolFrom lists the addresses of the load balancers that may send a PROXY header. If a connection from
	// another address begins with such a header, the server closes it. [ParseAddresses] builds the list from strings.
	ProxyProtocolFrom []netip.Prefix
	// HTTP2, if set, takes over each accepted connection whose client speaks HTTP/2, such as a gRPC client. The
	// function is called on a new goroutine, and must close the connection.
	//
	// The connection has the type *admission.Conn. Its method RemoteAddr returns the client's address. If a load
	// balancer has sent a PROXY header, the address comes from that header.
	HTTP2 func(net.Conn)
	// Compression, if set, lets a client ask for compressed responses, and a server send them.
	Compression *Compression
	// DialTimeout limits how long a client waits for a new connection.
	DialTimeout time.Duration

	// Logger logs connections that end because of an error. If Logger is nil, nothing is logged.
	Logger *slog.Logger

	// EventLoops is the number of event loops of a server. Each is a goroutine that reads many plain TCP connections;
	// see package eventloop. With 0, and on systems other than Linux, each connection has its own goroutine.
	EventLoops int
	// EventLoopsFrom is the number of open connections at which a server begins to pass new connections to event loops.
	// Below that number, each connection gets its own goroutine, which is faster for few connections.
	EventLoopsFrom int

	// AfterBatch, if set, is called after all requests from one read of the socket have been handled, and before their
	// responses are written. In a broker, it is store.Store.Commit, which writes the messages of all these requests together.
	AfterBatch func()
	// ConnOpened and ConnClosed, if set, are called when a connection begins and when it ends. ConnClosed gets a nil
	// error if either side has closed the connection normally.
	//
	// Nothing is read from a connection while ConnOpened or ConnClosed runs for it. So neither function may wait for a
	// response on that connection.
	ConnOpened func(*Conn)
	ConnClosed func(*Conn, error)
	// Silent, if set, is called when a peer seems to hang: requests are waiting for its responses, but it has sent
	// nothing for at least SilentAfter. The call is repeated twice a second while that lasts. Silent must not block.
	Silent      func(*Conn)
	SilentAfter time.Duration

	// FullHold is a fixed time for which a stopping server keeps the connection of a client that has sent a request in
	// the last 5 s (see Conn.drain). A request in that time gets GO_AWAY, or its response is held back. Either way, the
	// client's thread sends nothing more on the connection, so the close interrupts none of its requests.
	//
	// If FullHold is zero, the server closes the connection once the client has been silent for 30 ms. A thread
	// that sleeps longer between its sends may then send just as the connection closes, and that send fails. For such
	// clients, set FullHold to more than their sleep.
	FullHold time.Duration

	// callGap is the longest time between two responses at which a client's calls count as following each other
	// quickly.
	//
	// Normally the connection's reader goroutine reads all responses. But during a quick series of calls, one at a
	// time, that goroutine pauses, and each caller reads its own response to save CPU time (see readTurn). The pause
	// ends when nothing has arrived for callGap.
	//
	// callGap must be short, because nobody reads the socket between the calls of such a series. A request from the
	// server has to wait during that time.
	callGap time.Duration
	// holdLimit lets tests replace the constant of the same name, which limits how long a stopping server delays its
	// responses (see Conn.drain). Zero means that the constant applies.
	holdLimit time.Duration
	// pauseLimit does the same for the constant that limits how long a stopping server waits for a paused Java client.
	pauseLimit time.Duration
}

// DefaultConfig returns the defaults of RocketMQ 5.5.0.
func DefaultConfig() Config {
	return Config{
		MaxFrameBytes: 16 << 20,
		IdleTimeout:   120 * time.Second,
		StallTimeout:  60 * time.Second,
		OutgoingLimit: 8 << 20,
		Version:       513,
		Language:      LanguageJava,
		Serializer:    JSON,
		DialTimeout:   3 * time.Second,
		callGap:       2 * time.Millisecond,
	}
}

// withDefaults returns a copy of c in which the limits and timeouts that are zero have their default values.
func (c Config) withDefaults() *Config {
	d := DefaultConfig()
	if c.MaxFrameBytes <= 0 {
		c.MaxFrameBytes = d.MaxFrameBytes
	}
	if c.IdleTimeout <= 0 {
		c.IdleTimeout = d.IdleTimeout
	}
	if c.StallTimeout <= 0 {
		c.StallTimeout = d.StallTimeout
	}
	if c.OutgoingLimit <= 0 {
		c.OutgoingLimit = d.OutgoingLimit
	}
	if c.Memory == nil {
		c.Memory = budget.New(0)
	}
	if c.DialTimeout <= 0 {
		c.DialTimeout = d.DialTimeout
	}
	if c.callGap <= 0 {
		c.callGap = d.callGap
	}
	if c.Version == 0 {
		c.Version = d.Version
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return &c
}

// hardLimit returns the number of unsent bytes at which a connection is closed.
//
// hardLimit is higher than OutgoingLimit, at which a connection stops reading requests. The difference leaves space for
// the responses to the requests that were already read.
func (c *Config) hardLimit() int { return c.OutgoingLimit + 4*c.MaxFrameBytes }
