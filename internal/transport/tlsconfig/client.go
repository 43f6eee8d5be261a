// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"context"
	"crypto/tls"
	"net"
)

// Client holds the TLS options of a command that connects to a cluster. The zero value means no TLS; any other value turns it on.
type Client struct {
	Enable     bool   `json:"enable,omitempty"`
	CAFile     string `json:"caFile,omitempty"` // "": the authorities of the system
	CertFile   string `json:"certFile,omitempty"`
	KeyFile    string `json:"keyFile,omitempty"`
	ServerName string `json:"serverName,omitempty"` // "": the host of each address
	Insecure   bool   `json:"insecure,omitempty"`   // the certificates of servers are not verified
}

// Config reads the files. It returns nil without TLS. The certificate of the client is read again when it changes.
func (c Client) Config() (*tls.Config, error) {
	current, err := c.Watch()
	if err != nil {
		return nil, err
	}
	return current(), nil
}

// Watch is Config for a command that runs for long. Each call of the result returns a configuration with the current
// authorities of the CA file, or nil without TLS.
func (c Client) Watch() (current func() *tls.Config, err error) {
	if c == (Client{}) {
		return func() *tls.Config { return nil }, nil
	}
	e, err := Open(Config{})
	if err != nil {
		return nil, err
	}
	return e.watchClient(c, "")
}

// DialFunc opens a connection.
type DialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// ClientDialer is DialerOver for a server that is a client of another cluster: each connection uses the current files of c, also those of
// the authorities. use labels the expiry of the certificate. ClientDialer must be called before metrics are collected.
func (e *Endpoint) ClientDialer(dial DialFunc, c Client, use string) (DialFunc, error) {
	if c == (Client{}) {
		return dial, nil
	}
	current, err := e.watchClient(c, use)
	if err != nil {
		return nil, err
	}
	return Following(dial, current), nil
}

// Following is like DialerOver, and calls current for the configuration of each connection.
func Following(dial DialFunc, current func() *tls.Config) DialFunc {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		return DialerOver(dial, current())(ctx, addr)
	}
}

// watchClient returns a function that makes a configuration from the current files of c.
func (e *Endpoint) watchClient(c Client, use string) (func() *tls.Config, error) {
	roots, err := e.watchRoots(file{"CA file for TLS", c.CAFile})
	if err != nil {
		return nil, err
	}
	pair, err := e.watchPair(file{"certificate for TLS", c.CertFile}, file{"key for TLS", c.KeyFile}, "")
	if err != nil {
		return nil, err
	}
	e.pairs[use] = pair
	return func() *tls.Config {
		config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots.get(), ServerName: c.ServerName, InsecureSkipVerify: c.Insecure}
		if pair != nil {
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return pair.get(), nil }
		}
		return config
	}, nil
}

// Dialer returns a function that connects with a configuration. With nil, its connections are plain.
func Dialer(config *tls.Config) func(ctx context.Context, addr string) (net.Conn, error) {
	return DialerOver(func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}, config)
}

// DialerOver is like Dialer, and opens its TCP connections with dial.
func DialerOver(dial func(ctx context.Context, addr string) (net.Conn, error), config *tls.Config) func(ctx context.Context, addr string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil || config == nil {
			return conn, err
		}
		own := config.Clone()
		if own.ServerName == "" {
			own.ServerName, _, _ = net.SplitHostPort(addr)
		}
		return handshake(ctx, conn, own)
	}
}
