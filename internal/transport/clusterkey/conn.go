// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/nowait"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/resolve"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// Names of the protocols (ALPN). A connection for one of them cannot be redirected to a port for the other one.
const (
	requests    = "goddard"
	replication = "goddard-replication"
)

const (
	handshakeTimeout = 10 * time.Second
	// failurePause is the time after which a failed handshake is reported. Callers connect again at once, and each attempt adds lines
	// to the logs of both servers.
	failurePause = 500 * time.Millisecond
)

func (p *keyPair) config(protocol string) *tls.Config {
	return &tls.Config{
		Certificates:                []tls.Certificate{p.cert},
		MinVersion:                  tls.VersionTLS13,
		NextProtos:                  []string{protocol},
		ClientAuth:                  tls.RequireAnyClientCert,
		InsecureSkipVerify:          true, // there is no authority: see has
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}
}

// ServerConfig returns the configuration of a port that accepts requests, or nil if it has no TLS.
func (k *Key) ServerConfig() *tls.Config { return k.serverConfig(requests, k.TLS().ServerConfig()) }

// AcceptPlain returns an error if a port that accepts requests must close a connection without TLS.
func (k *Key) AcceptPlain(addr string) error { return k.TLS().AcceptPlain(addr) }

var errNoKey = errors.New("the other server uses a --cluster-key-file, and this one has none")

// serverConfig returns the configuration of a port. others is for clients that do not ask for the key, and may be nil.
func (k *Key) serverConfig(protocol string, others *tls.Config) *tls.Config {
	if !k.Shared() && others == nil {
		return nil
	}
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		switch asks := slices.Contains(hello.SupportedProtos, requests) || slices.Contains(hello.SupportedProtos, replication); {
		case !asks && others != nil:
			return others.GetConfigForClient(hello)
		case !k.Shared():
			return nil, errNoKey
		}
		c := k.ring.Load().choose(hello.SupportedProtos).config(protocol)
		c.VerifyConnection = func(state tls.ConnectionState) error {
			if k.In(state.PeerCertificates) {
				return nil
			}
			k.refused.Failed(k.log, slog.LevelWarn, "connection refused: the other server has another --cluster-key-file", "addr", hello.Conn.RemoteAddr().String())
			return errOtherKey
		}
		return c, nil
	}}
}

var errOtherKey = errors.New("it has another --cluster-key-file")

// Dial connects to the port of another server that accepts requests.
func (k *Key) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := k.DialUnchecked(ctx, addr)
	if err == nil && k != nil {
		err = k.checker.Check(ctx, conn, addr)
	}
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// DialUnchecked is like Dial, but accepts whichever server the address leads to.
func (k *Key) DialUnchecked(ctx context.Context, addr string) (net.Conn, error) {
	return k.dial(ctx, addr, requests, k.TLS())
}

// DialReplication connects to the replication port of another server.
func (k *Key) DialReplication(ctx context.Context, addr string) (net.Conn, error) {
	return k.dialReplication(ctx, addr, k.TLS())
}

// DialOldReplication is DialReplication for a master whose replication port knows no certificates: RocketMQ.
func (k *Key) DialOldReplication(ctx context.Context, addr string) (net.Conn, error) {
	return k.dialReplication(ctx, addr, nil)
}

func (k *Key) dialReplication(ctx context.Context, addr string, keyless *tlsconfig.Endpoint) (net.Conn, error) {
	conn, err := k.dial(ctx, addr, replication, keyless)
	if err == nil && k != nil {
		if err := k.checker.CheckHost(ctx, conn, addr, k.DialUnchecked); err != nil {
			return nil, err
		}
	}
	if socket := nowait.Below(conn); socket != nil {
		return followerConn{conn, socket}, nil
	}
	return conn, err
}

// followerConn is a TLS connection whose Read returns all that has arrived. That of tls.Conn returns one record, so a
// follower would sync each small write of its master alone.
type followerConn struct {
	net.Conn
	socket *nowait.Socket
}

func (c followerConn) Read(b []byte) (int, error) { return c.socket.ReadArrived(c.Conn, b) }

// dialPlain opens a TCP connection. k may be nil.
func (k *Key) dialPlain(ctx context.Context, addr string) (net.Conn, error) {
	if k != nil && k.dialer != nil {
		return k.dialer.DialContext(ctx, "tcp", addr)
	}
	return resolve.System.Dial(ctx, &dialer, addr)
}

// dialWithoutKey connects as a client does.
func (k *Key) dialWithoutKey(ctx context.Context, addr string, endpoint *tlsconfig.Endpoint) (net.Conn, error) {
	conn, err := k.dialPlain(ctx, addr)
	if err != nil {
		return nil, err
	}
	return endpoint.Secure(ctx, conn, addr)
}

// dial connects with the key. keyless secures a connection without it.
func (k *Key) dial(ctx context.Context, addr, protocol string, keyless *tlsconfig.Endpoint) (net.Conn, error) {
	if !k.Shared() {
		return k.dialWithoutKey(ctx, addr, keyless)
	}
	var refused error
	for range lostConnections {
		conn, err := k.dialPlain(ctx, addr)
		if err != nil {
			return nil, err
		}
		secured, err := k.connect(ctx, conn, protocol)
		if err == nil {
			return secured, nil
		}
		_ = conn.Close()
		if refused = err; ctx.Err() != nil || isRefusal(err) {
			break
		}
	}
	switch {
	case ctx.Err() != nil:
		return nil, refused
	case k.optional:
		k.failed.Failed(k.log, slog.LevelInfo, "connecting without the cluster key, because it is optional", "addr", addr, "reason", refused)
		return k.dialWithoutKey(ctx, addr, keyless)
	case !isRefusal(refused):
		return nil, refused
	}
	if refused != errOtherKey {
		refused = fmt.Errorf("%w (%w)", errNotAccepted, refused)
	}
	k.failed.Failed(k.log, slog.LevelWarn, "cannot connect to another server of the cluster", "addr", addr, "err", refused)
	sleep.For(ctx, failurePause)
	return nil, refused
}

var errNotAccepted = errors.New("it does not accept the key: start all servers of the cluster with the same --cluster-key-file")

// IsMismatch reports whether Dial has failed because the other server has another key, or none.
func IsMismatch(err error) bool { return errors.Is(err, errOtherKey) || errors.Is(err, errNotAccepted) }

// lostConnections is the number of attempts if the connection is lost during the handshake. Usually the process is ending. Then its port
// refuses connections a moment later, which shows this to the callers.
const lostConnections = 10

// isRefusal reports whether a handshake has failed because of the key, and not because the connection was closed.
func isRefusal(err error) bool {
	alert, ok := errors.AsType[*net.OpError](err)
	_, plain := errors.AsType[tls.RecordHeaderError](err)
	return err == errOtherKey || plain || ok && alert.Op == "remote error"
}

// clientConfig answers the certificate of the other server, which arrives first, with the same one.
func (k *Key) clientConfig(protocol string) *tls.Config {
	r := k.ring.Load()
	own := r.current()
	c := own.config(protocol)
	for _, p := range r.accepted {
		c.NextProtos = append(c.NextProtos, hasKey+p.id)
	}
	c.VerifyConnection = func(state tls.ConnectionState) error {
		own = cmp.Or(find(r.accepted, state.PeerCertificates), own)
		return nil
	}
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own.cert, nil }
	return c
}

func (k *Key) connect(ctx context.Context, conn net.Conn, protocol string) (net.Conn, error) {
	secured := tls.Client(nowait.Wrap(conn), k.clientConfig(protocol))
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	// This is not checked during the handshake, so that the other server receives the certificate and logs the reason, too.
	if !k.In(secured.ConnectionState().PeerCertificates) {
		return nil, errOtherKey
	}
	return k.bind(secured), nil
}

// AcceptReplication authenticates a connection to the replication port. The caller must close conn if there is an error.
func (k *Key) AcceptReplication(conn net.Conn) (net.Conn, error) {
	var others *tls.Config
	required := k.Shared() && !k.optional
	if !required {
		others = k.TLS().ServerConfig()
	}
	config := k.serverConfig(replication, others)
	if config == nil {
		return conn, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), handshakeTimeout)
	defer cancel()
	if err := conn.SetReadDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return nil, err
	}
	conn, isTLS, err := remoting.DetectTLS(conn)
	if err == nil {
		err = conn.SetReadDeadline(time.Time{})
	}
	if err != nil {
		return nil, err
	}
	if !isTLS {
		if !required {
			return conn, k.AcceptPlain(conn.RemoteAddr().String())
		}
		return nil, errors.New("it does not use the cluster key: start it with the --cluster-key-file of this server")
	}
	secured := tls.Server(nowait.Wrap(conn), config)
	if err := secured.HandshakeContext(ctx); err != nil {
		if !required {
			return nil, fmt.Errorf("TLS handshake: %w", err)
		}
		return nil, fmt.Errorf("it has not proved that it has the cluster key: %w", err)
	}
	return k.bind(secured), nil
}
