// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirrorsite

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/node/siterole"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// Config makes a new cluster the mirror of another one. It needs a controller, also for a single server.
type Config struct {
	NameServers []string // HOST:PORT, of the source
	Credentials signing.Credentials
	TLS         tlsconfig.Client // zero: plain connections
	KeyFile     string           // with the cluster key of a Goddard source, which replaces TLS; "": none
	Demote      string           // id of a promoted site that becomes a mirror again although it has served since, see package siterole
}

// Deps holds what a Site needs from its server.
type Deps struct {
	Env    environ.Env
	Logger *slog.Logger
	Key    *clusterkey.Key // of the mirror's own cluster
	Dir    string          // of the controller's files
	Join   []string        // the other servers of the mirror
	Access bool            // access control is on

	Brokers func() []*broker.Server  // that run in this process
	Reach   func(addr string) string // returns where this process connects to a broker
	Wire    func() remoting.Config   // for requests to the other servers; not called before Start
	// Background runs a task until the server stops.
	Background func(name string, task func(context.Context) error)
}

// Site is the server as a part of a mirror. The zero value is a server of a cluster that is no mirror.
type Site struct {
	cfg    *Config // nil without --mirror
	deps   Deps
	remote *mirror.Remote // nil without cfg

	// metadata and watch are set before controller.
	metadata   *metadata.Store
	watch      *siterole.Watch                       // nil without cfg
	controller atomic.Pointer[controller.Controller] // nil unless the cluster is a mirror, or was one
	fault      atomic.Pointer[error]                 // see protocol.MirrorStatus
}

// Open prepares the connections to the source. c is nil for a server without --mirror, which may belong to a promoted mirror.
func (s *Site) Open(c *Config, deps Deps) error {
	if s.cfg, s.deps = c, deps; c == nil {
		return nil
	}
	dial, err := deps.Key.TLS().ClientDialer(deps.Env.Dial, c.TLS, "mirror")
	if err != nil {
		return fmt.Errorf("TLS for --mirror: %w", err)
	}
	if c.KeyFile != "" {
		key, err := clusterkey.Open(clusterkey.Config{File: c.KeyFile, Dialer: s.deps.Env.Network, Logger: s.deps.Logger})
		if err != nil {
			return errors.New(strings.Replace(err.Error(), "--cluster-key-file", "--mirror-key-file", 1))
		}
		deps.Background("key of the source", key.Follow)
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := key.Dial(ctx, addr)
			if clusterkey.IsMismatch(err) {
				err = fmt.Errorf("--mirror-key-file must have the cluster key of the source: %w", err)
			}
			return conn, err
		}
	}
	s.remote = mirror.Dial(c.NameServers, dial, c.Credentials)
	isPlain := c.KeyFile == "" && c.TLS == tlsconfig.Client{}
	if isPlain && c.Credentials.AccessKey != "" && deps.Key.TLS().PlainLogins() != tlsconfig.LoginsAllowed {
		s.remote.EncryptUsers()
	}
	return nil
}

// Close closes the connections to the source.
func (s *Site) Close() error {
	if s.remote == nil {
		return nil
	}
	return s.remote.Close()
}

// Start is called when the server has joined a cluster that is a mirror, or was one. Users and settings are copied to store.
func (s *Site) Start(c *controller.Controller, store *metadata.Store) error {
	if err := s.recordSite(c); err != nil {
		return err
	}
	s.metadata = store
	s.controller.Store(c)
	if s.remote != nil {
		s.deps.Background("mirror", s.watchSource)
	}
	return nil
}

// Follows reports whether the cluster is a mirror that still copies from its source.
func (s *Site) Follows() bool {
	c := s.controller.Load()
	return c != nil && c.Mirror().Follows()
}
