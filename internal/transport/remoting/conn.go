// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/admission"
	"github.com/goddard-mq/goddard/internal/transport/nowait"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Conn is a connection on which both sides may send requests.
//
// One goroutine, the reader, reads all bytes that have arrived and passes each request in them to the handler. It then
// calls the hook Config.AfterBatch, in which a broker starts writing the received messages to its commit log. Finally
// it writes all responses with one system call.
//
// An idle connection is cheap. It has no buffers, because it borrows them from a pool only while it has data. With
// Config.EventLoops, it does not even need its own reader goroutine, because one goroutine reads many connections.
type Conn struct {
	id       uint64
	opened   time.Time
	cfg      *Config
	handler  Handler
	accepted bool // true on the server side, false on the side that has dialled

	// sender holds the client's IP address and port. They come from the PROXY header if a load balancer has sent one,
	// and otherwise from the socket. Only the reader goroutine uses the field.
	sender admission.Peer

	peerCertificates []*x509.Certificate // the client's certificates; set before its first request is handled

	nc net.Conn
	// flushSoon asks the connection's event loop to write the queued commands. It is nil if the connection was started
	// without an event loop.
	flushSoon func()

	watchdog *watchdog
	ended    func()

	remote vsync.Pointer[remoteAddr]

	requestEditor vsync.Pointer[func(*Command) *Command] // see SetRequestEditor

	closedHere atomic.Bool // see ClosedHere

	closed atomic.Bool
	reason error         // why the connection was closed; set before quit is closed
	quit   chan struct{} // closed by Conn.shut when the connection begins to close
	done   chan struct{} // closed by Conn.end when all goroutines of the connection have finished

	turn readTurn
	in   incoming
	x    Exchange
	out  outgoing

	calls       callTable
	memory      connMemory
	compression connCompression

	peer       atomic.Uint64 // the peer's language, version and serializer, combined by packPeer
	speaksJSON atomic.Bool   // the peer has sent at least one JSON header
	received   atomic.Uint64 // the number of bytes received
	requests   atomic.Int64  // the number of received requests that expect a response
	// draining is set when the server stops. It tells the reader goroutine to make the client stop sending, to answer
	// the remaining requests, and then to close the connection. Conn.drain does these steps.
	draining   atomic.Bool
	handedOver atomic.Bool // Config.HTTP2 has taken over the socket, so this Conn must not close it
	// refusing makes a stopping server answer new requests with GO_AWAY instead of executing them, if the client
	// supports that response code. Only the reader goroutine uses the flag.
	refusing bool
	// ignoring makes a stopping server discard new requests, except oneway requests. Conn.drain sets it just before it
	// closes the connection. Only the reader goroutine uses the flag.
	ignoring bool
	leaving  atomic.Bool // the server at the other end has announced that it is shutting down

	activity connActivity
}

type remoteAddr struct {
	text string
	port netip.AddrPort
	// origin holds the address and identity of a client that uses Goddard's built-in proxy for the remoting protocol
	// (see package listener). It is nil for all other clients.
	//
	// For example, a client connects to that proxy on server A, and needs a broker on server B:
	//  1. A stores the origin on the client's connection.
	//  2. A opens a connection to B for this client alone, and sends B the stored origin.
	//  3. B stores the origin on that connection, so that the broker sees the client instead of A.
	origin *Origin
}

var lastConnID atomic.Uint64

// NewConn returns a connection on nc and starts its reader goroutine. The peer's requests go to h. If h is nil, they
// are answered with "not supported".
func NewConn(nc net.Conn, h Handler, cfg Config) *Conn {
	full := cfg.withDefaults()
	return startConn(nc, h, full, newWatchdog(full), true, func() {})
}

// startConn returns a connection on the socket nc, and starts its reader goroutine.
//   - h gets the peer's requests.
//   - w checks the connection for timeouts.
//   - accepted is true on the server side, and false on the side that has dialled.
//   - ended is called when the connection has ended.
func startConn(nc net.Conn, h Handler, cfg *Config, w *watchdog, accepted bool, ended func()) *Conn {
	raw := rawConn(nc)
	if !accepted {
		setNonblock(raw)
	}
	c := newConn(nc, raw, h, cfg, w, accepted, ended)
	c.open()
	go func() { c.end(c.read()) }()
	return c
}

// newConn returns a connection without starting its reader goroutine. raw gives direct access to the file descriptor of
// nc. It is nil if nc is not a plain TCP or Unix socket.
func newConn(
	nc net.Conn, raw syscall.RawConn, h Handler, cfg *Config, w *watchdog, accepted bool, ended func(),
) *Conn {
	c := &Conn{
		id:       lastConnID.Add(1),
		opened:   time.Now(),
		cfg:      cfg,
		handler:  h,
		accepted: accepted,
		nc:       nc,
		watchdog: w,
		ended:    ended,
		quit:     make(chan struct{}),
		done:     make(chan struct{}),
	}
	c.turn.init(!accepted && raw != nil)
	c.in.init(nc, raw, accepted, &c.turn.paused, c.memory.countInput)
	c.out.init(c, nc, raw)
	if socket := nowait.Below(nc); socket != nil {
		c.useTLS(nc, socket)
	}
	if accepted {
		c.openAccount(raw)
	}
	c.sender.Addr = admission.AddrPortOf(nc.RemoteAddr())
	c.setRemote(c.sender.Addr, nc.RemoteAddr().String())
	c.peer.Store(packPeer(LanguageUnknown, 0, cfg.Serializer))
	c.x.Conn = c
	c.prepareOffer()
	return c
}

func (c *Conn) open() {
	c.watchdog.add(c)
	if c.cfg.ConnOpened != nil {
		c.cfg.ConnOpened(c)
	}
}

// end cleans up a connection. It closes the socket for the given reason, waits for the connection's goroutines, and
// fails all calls that still wait for a response. The reader goroutine calls this method just before it exits.
func (c *Conn) end(reason error) {
	defer c.ended()
	defer close(c.done)
	c.out.waitSent()
	c.shut(reason)
	// Wait until c.reason is set. If another goroutine has called c.shut first, the call above has returned at once,
	// and that goroutine may not have stored its reason yet.
	<-c.quit
	c.watchdog.remove(c)
	c.in.drop()
	c.x.clear()
	c.out.join()
	c.calls.failAll(c.closedError())
	c.logEnd()
	if c.cfg.ConnClosed != nil {
		c.cfg.ConnClosed(c, c.reason)
	}
}

// shut closes the connection, which ends the reader goroutine. It does nothing if the connection is already closed.
//
// The given error says why the connection is closed, and is stored in c.reason. An error that only says that one side
// has closed the connection, such as io.EOF, is stored as nil.
func (c *Conn) shut(reason error) {
	if !c.closed.CompareAndSwap(false, true) {
		return
	}
	if isOrdinaryClose(reason) {
		reason = nil
	}
	c.reason = reason
	close(c.quit)
	c.out.shut()
	c.closeAccount(reason)
	if !c.handedOver.Load() {
		_ = c.nc.Close()
	}
}

// isOrdinaryClose reports whether an error only means that one side has closed the connection.
func isOrdinaryClose(err error) bool {
	return errors.Is(err, io.EOF) ||
		errors.Is(err, io.ErrUnexpectedEOF) || // a TLS peer has closed the socket without a TLS alert
		errors.Is(err, syscall.ECONNRESET) ||
		errors.Is(err, syscall.EPIPE) ||
		errors.Is(err, net.ErrClosed) ||
		errors.Is(err, os.ErrClosed)
}

func (c *Conn) logEnd() {
	log := c.cfg.Logger
	var frame *FrameError
	var proxy *admission.UntrustedError
	var secure *tlsError
	switch {
	case c.reason == nil, errors.Is(c.reason, errShutdown), errors.Is(c.reason, errIdle):
		log.Debug("connection closed", "addr", c.RemoteAddr())
	// The TLS handshake has failed. A peer with a wrong key or certificate retries again and again, so the rate of
	// these log lines is limited.
	case errors.As(c.reason, &secure):
		c.watchdog.failedHandshakes.FailedWith(log, slog.LevelWarn, "connection closed", c.reason,
			"addr", c.RemoteAddr(), "local", c.LocalAddr(), "err", c.reason)
	case errors.As(c.reason, &frame), errors.Is(c.reason, errStalled), errors.Is(c.reason, ErrPeerSlow):
		log.Warn("connection closed", "addr", c.RemoteAddr(), "local", c.LocalAddr(), "err", c.reason)
	case errors.As(c.reason, &proxy):
		c.watchdog.untrustedProxies.Failed(log, slog.LevelWarn,
			"connection closed: it began with a PROXY header, but its address is not a configured "+
				"load balancer; if it is one, add it to "+ProxyProtocolKey,
			"addr", c.RemoteAddr(), "local", c.LocalAddr(), "client_addr", proxy.Client)
	default:
		log.Info("connection closed", "addr", c.RemoteAddr(), "err", c.reason)
	}
}

// Flush writes the commands that were queued. It does not block: if the peer reads slowly, a background goroutine
// writes the rest.
func (c *Conn) Flush() { c.out.flush() }

// FlushSoon is like Flush, but may leave the write to an event loop, which flushes many connections together. Use it
// when you answer the requests of many connections at once.
func (c *Conn) FlushSoon() {
	if c.flushSoon != nil {
		c.flushSoon()
		return
	}
	c.out.flush()
}

// Close closes the connection immediately. Commands that were not written yet are lost, and pending calls fail. Close
// does not wait for the connection's goroutines; use Done for that.
func (c *Conn) Close() error {
	c.closedHere.Store(true)
	c.shut(nil)
	return nil
}

// ClosedHere reports whether this process has called Close.
func (c *Conn) ClosedHere() bool { return c.closedHere.Load() }

// Done returns a channel that is closed when the connection and its goroutines have ended.
func (c *Conn) Done() <-chan struct{} { return c.done }

// Closed reports whether the connection is closed or closing.
func (c *Conn) Closed() bool { return c.closed.Load() }

// RemoteAddr returns the peer's address as "ip:port". Behind a load balancer that sends PROXY headers, it returns the
// address of the client.
func (c *Conn) RemoteAddr() string { return c.remote.Load().text }

// RemoteAddrPort returns the peer's address, like RemoteAddr, but as a netip.AddrPort. If the connection is not a TCP
// socket, the result's method IsValid returns false.
func (c *Conn) RemoteAddrPort() netip.AddrPort { return c.remote.Load().port }

// PeerCertificates returns the TLS certificates that the client has presented and Config.TLS has accepted, or nil. The
// certificates are stored before the first request is handled, so handlers can safely call this method.
func (c *Conn) PeerCertificates() []*x509.Certificate { return c.peerCertificates }

// LocalAddr returns the local address as "ip:port".
func (c *Conn) LocalAddr() string { return c.nc.LocalAddr().String() }

// IsLocal reports whether the connection comes from this machine.
func (c *Conn) IsLocal() bool {
	if o := c.Origin(); o != nil {
		return o.Local
	}
	local, _ := netip.ParseAddrPort(c.LocalAddr()) // invalid if the connection is not a TCP socket
	return admission.IsLocal(c.RemoteAddrPort().Addr(), local.Addr())
}

// Backlogged reports whether the peer reads so slowly that the unsent bytes exceed Config.OutgoingLimit.
//
// While Backlogged returns true, handlers should keep their responses small, for example by answering a pull without
// messages. Large responses would pile up, and the connection is closed when its unsent bytes reach Config.hardLimit.
func (c *Conn) Backlogged() bool { return c.out.overLimit() }

// Received returns the number of bytes received so far.
func (c *Conn) Received() uint64 { return c.received.Load() }

// Opened returns the time at which the connection was opened.
func (c *Conn) Opened() time.Time { return c.opened }

// ID returns a number that no other connection of this process has.
func (c *Conn) ID() uint64 { return c.id }

// Peer returns the language and the version that the peer has reported most recently. A server takes them from the
// client's requests. A client takes them from the server's requests and responses. Before the peer has sent anything,
// Peer returns LanguageUnknown and 0.
func (c *Conn) Peer() (Language, int32) {
	p := c.peer.Load()
	return Language(p >> 32), int32(uint32(p))
}

func packPeer(l Language, version int32, s Serializer) uint64 {
	return uint64(s)<<40 | uint64(l)<<32 | uint64(uint32(version))
}

// notePeer remembers the peer's language, version and header format, which it takes from the received command cmd.
func (c *Conn) notePeer(cmd *Command) {
	if cmd.Serializer == JSON && !c.speaksJSON.Load() {
		c.speaksJSON.Store(true)
	}
	if p := packPeer(cmd.Language, cmd.Version, cmd.Serializer); p != c.peer.Load() {
		c.peer.Store(p)
	}
}

// responseSerializer returns the header format for a response. The argument s is the format of the request.
//
// A peer that has ever sent a JSON header on this connection gets JSON. A peer that has sent only binary headers gets
// binary headers, which are smaller. RocketMQ's servers differ: by default, they answer every request in JSON.
func (c *Conn) responseSerializer(s Serializer) Serializer {
	if c.speaksJSON.Load() {
		return JSON
	}
	return s
}

// requestSerializer returns the header format, JSON or binary, for requests to the peer. A client uses the format in
// Config.Serializer, because servers understand both. A server uses the format of the client's last request, because
// that may be the only format that the client understands.
func (c *Conn) requestSerializer() Serializer {
	if !c.accepted {
		return c.cfg.Serializer
	}
	return Serializer(c.peer.Load() >> 40)
}

func (c *Conn) setRemote(port netip.AddrPort, text string) {
	if port.IsValid() {
		text = port.String()
	}
	c.remote.Store(&remoteAddr{text: text, port: port})
	c.memory.account.SetAddr(text)
}

// Unanswered returns the number of received requests that still wait for their response.
func (c *Conn) Unanswered() int64 { return c.requests.Load() - c.out.responses.Load() }
