// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/proxy/intake"
	"github.com/goddard-mq/goddard/internal/proxy/outlet"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// Server is the gRPC endpoint. It serves the clients of RocketMQ 5.
type Server struct {
	grpc    *grpc.Server
	service *service
	health  *health.Server
	adopted *adoptedConns
	conns   *openConns
	log     *slog.Logger

	handOver sync.Once
}

// service implements the gRPC methods of RocketMQ's MessagingService. Related methods are together in one file.
type service struct {
	pb.UnimplementedMessagingServiceServer
	cfg       Config
	now       func() time.Time // returns the current wall-clock time
	guard     *auth.Guard      // nil if access control is off
	limits    limits
	requests  *intake.Limits
	watches   watches
	looks     places // see maxLooks
	tasks     *tasks
	cluster   *cluster
	sessions  *sessions
	presence  *presence
	questions questions
	responses responses

	namespaces namespace.Edge // used only to log a warning if a client names a namespace while namespaces are off
}

// streamWorkers is the number of goroutines that package grpc keeps and reuses for calls. Reuse saves time, because a
// new goroutine starts with a small stack that has to grow during the call. If all these goroutines are busy, a call
// gets a new one.
const streamWorkers = 128

// windowBytes is the size of a connection's HTTP/2 flow control window. By default, package grpc adapts the window to
// the bandwidth, which it estimates by sending pings to the client. A fixed size saves those pings.
const windowBytes = 4 << 20

// New returns a server. The server connects to brokers and name servers only when a call needs them. The caller must
// call Shutdown.
func New(cfg Config, d Deps) (*Server, error) {
	log := d.Logger
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	transport, err := newTransport(cfg.Balancers, d, log)
	if err != nil {
		return nil, err
	}
	if d.Now == nil {
		d.Now = time.Now
	}
	s := &service{
		cfg:       cfg,
		now:       d.Now,
		guard:     d.Guard,
		limits:    limits{limiter: d.Quotas, guard: d.Guard},
		requests:  cfg.requestLimits(d.Memory),
		tasks:     newTasks(),
		sessions:  newSessions(),
		responses: newResponses(),
	}
	s.sessions.guard = d.Guard
	s.namespaces.Logger = log
	s.cluster = newCluster(cfg.NameServers, d, s.tasks, brokerRequests{s.sessions, &s.questions}, log)
	s.presence = newPresence(s.cluster, s.sessions, log)
	s.cluster.routes.Replaced = s.presence.routeReplaced
	calls := &calls{stopping: s.tasks.leaving, limit: cfg.Timings.Call, log: log, responses: s.responses}
	if d.Metrics != nil {
		if err := registerMetrics(d.Metrics, s, calls, d.Local != nil); err != nil {
			return nil, errors.Join(err, s.cluster.close())
		}
	}
	options := []grpc.ServerOption{
		grpc.Creds(transport),
		grpc.ForceServerCodecV2(outlet.Codec()),
		grpc.ConnectionTimeout(10 * time.Second),
		grpc.MaxRecvMsgSize(maxHealthBytes), // applies only to health checks; package intake reads all other requests
		grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.MaxConcurrentStreams(maxStreams),
		grpc.StaticStreamWindowSize(intake.WindowBytes),
		grpc.StaticConnWindowSize(windowBytes),
		grpc.ReadBufferSize(16 << 10), // small, because each TLS connection keeps such a buffer
		grpc.NumStreamWorkers(streamWorkers),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionIdle: 2 * time.Minute,
			Time:              time.Minute,
			Timeout:           time.Minute,
		}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{
			MinTime:             5 * time.Second,
			PermitWithoutStream: true,
		}),
		grpc.InTapHandle(calls.begin),
		grpc.StreamInterceptor(calls.stream),
	}
	server := &Server{
		grpc:    grpc.NewServer(options...),
		service: s,
		health:  health.NewServer(),
		adopted: newAdoptedConns(),
		conns:   transport.open,
		log:     log,
	}
	server.grpc.RegisterService(s.description(calls), s)
	server.health.SetServingStatus(pb.MessagingService_ServiceDesc.ServiceName, healthpb.HealthCheckResponse_SERVING)
	healthpb.RegisterHealthServer(server.grpc, server.health)
	return server, nil
}

// Serve accepts connections on l, and blocks until Shutdown is called. It closes l.
func (s *Server) Serve(l net.Listener) error { return s.serve(remoting.KeepReserve(l, s.log)) }

func (s *Server) serve(l net.Listener) error {
	if err := s.grpc.Serve(l); !errors.Is(err, grpc.ErrServerStopped) {
		return err
	}
	return nil
}

// Adopt serves a gRPC connection that another part of the server has accepted, on a port that serves several protocols
// (see package listener). It blocks until Run has started. After Shutdown, Adopt closes conn instead.
func (s *Server) Adopt(conn net.Conn) { s.adopted.add(conn) }

// Evict closes the connections that were opened before the given time, so that their clients move to another server. It
// is called when this server's network link to the rest of the cluster is broken or slow.
//
// A client finds another server through a load balancer, or in its own list of addresses.
//
// Evict does not stop clients from connecting to this server again, because it may be the only server left. A server
// cannot tell whether its own link is broken or all other servers have failed.
func (s *Server) Evict(openedBefore time.Time) { s.conns.closeOpenedBefore(openedBefore) }

// Run does the background work: it extends the invisible time of the messages that push consumers are processing, tells
// the brokers about clients, and serves the connections that are passed to Server.Adopt. It returns after Shutdown.
func (s *Server) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer context.AfterFunc(s.service.tasks.ctx, cancel)()
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { s.service.presence.run(ctx, s.service.cfg.Timings.Announce) })
	running.Go(func() { s.service.maintain(ctx) })
	running.Go(func() { s.service.cluster.followMasters(ctx, s.log) })
	running.Go(func() {
		for sleep.For(ctx, s.service.cfg.Timings.Renewal/12) {
			s.service.renewInherited(ctx)
		}
	})
	return s.serve(s.adopted)
}

// maintain runs two periodic tasks until ctx ends. It extends the invisible time of the messages that push consumers
// are processing, and it removes unused entries from the proxy's caches.
func (s *service) maintain(ctx context.Context) {
	for sleep.For(ctx, s.cfg.Timings.Renewal/12) {
		now := time.Now()
		s.renewAll(ctx, now)
		s.cluster.forgetUnused(now)
		s.watches.forgetUnused(now)
	}
}
