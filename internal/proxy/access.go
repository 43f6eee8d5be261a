// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// This file implements access control. Each call is checked here before its handler runs. The handler then sends its
// requests to the brokers as a server of the cluster, not as the client. So the brokers do not check the client's
// rights again.

import (
	"cmp"
	"context"
	"errors"
	"path"
	"sync/atomic"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/proxy/intake"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// callRights describes the rights that one gRPC method needs.
type callRights struct {
	text    string // the rights in words, for the generated manual
	require func(k *auth.Check, req any)
}

func needTopic(k *auth.Check, actions auth.Actions, topic *pb.Resource) {
	k.Need(actions, auth.Topic, []byte(topic.GetName()))
}

func needGroup(k *auth.Check, group *pb.Resource) {
	k.Need(auth.Sub, auth.Group, []byte(group.GetName()))
}

// These interfaces match the request types that name a topic, a consumer group or a queue.
type (
	withTopic interface{ GetTopic() *pb.Resource }
	withGroup interface{ GetGroup() *pb.Resource }
	withQueue interface{ GetMessageQueue() *pb.MessageQueue }
)

func topicOf(req any) *pb.Resource {
	if r, ok := req.(withQueue); ok {
		return r.GetMessageQueue().GetTopic()
	}
	return req.(withTopic).GetTopic()
}

func onTopic(actions auth.Actions, text string) callRights {
	return callRights{text, func(k *auth.Check, req any) { needTopic(k, actions, topicOf(req)) }}
}

func ofConsumer(more string) callRights {
	return callRights{"Sub on the topic and the group" + more, func(k *auth.Check, req any) {
		needTopic(k, auth.Sub, topicOf(req))
		needGroup(k, req.(withGroup).GetGroup())
	}}
}

var ofMember = callRights{"Sub on the group; a producer needs no right", func(k *auth.Check, req any) {
	if group := req.(withGroup).GetGroup(); group.GetName() != "" {
		needGroup(k, group)
	}
}}

// rightsOfCalls maps the name of a gRPC method to the rights that a caller needs. A method that is not listed is
// refused for clients. Only the servers of the cluster may call it.
//
// EndTransaction and ForwardMessageToDeadLetterQueue act on a message that a broker has already stored. That message
// could be in a different topic than the request claims, so the caller needs the right on both topics. The handlers of
// these methods check the message's real topic with checkStored.
var rightsOfCalls = map[string]callRights{
	"QueryRoute":                      onTopic(auth.Pub|auth.Sub, "Pub or Sub on the topic"),
	"RecallMessage":                   onTopic(auth.Pub, "Pub on the topic"),
	"EndTransaction":                  onTopic(auth.Pub, "Pub on the topic and the topic of the stored message"),
	"QueryOffset":                     onTopic(auth.Sub|auth.Get, "Sub or Get on the topic"),
	"QueryAssignment":                 ofConsumer(""),
	"ReceiveMessage":                  ofConsumer(""),
	"AckMessage":                      ofConsumer(""),
	"ChangeInvisibleDuration":         ofConsumer(""),
	"ForwardMessageToDeadLetterQueue": ofConsumer(" and the topic of the stored message"),
	"PullMessage":                     ofConsumer(""),
	"GetOffset":                       ofConsumer(""),
	"UpdateOffset":                    ofConsumer(""),
	"SyncLiteSubscription":            ofConsumer(""),
	"Heartbeat":                       ofMember,
	"NotifyClientTermination":         ofMember,
	"SendMessage": {"Pub on the topic", func(k *auth.Check, req any) {
		for _, m := range req.(*pb.SendMessageRequest).GetMessages() {
			needTopic(k, auth.Pub, m.GetTopic())
		}
	}},
	"Telemetry": {"Pub on the topics of a producer; Sub on the topics and the group of a consumer", needSettings},
}

// needSettings checks the rights for a Telemetry request, in which a client sends its settings. A producer needs Pub on
// each topic in the settings. A consumer needs Sub on each topic and on its consumer group.
func needSettings(k *auth.Check, req any) {
	settings := req.(*pb.TelemetryCommand).GetSettings()
	for _, topic := range settings.GetPublishing().GetTopics() {
		needTopic(k, auth.Pub, topic)
	}
	if s := settings.GetSubscription(); s != nil {
		needGroup(k, s.GetGroup())
		for _, entry := range s.GetSubscriptions() {
			needTopic(k, auth.Sub, entry.GetTopic())
		}
	}
}

// methods returns the descriptors of all methods of the gRPC service.
func methods() protoreflect.MethodDescriptors {
	return (*pb.QueryRouteRequest)(nil).ProtoReflect().Descriptor().ParentFile().Services().Get(0).Methods()
}

// Needs returns a description of the required rights for each method name. The manual is generated from it.
func Needs() map[string]string {
	needs := map[string]string{}
	for i := range methods().Len() {
		name := string(methods().Get(i).Name())
		needs[name] = cmp.Or(rightsOfCalls[name].text, "server")
	}
	return needs
}

// login is the authenticated caller of a call. It is zero if there is none.
type login struct {
	user  string
	actor activity.Actor
}

// loginKey is the context key of the login.
type loginKey struct{}

func loginOf(ctx context.Context) login {
	l, _ := ctx.Value(loginKey{}).(login)
	return l
}

// userOf returns the authenticated user of a call, or "" if there is none.
func userOf(ctx context.Context) string { return loginOf(ctx).user }

// recordActivity adds messages to the activity of the user of a call.
func recordActivity(ctx context.Context, action activity.Action, topic *pb.Resource, messages int) {
	loginOf(ctx).actor.Add(action, []byte(topic.GetName()), messages)
}

// cancelKey is the context key of the context.CancelFunc that interrupts a telemetry stream.
type cancelKey struct{}

// beginCheck starts the access check of a call. It passes three facts about the caller to the check: the client's
// address, the signature in the call's headers, and the user in the client's certificate.
func (s *service) beginCheck(ctx context.Context, name string) *auth.Check {
	k := s.guard.Begin(auth.Caller{Addr: connectionOf(ctx).remote}, name)
	k.SignedCall(headerOf(ctx, "authorization"), headerOf(ctx, "x-mq-date-time"))
	k.Certified(connectionOf(ctx).user)
	return k
}

// authenticate returns an error if the caller is not a known user. It uses only the call's headers and certificate, so
// it can run before the request is read.
//
// authenticate accepts everyone if access control is off. It also accepts everyone if violations are only logged;
// service.admit then logs an unknown caller.
func (s *service) authenticate(ctx context.Context, method string) error {
	if s.guard == nil || s.guard.LogOnly() {
		return nil
	}
	if anonymous, _ := s.guard.Exempt(method[1:]); anonymous {
		return nil
	}
	k := s.beginCheck(ctx, path.Base(method))
	k.Known()
	user := k.User()
	if err := k.End(); err != nil {
		return unauthorized(err)
	}
	connectionOf(ctx).SetUser(user)
	return nil
}

// admit checks that the caller has the rights for the gRPC request req, and returns the caller's login.
//
// If req has arrived on a gRPC stream, pass that stream too, and otherwise nil. The server closes the stream if the
// caller later loses one of the rights that were checked here.
//
// admit is also called when a client opens a stream, before the client has sent a request on it. req is then nil, and
// admit does not check rights on topics and consumer groups.
func (s *service) admit(ctx context.Context, method string, req any, stream auth.Conn) (login, error) {
	anonymous, unchecked := s.guard.Exempt(method[1:])
	if anonymous {
		return login{}, nil
	}
	name := path.Base(method)
	k := s.beginCheck(ctx, name)
	if stream != nil {
		k.Lasts(stream)
	}
	k.Known()
	if rights, listed := rightsOfCalls[name]; !listed {
		k.Server()
	} else if req != nil && !unchecked {
		rights.require(k, req)
	}
	user, actor := k.User(), k.Actor()
	if err := k.End(); err != nil {
		return login{}, unauthorized(err)
	}
	// Refuse a client id that another user is using. The proxy finds a client's session by that id, so the caller would
	// get access to the other user's receipt handles and telemetry stream.
	session := s.sessions.find(headerOf(ctx, headerClientID))
	if session != nil && session.client().user != user && !s.guard.LogOnly() {
		return login{}, refuse(pb.Code_UNAUTHORIZED, "another user has a client with this id")
	}
	connectionOf(ctx).SetUser(user)
	return login{user, actor}, nil
}

// errLoadingUsers is the error for a call that arrives before the server has loaded its users. The server cannot check
// the caller yet. The error has the text of auth.ErrLoading, and a status code that makes gRPC clients retry.
var errLoadingUsers = refuse(pb.Code_INTERNAL_SERVER_ERROR, "%s", auth.ErrLoading.Remark)

// unauthorized converts a failed access check to a refusal with the code UNAUTHORIZED. Like RocketMQ's proxy, it uses
// this one code both for an unknown user and for a missing right.
//
// While the server is still loading its users, the refusal has a code that makes the client retry.
func unauthorized(err error) error {
	if errors.Is(err, auth.ErrLoading) {
		return errLoadingUsers
	}
	if e, ok := errors.AsType[*protocol.Error](err); ok {
		return &refusal{pb.Code_UNAUTHORIZED, e.Remark}
	}
	return err
}

// refusedResponse returns the response to a refused call of the given gRPC method. The response is empty except for its
// status, which describes the given error.
func refusedResponse(method string, err error) proto.Message {
	output := methods().ByName(protoreflect.Name(path.Base(method))).Output()
	kind, _ := protoregistry.GlobalTypes.FindMessageByName(output.FullName()) // cannot fail for a generated type
	resp := kind.New()
	resp.Set(output.Fields().ByName("status"), protoreflect.ValueOfMessage(statusOf(err).ProtoReflect()))
	return resp.Interface()
}

// guardUnary is the interceptor that checks the rights of a call with one request and one response.
func (s *service) guardUnary(
	ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (any, error) {
	who, err := s.admit(ctx, info.FullMethod, req, nil)
	if err == nil {
		return handle(context.WithValue(ctx, loginKey{}, who), req)
	}
	return refusedUnary(info.FullMethod, req, err), nil
}

// refusedUnary returns the response that refuses a unary call (a call with one request and one response). req is the
// refused request, and err becomes the status of the response.
func refusedUnary(method string, req any, err error) proto.Message {
	// A refusal of ChangeInvisibleDuration must repeat the receipt handle of the request. Clients always replace their
	// handle with the one in the response, even after an error. With an empty handle, the client could no longer
	// acknowledge the message.
	if change, ok := req.(*pb.ChangeInvisibleDurationRequest); ok {
		return &pb.ChangeInvisibleDurationResponse{Status: statusOf(err), ReceiptHandle: change.ReceiptHandle}
	}
	return refusedResponse(method, err)
}

// guardedStream is a gRPC stream that checks the caller's rights for each request. If the caller later loses one of
// these rights, auth.Guard calls guardedStream.Close to end the stream.
type guardedStream struct {
	grpc.ServerStream
	service *service
	method  string
	ctx     context.Context
	cancel  context.CancelFunc
	refused error // why the last request was refused; only the goroutine of the call uses it
	revoked atomic.Bool
}

var errRevoked = status.Error(codes.PermissionDenied, "a right that this call uses has ended")

func (g *guardedStream) Context() context.Context { return g.ctx }
func (g *guardedStream) Closed() bool             { return g.ctx.Err() != nil }

func (g *guardedStream) Close() error {
	g.revoked.Store(true)
	g.cancel()
	if interrupt, ok := g.ctx.Value(cancelKey{}).(context.CancelFunc); ok {
		interrupt()
	}
	return nil
}

func (g *guardedStream) RecvMsg(req any) error {
	if err := g.ServerStream.RecvMsg(req); err != nil {
		return err
	}
	_, g.refused = g.service.admit(g.ctx, g.method, req, g)
	return g.refused
}

func (g *guardedStream) SendMsg(resp any) error {
	if g.revoked.Load() {
		return errRevoked
	}
	return g.ServerStream.SendMsg(resp)
}

// guardStream is the interceptor that checks the rights of a streaming call.
func (s *service) guardStream(
	service any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler,
) error {
	g := &guardedStream{ServerStream: stream, service: s, method: info.FullMethod}
	who, err := s.admit(stream.Context(), g.method, nil, nil)
	g.refused = err
	if err == nil {
		g.ctx, g.cancel = context.WithCancel(context.WithValue(stream.Context(), loginKey{}, who))
		defer s.guard.Forget(g)
		defer g.cancel()
		err = handle(service, g)
	}
	switch {
	case g.refused == nil:
		return err
	case info.IsClientStream && errors.Is(g.refused, errLoadingUsers):
		return status.Error(codes.Unavailable, auth.ErrLoading.Remark)
	case info.IsClientStream:
		// Clients ignore an error status in the messages of a telemetry stream, so end the stream with a gRPC error.
		return status.Error(codes.PermissionDenied, statusOf(g.refused).Message)
	}
	s.requests.Reader(stream.Context(), connectionOf(stream.Context()).Conn, intake.Stream).Discard()
	// Delay the refusal, because RocketMQ's gRPC client for Go repeats a failed ReceiveMessage call after only 20 ms.
	// Without the delay, a refused client would keep the server busy.
	sleep.For(stream.Context(), s.cfg.Timings.ErrorPause/4)
	return stream.SendMsg(refusedResponse(g.method, g.refused))
}

func (c caller) forGuard() auth.Caller { return auth.Caller{Addr: c.addr, User: c.user} }

// checkStored checks that the caller has one of the given rights, such as Pub or Sub, on the topic of a stored message.
// The client names the message only by its offset in the commit log, so checkStored reads the message to learn its
// topic. If the broker has no message at that offset, checkStored returns notFound.
func (s *service) checkStored(
	ctx context.Context, from caller, b *remote, offset int64, actions auth.Actions, notFound error,
) error {
	// If the caller may perform one of the actions on every topic, the message's topic does not matter. There is then
	// no need to read the message from the broker.
	if s.guard.May(from.forGuard(), actions, auth.Topic, "") {
		return nil
	}
	record, err := viewRecord(ctx, b, offset, notFound)
	if err != nil {
		return err
	}
	method, _ := grpc.Method(ctx)
	k := s.guard.Begin(from.forGuard(), path.Base(method))
	k.Message(actions, record)
	return unauthorized(k.End())
}
