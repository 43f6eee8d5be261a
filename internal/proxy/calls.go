// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"errors"
	"log/slog"
	"runtime/debug"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"
)

// calls limits the number and the duration of calls, and keeps a bug in one call from ending the process.
type calls struct {
	stopping  context.Context
	limit     time.Duration // of one call
	log       *slog.Logger
	responses responses
	running   atomic.Int64 // without telemetry
}

// errCallLimit is the cause of the end of a call that has lasted for Timings.Call.
var errCallLimit = errors.New("the call has lasted too long")

// begin returns the context of a new call. Only this context can interrupt a read or a write of the call's stream. begin runs on
// the goroutine that reads the connection.
func (c *calls) begin(ctx context.Context, info *tap.Info) (context.Context, error) {
	ctx = withNamespace(ctx, info.Header)
	telemetry := info.FullMethodName == pb.MessagingService_Telemetry_FullMethodName
	if !telemetry && c.running.Load() >= maxCalls {
		return ctx, status.Errorf(codes.ResourceExhausted, "the server has %d calls in progress: repeat the call later", maxCalls)
	}
	if telemetry || info.FullMethodName == healthpb.Health_Watch_FullMethodName { // these last until the server stops
		ctx, cancel := context.WithCancel(ctx)
		stop := context.AfterFunc(c.stopping, cancel)
		context.AfterFunc(ctx, func() { stop() })
		return context.WithValue(ctx, cancelKey{}, cancel), nil
	}
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) <= c.limit {
		return ctx, nil
	}
	limited, cancel := context.WithTimeoutCause(ctx, c.limit, errCallLimit)
	_ = cancel // the end of the call ends the parent context
	return limited, nil
}

func (c *calls) unary(method string, handle func() (any, error)) (resp any, err error) {
	defer func() { c.responses.count(method, resp, err) }()
	defer c.survive(method, &err)
	c.running.Add(1)
	defer c.running.Add(-1)
	return handle()
}

func (c *calls) stream(service any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) (err error) {
	defer c.survive(info.FullMethod, &err)
	if !info.IsClientStream {
		c.running.Add(1)
		defer c.running.Add(-1)
	}
	return handle(service, stream)
}

// survive turns a panic into an error. It must be deferred.
func (c *calls) survive(method string, err *error) {
	if p := recover(); p != nil {
		c.log.Error("a gRPC call failed because of a bug, please report it", "method", method, "panic", p, "stack", string(debug.Stack()))
		*err = status.Error(codes.Internal, "the call failed because of a bug: see the log of the server")
	}
}
