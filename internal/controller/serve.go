// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// Server is a controller with a port of its own. In a process with a name server, the controller uses its port instead.
type Server struct {
	*Controller
	server *remoting.Server
	router *router.Router
}

// NewServer returns a server for the requests of a controller, and for further routes of the process.
func NewServer(c *Controller, further ...router.Route) *Server {
	wire := remoting.DefaultConfig()
	wire.Logger, wire.Memory = c.log, c.cfg.Memory
	wire.TLS, wire.AcceptPlain = c.cfg.Key.ServerConfig(), c.cfg.Key.AcceptPlain
	r := router.New(router.Config{
		Logger: c.log,
		Role:   "controller",
		Gate:   c.cfg.gate(),
	}, append(c.Routes(), further...))
	return &Server{Controller: c, server: remoting.NewServer(r, wire), router: r}
}

// Serve accepts connections until Shutdown.
func (s *Server) Serve(l net.Listener) error { return s.server.Serve(l) }

// Shutdown stops accepting connections and waits for running requests until ctx ends.
func (s *Server) Shutdown(ctx context.Context) error {
	err := s.server.Shutdown(ctx)
	wait := time.Duration(0)
	if deadline, ok := ctx.Deadline(); ok {
		wait = max(time.Until(deadline), 0)
	}
	s.router.Close(wait)
	return errors.Join(err, s.Controller.Shutdown(ctx))
}
