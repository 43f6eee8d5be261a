// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/node/metrics"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// OpenTLS reads the certificates and the cluster key of a process.
func OpenTLS(cfg *Config) (*tlsconfig.Endpoint, *clusterkey.Key, error) {
	own, shared := cfg.TLS, cfg.ClusterKey
	own.Logger, shared.Logger = cfg.Logger, cfg.Logger
	own.ExpectsIssuer = cfg.Cluster != nil && cfg.requiresKey()
	if c := cfg.Proxy; c != nil {
		own.GRPCCert, own.GRPCKey, own.GRPCPassword = c.CertFile, c.KeyFile, c.KeyPassword
	}
	endpoint, err := tlsconfig.Open(own)
	if err != nil {
		return nil, nil, err
	}
	shared.TLS, shared.Dialer = endpoint, cfg.Env.Network
	key, err := clusterkey.Open(shared)
	return endpoint, key, err
}

// startTLS prepares the TLS of all ports and connections.
func (n *node) startTLS() (err error) {
	if n.tls, n.key, err = OpenTLS(&n.cfg); err != nil {
		return err
	}
	for _, warning := range n.tls.Warnings() {
		n.log.Warn(warning)
	}
	if n.dialRemote, err = n.tls.ClientDialer(n.cfg.Env.Dial, n.cfg.Remote.TLS, "remote"); err != nil {
		return err
	}
	return n.registry.Register(metrics.CertificateExpiries(n.tls.Expiries))
}

// dialAsClient connects the console or the proxy to a server, without the rights that the cluster key gives.
func (n *node) dialAsClient(ctx context.Context, addr string) (net.Conn, error) {
	if n.cfg.Remote.TLS != (tlsconfig.Client{}) {
		return n.dialRemote(ctx, addr)
	}
	conn, err := n.cfg.Env.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return n.tls.Secure(ctx, conn, addr)
}

// serveHTTP serves HTTP and HTTPS on one port, until the node stops.
func (n *node) serveHTTP(name string, server *http.Server, l net.Listener) {
	l = &admittingListener{Listener: l, balancers: n.cfg.balancers(), log: n.log}
	l = metered.NewEndpoint(n.cfg.Memory, "http", n.log).Listener(l)
	server.ConnContext = metered.ConnContext
	if config := n.tls.HTTPConfig(); config != nil {
		l = httpsListener{l, config}
		server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
			return context.WithValue(metered.ConnContext(ctx, conn.(*httpsConn).Conn), connKey{}, conn)
		}
		server.Handler = requireHTTPS(server.Handler, n.tls)
	}
	useClientAddress(server)
	n.serve(name, func() error {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	})
	n.stopFuncs = append(n.stopFuncs, server.Close)
}

// connKey is the key of the *httpsConn in the context of a request.
type connKey struct{}

// requireHTTPS sets Request.TLS, and refuses plain requests if the mode is enforcing. Health checks are always served, because the
// probes of Kubernetes and of load balancers have no certificates.
func requireHTTPS(next http.Handler, endpoint *tlsconfig.Endpoint) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		secured := r.Context().Value(connKey{}).(*httpsConn).secured.Load()
		switch {
		case secured != nil:
			r = r.WithContext(r.Context()) // a copy
			r.TLS = new(secured.ConnectionState())
		case isHealthCheck(r.URL.Path), endpoint.AcceptPlain(r.RemoteAddr) == nil:
		case r.Method == http.MethodGet && r.Header.Get("Authorization") == "":
			w.Header().Set("Location", "https://"+r.Host+r.URL.RequestURI())
			http.Error(w, "This server requires TLS: use https://.", http.StatusTemporaryRedirect)
			return
		default: // a redirect would hide from a program that it has sent its password in plain text
			http.Error(w, "This server requires TLS: use https://.", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// httpsListener accepts connections with and without TLS.
type httpsListener struct {
	net.Listener
	config *tls.Config
}

func (l httpsListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &httpsConn{Conn: conn, config: l.config}, nil
}

// httpsConn starts TLS in its first Read if the client does. So the limits and timeouts of the HTTP server apply to the handshake.
type httpsConn struct {
	net.Conn
	config  *tls.Config // nil after the first bytes; used by Read only
	secured atomic.Pointer[tls.Conn]
}

// firstTLSByte begins a TLS handshake, and no HTTP request.
const firstTLSByte = 0x16

func (c *httpsConn) Read(b []byte) (int, error) {
	if secured := c.secured.Load(); secured != nil {
		return secured.Read(b)
	}
	n, err := c.Conn.Read(b)
	if config := c.config; n > 0 && config != nil {
		if c.config = nil; b[0] == firstTLSByte {
			c.secured.Store(tls.Server(rereadConn{c.Conn, io.MultiReader(bytes.NewReader(bytes.Clone(b[:n])), c.Conn)}, config))
			return c.Read(b)
		}
	}
	return n, err
}

func (c *httpsConn) Write(b []byte) (int, error) {
	if secured := c.secured.Load(); secured != nil {
		return secured.Write(b)
	}
	return c.Conn.Write(b)
}

// CloseWrite lets the client read the response to a request whose body was not read completely.
func (c *httpsConn) CloseWrite() error {
	if secured := c.secured.Load(); secured != nil {
		return secured.CloseWrite()
	}
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// rereadConn is a connection that returns its first bytes again.
type rereadConn struct {
	net.Conn
	reader io.Reader
}

func (c rereadConn) Read(b []byte) (int, error) { return c.reader.Read(b) }
