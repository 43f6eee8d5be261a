// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// Telemetry, Heartbeat and NotifyClientTermination: the calls that begin, keep and end a session.
//
// No call needs settings. After a restart of the server, the Go client does not send them again for five minutes.

import (
	"context"
	"errors"
	"io"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/goddard-mq/goddard/internal/sleep"
)

func (s *service) Telemetry(stream grpc.BidiStreamingServer[pb.TelemetryCommand, pb.TelemetryCommand]) error {
	ctx := stream.Context()
	from, err := clientOf(ctx)
	if err != nil {
		return stream.Send(&pb.TelemetryCommand{Status: statusOf(err)})
	}
	out := &outbox{send: connectionOf(ctx).withStoreHost(stream.Send)}
	defer s.presence.changed()
	defer s.sessions.streamEnded(from.id, out)
	defer out.close()
	for {
		command, err := stream.Recv()
		if errors.Is(err, io.EOF) { // the client may still read the answer to its last settings
			for limit := time.Now().Add(time.Second); !out.idle() && time.Now().Before(limit) && sleep.For(ctx, 5*time.Millisecond); {
			}
			return nil
		}
		if err == nil {
			err = s.serveCommand(ctx, from, out, command)
		}
		if s.tasks.leaving.Err() != nil { // the Rust client hangs after any status but OK
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (s *service) serveCommand(ctx context.Context, from caller, out *outbox, command *pb.TelemetryCommand) error {
	if settings := command.GetSettings(); settings == nil {
		s.questions.answered(from.id, command)
	} else if err := s.applySettings(ctx, from, out, settings); err != nil {
		return telemetryError(err)
	}
	return nil
}

// telemetryError returns the gRPC status that ends a stream. Clients ignore the status in a command.
func telemetryError(err error) error {
	code, failure := codes.Unavailable, statusOf(err)
	switch {
	case failure.Code == pb.Code_TOO_MANY_REQUESTS:
		code = codes.ResourceExhausted
	case failure.Code < pb.Code_INTERNAL_ERROR:
		code = codes.InvalidArgument
	}
	return status.Errorf(code, "process client telemetryCommand failed. %s", failure.Message)
}

func (s *service) Heartbeat(ctx context.Context, req *pb.HeartbeatRequest) (*pb.HeartbeatResponse, error) {
	return &pb.HeartbeatResponse{Status: statusOf(s.heartbeat(ctx, req))}, nil
}

func (s *service) heartbeat(ctx context.Context, req *pb.HeartbeatRequest) error {
	from, err := clientOf(ctx)
	if err != nil {
		return err
	}
	var member *consumer
	switch _, known := pb.ClientType_name[int32(req.ClientType)]; {
	case !known, req.ClientType == pb.ClientType_CLIENT_TYPE_UNSPECIFIED && s.sessions.find(from.id) == nil:
		return refuse(pb.Code_UNRECOGNIZED_CLIENT_TYPE, "the client has sent no settings, and its heartbeat has no known client type")
	case req.ClientType != pb.ClientType_PRODUCER && req.ClientType != pb.ClientType_CLIENT_TYPE_UNSPECIFIED:
		if err := checkGroup(req.Group.GetName()); err != nil {
			return err
		}
		member = &consumer{
			client:          from,
			group:           req.Group.Name,
			kind:            req.ClientType,
			software:        softwareOf(ctx, nil),
			withoutSettings: true,
		}
	}
	_, err = s.sessions.update(from, func(session *session) {
		if session.consumer == nil {
			session.consumer = member
		}
	})
	return err
}

func (s *service) NotifyClientTermination(ctx context.Context, _ *pb.NotifyClientTerminationRequest) (*pb.NotifyClientTerminationResponse, error) {
	from, err := clientOf(ctx)
	if err != nil {
		return &pb.NotifyClientTerminationResponse{Status: statusOf(err)}, nil
	}
	if session := s.sessions.remove(from.id); session != nil {
		s.unsubscribeAll(ctx, session)
		s.releaseAll(session)
		s.presence.changed()
	}
	return &pb.NotifyClientTerminationResponse{Status: statusOK}, nil
}
