// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// This file translates the names of topics and consumer groups for clients that use a namespace (see package
// namespace). For example, in the namespace "test", the short name "orders" in a request becomes the full name
// "test%orders". In the response, the name is changed back to "orders".
//
// A request is translated after the caller is authenticated, and before the caller's rights are checked. The handlers
// and the brokers see only full names.

import (
	"cmp"
	"context"
	"errors"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// headerNamespace is the gRPC header that holds the client's namespace. Most clients send the header even if they have
// no namespace, and its value is then empty.
const headerNamespace = "x-mq-namespace"

// namespaceKey is the context key for the namespace from a call's x-mq-namespace header. If that header is missing or
// empty, the context does not have this key.
type namespaceKey struct{}

// withNamespace returns a context that holds the namespace from the call's headers, or ctx itself if there is no
// namespace. Later code reads the namespace from that context, because reading the gRPC header again would add an
// allocation to every call.
func withNamespace(ctx context.Context, headers metadata.MD) context.Context {
	if values := headers[headerNamespace]; len(values) > 0 && values[0] != "" {
		return context.WithValue(ctx, namespaceKey{}, values[0])
	}
	return ctx
}

// namespaceOf returns the namespace of a request, or "" if it has none. It looks in two places:
//   - The call's header. The Node client sometimes sets only this header.
//   - The field ResourceNamespace of each topic and group in the request. The Rust client sets only this field.
//
// If the request names two different namespaces, name is one of them and conflicting is the other. Otherwise
// conflicting is "".
func namespaceOf(ctx context.Context, req any) (name, conflicting string) {
	name, _ = ctx.Value(namespaceKey{}).(string)
	eachResource(req, func(r **pb.Resource, _ resourceKind) {
		own := (*r).ResourceNamespace
		name = cmp.Or(name, own)
		if own != "" && own != name {
			conflicting = own
		}
	})
	return name, conflicting
}

// enterNamespace adds the client's namespace to each topic and group name in a request. For example, "orders" becomes
// "test%orders".
//
// toRemove is the namespace that the caller must remove from the names in the responses. It is "" in these cases:
//   - The request has no namespace, or namespaces are disabled.
//   - The client itself wrote a full name such as "test%orders", and so expects full names in the responses.
func (s *service) enterNamespace(ctx context.Context, req any) (toRemove string, err error) {
	name, conflicting := namespaceOf(ctx, req)
	if name == "" {
		return "", nil
	}
	mode, err := s.cluster.namespaceMode(ctx)
	switch {
	case err != nil: // Use the same code as for an unreachable broker, which makes clients retry.
		return "", refuse(pb.Code_INTERNAL_SERVER_ERROR, "ask a broker whether namespaces are enabled: %v", err)
	case mode.Refusal() != nil:
		return "", nameRefusal(pb.Code_INTERNAL_SERVER_ERROR, mode.Refusal())
	case mode == namespace.Off:
		s.namespaces.WarnIgnored(name, connectionOf(ctx).remote.String())
		return "", nil
	case conflicting != "":
		return "", refuse(pb.Code_BAD_REQUEST,
			"the request names the namespaces %.80q and %.80q: use only one", name, conflicting)
	}
	if err := namespace.Check(name); err != nil {
		return "", nameRefusal(pb.Code_BAD_REQUEST, err)
	}
	toRemove = name
	eachResource(req, func(r **pb.Resource, kind resourceKind) {
		short := (*r).Name
		full := namespace.Full(name, short)
		if short != "" && full == short {
			toRemove = ""
		}
		*r = &pb.Resource{ResourceNamespace: name, Name: full}
		err = cmp.Or(err, checkFullLength(kind, full))
	})
	return toRemove, err
}

func checkFullLength(kind resourceKind, full string) error {
	if kind == groupResource {
		return nameRefusal(pb.Code_ILLEGAL_CONSUMER_GROUP, namespace.CheckGroupLength(full))
	}
	return nameRefusal(pb.Code_ILLEGAL_TOPIC, namespace.CheckTopicLength(full))
}

// nameRefusal converts an error about an invalid name, such as a topic name, to a refusal with the given status code.
// It returns nil if err is nil.
func nameRefusal(code pb.Code, err error) error {
	if e, ok := errors.AsType[*protocol.Error](err); ok {
		return &refusal{code, validText(e.Remark)}
	}
	return err
}

// leaveNamespace removes the given namespace from the topic and group names in a response, and returns the response to
// send. For example, "test%orders" becomes "orders". It may modify resp.
func leaveNamespace(name string, resp any) any {
	if name == "" {
		return resp
	}
	if command, ok := resp.(*pb.TelemetryCommand); ok {
		// Change a copy, because the size of the original command must stay the same. The stream's send queue (outbox)
		// has added that size to its byte count, and subtracts the command's size again after the send.
		resp = proto.CloneOf(command)
	}
	eachResource(resp, func(r **pb.Resource, _ resourceKind) {
		// Handlers share one pb.Resource among many responses, so it must not be modified. Replace it with a new one.
		*r = &pb.Resource{ResourceNamespace: name, Name: namespace.Short(name, (*r).Name)}
	})
	m := messageIn(resp)
	if origin := m.GetSystemProperties().GetDeadLetterQueue(); origin != nil {
		origin.Topic = namespace.Short(name, origin.Topic)
	}
	if group, ok := m.GetUserProperties()[message.PropOriginGroup]; ok {
		m.UserProperties[message.PropOriginGroup] = namespace.Short(name, group)
	}
	return resp
}

// enterNamespace adds the client's namespace to the topic and group names in a request of the stream. It remembers the
// namespace, so that SendMsg can remove it from the responses.
func (r *readingStream) enterNamespace(req any) error {
	// Skip all telemetry commands except the client's settings, because they name no topic or group. For such a
	// command, the code below might find no namespace, and would then set r.namespace to nil. SendMsg would stop
	// removing the namespace from the names in responses.
	if command, ok := req.(*pb.TelemetryCommand); ok && command.GetSettings() == nil {
		return nil
	}
	toRemove, err := r.service.enterNamespace(r.Context(), req)
	if toRemove != "" {
		r.namespace.Store(new(toRemove))
	} else {
		r.namespace.Store(nil)
	}
	return err
}

// SendMsg sends a response. If the proxy has added a namespace to the names in the request, SendMsg first removes it
// from the response. For example, "test%orders" becomes "orders" again.
func (r *readingStream) SendMsg(resp any) error {
	if name := r.namespace.Load(); name != nil {
		resp = leaveNamespace(*name, resp)
	}
	return r.ServerStream.SendMsg(resp)
}

// namespaceMode returns how the brokers treat namespaces. If no broker runs in this process, the call may block while
// it asks another server.
func (c *cluster) namespaceMode(ctx context.Context) (namespace.Mode, error) {
	if c.localNamespaces != nil {
		if mode := c.localNamespaces(); mode != namespace.Unknown {
			return mode, nil
		}
	}
	enabled, err := c.namespaces.Get(ctx, struct{}{}, recent)
	return namespace.ModeOf(enabled), err
}

// fetchNamespaces reports whether the first broker that answers, or another broker of its cluster, has the setting
// enableNamespaces.
//
// Access control may forbid this proxy to list the brokers, or to read their settings. fetchNamespaces then asks a name
// server, because the brokers report this setting to the name servers.
func (c *cluster) fetchNamespaces(ctx context.Context, _ struct{}) (bool, error) {
	brokers, err := c.brokersOf(ctx, "")
	if protocol.CodeOf(err) == protocol.NoPermission {
		return c.namespacesAtNameServer(ctx, "")
	}
	for _, b := range brokers {
		var profile brokerProfile
		profile, err = c.profiles.Get(ctx, b.addr, justNow)
		switch {
		case err != nil:
		case profile.refused:
			return c.namespacesAtNameServer(ctx, "")
		case profile.namespaces:
			return true, nil
		default:
			return c.namespacesAtNameServer(ctx, profile.cluster)
		}
	}
	return false, cmp.Or(err, errors.New("no broker is registered"))
}

// namespacesAtNameServer asks a name server whether the brokers have the setting enableNamespaces turned on. The
// brokers report that setting to the name servers. The request needs no access rights. An empty clusterName stands for
// all clusters.
func (c *cluster) namespacesAtNameServer(ctx context.Context, clusterName string) (bool, error) {
	resp, err := c.nameServers().Call(ctx, namespace.Query(clusterName))
	if err != nil {
		return false, err
	}
	if resp.Code != protocol.Success && resp.Code != protocol.TopicNotExist {
		return false, response.Error(resp)
	}
	// A name server that does not support namespaces omits namespace.QueryField, so the result is false.
	return resp.Fields.Text(namespace.QueryField) == "true", nil
}

// checkHandleNamespace keeps a client from reaching a message of another namespace with a forged receipt handle. The
// handle contains an offset in the commit log, which could point to any message.
//
// The check applies only if namespaces are enabled and the request's topic is in a namespace. It reads the message at
// the handle's offset, and returns an error if the message is outside that namespace.
func (s *service) checkHandleNamespace(ctx context.Context, b *remote, d delivery) error {
	name := namespace.OfName(d.topic)
	if name == "" {
		return nil
	}
	if mode, err := s.cluster.namespaceMode(ctx); err != nil || mode == namespace.Off {
		return err
	}
	record, err := viewRecord(ctx, b, d.PhysicalOffset, errHandleSyntax)
	if err != nil {
		return err
	}
	// Accept the message if one of these is true:
	//   - It is in the topic that the handle refers to: the topic that the client consumes, or its retry topic.
	//   - It belongs to the client's namespace.
	//
	// The second test alone could reject a valid handle. For a retried message without the property ORIGIN_GROUP, that
	// test takes the namespace from the name of the retry topic, which can be ambiguous (see namespace.OfName).
	if string(record.Topic) != d.StoredTopic(d.group, d.topic) && !namespace.Holds(name, record) {
		return errHandleSyntax
	}
	return nil
}

// viewRecord returns the stored message at an offset of the commit log. If there is none, the error is notFound.
// The error of a former master that lacks the message is repeatable.
func viewRecord(ctx context.Context, b *remote, offset int64, notFound error) (*message.Record, error) {
	view := protocol.ViewRequest{Offset: offset, Conclusive: true}
	resp, err := b.call(ctx, &remoting.Command{Code: protocol.ViewMessageByID, Header: header.Of(&view)})
	if resp != nil && resp.Code == protocol.SystemError && !protocol.ErrViewFailed.In(resp.Remark) {
		return nil, notFound
	}
	if err != nil {
		return nil, err
	}
	record := new(message.Record)
	_, err = message.DecodeRecord(resp.Body, record, false)
	return record, err
}
