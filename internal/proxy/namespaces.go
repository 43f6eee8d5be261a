// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// This file gives full names to the topics and groups of a client that names a namespace, and gives short names back to
// it. See package namespace. A request is translated after the caller is authenticated, and before its rights are
// checked. The handlers and the brokers see only full names.

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// headerNamespace is the header in which a client names its namespace. Most clients always send it, if only empty.
const headerNamespace = "x-mq-namespace"

// namespaceKey is a context key. Its value is that of headerNamespace, unless the header is empty.
type namespaceKey struct{}

// withNamespace returns the context of a call with the given headers. Reading the header later, with headerOf, would
// cost every call an allocation.
func withNamespace(ctx context.Context, headers metadata.MD) context.Context {
	if values := headers[headerNamespace]; len(values) > 0 && values[0] != "" {
		return context.WithValue(ctx, namespaceKey{}, values[0])
	}
	return ctx
}

// namespaceOf returns the namespace that a request names, or "". The Rust client names it only in resources, and the
// Node client sometimes only in the header. other is a second namespace that the request names, or "".
func namespaceOf(ctx context.Context, req any) (name, other string) {
	name, _ = ctx.Value(namespaceKey{}).(string)
	eachResource(req, func(r **pb.Resource, _ resourceKind) {
		own := (*r).ResourceNamespace
		name = cmp.Or(name, own)
		if own != "" && own != name {
			other = own
		}
	})
	return name, other
}

// enterNamespace gives full names to the resources of a request. It returns the namespace to remove from the responses.
// That is "" if the request is not translated, or if the client has written full names itself.
func (s *service) enterNamespace(ctx context.Context, req any) (toRemove string, err error) {
	name, other := namespaceOf(ctx, req)
	if name == "" {
		return "", nil
	}
	enabled, err := s.cluster.hasNamespaces(ctx)
	switch {
	case err != nil: // clients repeat a call after this code, which they also get if a broker is unreachable
		return "", refuse(pb.Code_INTERNAL_SERVER_ERROR, "ask a broker whether namespaces are enabled: %v", err)
	case !enabled:
		s.namespaces.WarnIgnored(name, connectionOf(ctx).remote.String())
		return "", nil
	case other != "":
		return "", refuse(pb.Code_BAD_REQUEST, "the request names the namespaces %.80q and %.80q: use only one", name, other)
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

// nameRefusal converts an error of package namespace to a refusal with the given code. err may be nil.
func nameRefusal(code pb.Code, err error) error {
	if e, ok := errors.AsType[*protocol.Error](err); ok {
		return &refusal{code, validText(e.Remark)}
	}
	return err
}

// leaveNamespace returns the response to send, with short names. It modifies resp, but no resource in it: handlers use
// one resource for many responses.
func leaveNamespace(name string, resp any) any {
	if name == "" {
		return resp
	}
	if command, ok := resp.(*pb.TelemetryCommand); ok {
		resp = proto.CloneOf(command) // the outbox counts the size of the original until it is sent
	}
	eachResource(resp, func(r **pb.Resource, _ resourceKind) {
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

// enterNamespace translates a request of a stream, and remembers how to translate the responses. The commands of a
// telemetry stream that follow the settings have no resources, and leave that unchanged.
func (r *readingStream) enterNamespace(req any) error {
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

// SendMsg sends a response, with short names if the stream's request was translated.
func (r *readingStream) SendMsg(resp any) error {
	if name := r.namespace.Load(); name != nil {
		resp = leaveNamespace(*name, resp)
	}
	return r.ServerStream.SendMsg(resp)
}

// hasNamespaces reports whether the brokers have the setting enableNamespaces. It may block if no broker runs in this
// process.
func (c *cluster) hasNamespaces(ctx context.Context) (bool, error) {
	if c.localNamespaces != nil {
		if enabled, ok := c.localNamespaces(); ok {
			return enabled, nil
		}
	}
	return c.namespaces.get(ctx, struct{}{}, recent)
}

// fetchNamespaces returns the setting enableNamespaces of the first broker that answers. If the endpoint has no right
// to find or to read that setting, fetchNamespaces asks a name server for it.
func (c *cluster) fetchNamespaces(ctx context.Context, _ struct{}) (bool, error) {
	brokers, err := c.brokersOf(ctx, "")
	if protocol.CodeOf(err) == protocol.NoPermission {
		return c.namespacesAtNameServer(ctx)
	}
	for _, b := range brokers {
		var profile brokerProfile
		profile, err = c.profiles.get(ctx, b.addr, justNow)
		switch {
		case err != nil:
		case profile.refused:
			return c.namespacesAtNameServer(ctx)
		default:
			return profile.namespaces, nil
		}
	}
	return false, cmp.Or(err, errors.New("no broker is registered"))
}

// namespacesAtNameServer returns the setting enableNamespaces that the brokers have reported to a name server. It needs
// no right. A name server that does not know namespaces looks up the route instead, and the result is then false.
func (c *cluster) namespacesAtNameServer(ctx context.Context) (bool, error) {
	req := &remoting.Command{Code: protocol.GetRouteInfoByTopic}
	req.Fields.Add("topic", protocol.TopicDefault)
	req.Fields.Add(namespace.QueryField, "true")
	resp, err := c.nameServers().Call(ctx, req)
	if err != nil {
		return false, err
	}
	if resp.Code != protocol.Success && resp.Code != protocol.TopicNotExist {
		return false, &protocol.Error{Code: resp.Code, Remark: resp.Remark}
	}
	return resp.Fields.Text(namespace.QueryField) == "true", nil
}

// checkHandleNamespace returns an error if a delivery is of a topic in a namespace, and its receipt handle refers to a
// stored message outside of that namespace.
func (s *service) checkHandleNamespace(ctx context.Context, b *remote, d delivery) error {
	name := namespace.OfName(d.topic)
	if name == "" {
		return nil
	}
	if enabled, err := s.cluster.hasNamespaces(ctx); err != nil || !enabled {
		return err
	}
	record, err := viewRecord(ctx, b, d.PhysicalOffset, errHandleSyntax)
	if err != nil {
		return err
	}
	// A message of the named topic itself is always valid. That matters for a retry topic with an ambiguous name.
	if string(record.Topic) != d.StoredTopic(d.group, d.topic) && !namespace.Holds(name, record) {
		return errHandleSyntax
	}
	return nil
}

// viewRecord returns the stored message at an offset of the commit log, or the error "missing" if there is none.
func viewRecord(ctx context.Context, b *remote, offset int64, missing error) (*message.Record, error) {
	req := &remoting.Command{Code: protocol.ViewMessageByID}
	req.Fields.Add("offset", strconv.FormatInt(offset, 10))
	resp, err := b.call(ctx, req)
	if resp != nil && resp.Code == protocol.SystemError {
		return nil, missing
	}
	if err != nil {
		return nil, err
	}
	record := new(message.Record)
	_, err = message.DecodeRecord(resp.Body, record, false)
	return record, err
}
