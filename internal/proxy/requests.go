// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// This file prepares each gRPC request for its handler. It authenticates the caller, reads the request within the
// server's memory limit, and then checks the caller's rights and quotas.

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/proxy/intake"
)

// description returns the gRPC service description, with handlers that authenticate, read and check each request. Most
// gRPC servers register interceptors with the grpc.Server for this work. The proxy wraps the handlers instead, for two
// reasons:
//   - An interceptor runs after the request is decoded, which is too late to limit the request's memory.
//   - An interceptor would also apply to the gRPC health service, whose callers need no credentials.
func (s *service) description(c *calls) *grpc.ServiceDesc {
	desc := pb.MessagingService_ServiceDesc
	desc.Methods = slices.Clone(desc.Methods)
	desc.Streams = slices.Clone(desc.Streams)
	for i, m := range desc.Methods {
		method := "/" + desc.ServiceName + "/" + m.MethodName
		desc.Methods[i].Handler = func(
			_ any, ctx context.Context, _ func(any) error, _ grpc.UnaryServerInterceptor,
		) (any, error) {
			return c.unary(method, func() (any, error) { return s.serveUnary(ctx, method, m.Handler) })
		}
	}
	steps := []grpc.StreamServerInterceptor{s.readStream}
	if s.guard != nil {
		steps = append(steps, s.guardStream)
	}
	if s.limits.limiter != nil {
		steps = append(steps, s.limits.stream)
	}
	for i, m := range desc.Streams {
		info := &grpc.StreamServerInfo{
			FullMethod:     "/" + desc.ServiceName + "/" + m.StreamName,
			IsClientStream: m.ClientStreams,
			IsServerStream: true,
		}
		for _, step := range slices.Backward(steps) {
			next := desc.Streams[i].Handler
			desc.Streams[i].Handler = func(service any, stream grpc.ServerStream) error {
				return step(service, stream, info, next)
			}
		}
	}
	return &desc
}

// readerKey is a context key. Its value is the *intake.Reader of a unary call.
type readerKey struct{}

// reserve reserves size more bytes in the memory budget for the unary call that ctx belongs to. The bytes return to the
// budget when the call ends.
func reserve(ctx context.Context, size int) error {
	return intakeRefusal(ctx.Value(readerKey{}).(*intake.Reader).Reserve(ctx, size))
}

// intakeRefusal converts an error of intake.Reader into a refusal with a RocketMQ status code, in two cases:
//   - The server is short of memory.
//   - The request has too many nested protobuf messages or field values.
//
// It returns other errors unchanged.
func intakeRefusal(err error) error {
	switch {
	case errors.Is(err, intake.ErrBusy):
		return refuse(pb.Code_TOO_MANY_REQUESTS, "%v: repeat the call later, or raise grpcRequestMemoryBytes", err)
	case errors.Is(err, budget.ErrNoMemory):
		return tooMany(err)
	case errors.Is(err, intake.ErrEntries):
		return refuse(pb.Code_PAYLOAD_TOO_LARGE, "%v", err)
	}
	return err
}

func (s *service) serveUnary(ctx context.Context, method string, handle grpc.MethodHandler) (any, error) {
	kind := intake.Control
	if method == pb.MessagingService_SendMessage_FullMethodName {
		kind = intake.Send
	}
	reader := s.requests.Reader(ctx, connectionOf(ctx).Conn, kind)
	defer reader.Release()
	if err := awaitRequest(reader); err != nil {
		return nil, err
	}
	var checkRights grpc.UnaryServerInterceptor
	if s.guard != nil {
		checkRights = s.guardUnary
	}
	var toRemove string // the namespace to remove from the topic and group names in the response
	var request any
	resp, err := handle(s, context.WithValue(ctx, readerKey{}, reader), func(req any) error {
		request = req
		// Authenticate the caller before decoding the request, so that an unknown caller cannot make the server spend
		// memory.
		//
		// The one exception is a small ChangeInvisibleDuration request (uncompressed, up to 2 KiB). It is decoded
		// first, because even a refusal must repeat the receipt handle from the request (see refusedUnary). guardUnary
		// authenticates its caller afterwards.
		if _, isChange := req.(*pb.ChangeInvisibleDurationRequest); !isChange || !reader.Small() {
			if err := s.authenticate(ctx, method); err != nil {
				return err
			}
		}
		err := decodeOnly(ctx, reader, req)
		if err == nil {
			toRemove, err = s.enterNamespace(ctx, req)
		}
		return err
	}, checkRights)
	if _, refused := errors.AsType[*refusal](err); refused {
		reader.Discard()
		return refusedUnary(method, request, err), nil
	}
	if err != nil {
		return nil, err
	}
	return leaveNamespace(toRemove, resp), nil
}

// awaitRequest blocks until the first bytes of the request have arrived, in a call that has exactly one request.
func awaitRequest(reader *intake.Reader) error {
	err := reader.Next()
	if errors.Is(err, io.EOF) {
		return status.Error(codes.Internal, "the call has no request")
	}
	return err
}

// decodeOnly decodes the request of a call that has exactly one request, and checks that no other request follows.
func decodeOnly(ctx context.Context, reader *intake.Reader, req any) error {
	if err := reader.Decode(ctx, req.(proto.Message)); err != nil {
		return intakeRefusal(err)
	}
	return reader.End()
}

// readingStream is a gRPC stream that reads its requests through an intake.Reader, which limits the memory that
// requests may use. It also adds the client's namespace to the topic and group names in requests, and removes it from
// those names in responses.
type readingStream struct {
	grpc.ServerStream
	reader    *intake.Reader
	telemetry bool
	// limit is the timeout for reading a telemetry command, counted from its first bytes. Without it, a client could
	// occupy memory forever by sending only part of a command.
	limit time.Duration

	service *service
	// namespace is the client's namespace, which SendMsg removes from the topic and group names in responses. For
	// example, with the namespace "test", the name "test%orders" becomes "orders". If it is nil, the names stay
	// unchanged.
	namespace atomic.Pointer[string]
}

func (r *readingStream) RecvMsg(req any) error {
	if err := r.read(req); err != nil {
		return err
	}
	return r.enterNamespace(req)
}

func (r *readingStream) read(req any) error {
	if !r.telemetry {
		if err := awaitRequest(r.reader); err != nil {
			return err
		}
		return decodeOnly(r.Context(), r.reader, req)
	}
	if err := r.reader.Next(); err != nil {
		return err
	}
	interrupt := r.Context().Value(cancelKey{}).(context.CancelFunc)
	timeout := time.AfterFunc(r.limit, interrupt)
	defer timeout.Stop()
	return intakeRefusal(r.reader.Decode(r.Context(), req.(proto.Message)))
}

// readStream is the interceptor that makes a streaming call read its requests within the server's memory budget.
func (s *service) readStream(
	service any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler,
) error {
	reader := s.requests.Reader(stream.Context(), connectionOf(stream.Context()).Conn, intake.Stream)
	defer reader.Release()
	err := handle(service, &readingStream{
		ServerStream: stream,
		reader:       reader,
		service:      s,
		telemetry:    info.IsClientStream,
		limit:        s.cfg.Timings.Call,
	})
	switch _, refused := errors.AsType[*refusal](err); {
	case !refused:
		return err
	case info.IsClientStream:
		return telemetryError(err)
	}
	reader.Discard()
	return stream.SendMsg(refusedResponse(info.FullMethod, err))
}
