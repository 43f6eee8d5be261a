// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

import (
	"log/slog"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Field is the header field in which a client names its namespace.
const Field = "ns"

// QueryField is a header field of GET_ROUTEINFO_BY_TOPIC, which needs no right. A name server answers a request that
// has this field with no route, but with the same field, whose value is the brokers' setting enableNamespaces.
//
// A name server also sets the field to true in its responses to a registering broker whose cluster has namespaces.
const QueryField = "goddardNamespaces"

// ClusterField limits a request with QueryField to the brokers of one cluster.
const ClusterField = "goddardNamespacesOf"

// Query returns the request with QueryField for a cluster. The name "" stands for all clusters.
func Query(cluster string) *remoting.Command {
	req := &remoting.Command{Code: protocol.GetRouteInfoByTopic}
	req.Fields.Add("topic", protocol.TopicDefault)
	req.Fields.Add(QueryField, "true")
	req.Fields.Add(ClusterField, cluster)
	return req
}

// Mode says whether a server translates names.
type Mode uint8

// These are the values of Mode.
const (
	Off Mode = iota // namespaces are ignored, with a warning; but see Edge.Claim
	On
	// Unknown is the mode of a name server without brokers, from which it would learn the setting. It ignores
	// namespaces without a warning.
	Unknown
	// Disputed is the mode of a broker that has namespaces off, although its cluster has them on.
	Disputed
	// Early is the mode of a broker that has namespaces on while a Java broker can still take its place.
	Early
)

// Refusal returns the error for a client that names a namespace, or nil if a server in this mode serves that client.
func (m Mode) Refusal() error {
	switch m {
	case Disputed:
		return protocol.Errorf(protocol.ServiceNotAvailable,
			"namespaces are enabled in the cluster, but not at this broker, which would mix them: "+
				"run 'goddard config set %s=true', and remove any other value from the server's flags and environment",
			Setting)
	case Early:
		return protocol.Errorf(protocol.ServiceNotAvailable,
			"namespaces cannot be used before the upgrade is finished, because a Java broker would mix them: "+
				"upgrade all servers, and run 'goddard cluster upgrade finish'")
	}
	return nil
}

// ModeOf returns the mode for a value of the setting enableNamespaces.
func ModeOf(enabled bool) Mode {
	if enabled {
		return On
	}
	return Off
}

// Edge translates the requests to one server. Its methods may be called concurrently, and do not block.
type Edge struct {
	// Mode returns the current mode. It is called only for requests that concern a namespace.
	Mode func() Mode
	// RetryGroups returns the consumer groups that own a retry topic, or nil if they are unknown. It may be nil.
	RetryGroups func(topic string) []string
	// Bind is called in the mode Off for each topic that a namespace uses, and returns why it must not. creates is true
	// if the request can auto-create the topic. Bind may be nil.
	Bind       func(namespace, topic string, creates bool) error
	Logger     *slog.Logger
	ignored    faultlog.Fault
	hasIgnored atomic.Bool
}

// WarnIgnored logs that the namespace of the client at addr is ignored, at most once a minute.
func (e *Edge) WarnIgnored(namespace, addr string) {
	if !e.hasIgnored.Load() {
		e.hasIgnored.Store(true)
	}
	e.ignored.Failed(e.Logger, slog.LevelWarn,
		"a client names a namespace, which is ignored, so all namespaces share their topics and groups: "+
			"set "+Setting+"=true on all brokers to keep them apart",
		"namespace", namespace[:min(len(namespace), MaxLength)], "addr", addr)
}

// Translate gives full names to a request that names a namespace, and arranges that its response gets short names.
// aboutNames is true if the request concerns topics, groups or messages. e may be nil.
//
// Translate allocates nothing for a request without a namespace, unless it sends a copy (see copies.go).
func (e *Edge) Translate(x *remoting.Exchange, aboutNames bool) error {
	if e == nil {
		return nil
	}
	named, _ := x.Request.Fields.Get(Field)
	if len(named) == 0 {
		e.moveCopy(&x.Request)
		return nil
	}
	namespace := string(named)
	if mode := e.Mode(); mode != On {
		if mode == Off {
			e.WarnIgnored(namespace, x.Conn.RemoteAddr())
		}
		return mode.Refusal()
	}
	if err := Check(namespace); err != nil {
		return err
	}
	entry, listed := requests[x.Request.Code]
	switch {
	case !listed && !aboutNames:
		return nil
	case entry == nil:
		return protocol.Errorf(protocol.InvalidParameter,
			"%s is not supported in a namespace: send it without a namespace, and with full names such as %sNAME",
			protocol.CodeName(x.Request.Code), Prefix(namespace))
	}
	t := &translation{edge: e, namespace: namespace, entry: entry, next: x.Editor}
	if err := t.request(x); err != nil {
		return err
	}
	x.Editor = t
	return nil
}

// Reset removes the translation of the previous request from x. A connection uses one Exchange for all its requests.
func Reset(x *remoting.Exchange) {
	if t, ok := x.Editor.(*translation); ok {
		x.Editor = t.next
	}
}

// Of returns the namespace of a request that has been translated, and "" for any other request.
func Of(x *remoting.Exchange) string {
	if t, ok := x.Editor.(*translation); ok {
		return t.namespace
	}
	return ""
}

// LimitList returns the namespace to which the response to a request for all topics or all groups is limited. The
// result is "" if the response is not limited.
//
// confined is the namespace to which the caller is confined, or "". If the request names no namespace itself,
// LimitList limits the response to that one. The response then keeps its full names. e may be nil.
func (e *Edge) LimitList(x *remoting.Exchange, confined string) string {
	entry := requests[x.Request.Code]
	if entry == nil || !entry.listsAll {
		return ""
	}
	if Of(x) == "" && confined != "" {
		x.Request.Fields = withoutPaging(x.Request.Fields)
		x.Editor = &translation{edge: e, namespace: confined, entry: entry, next: x.Editor, keepFull: true}
	}
	return Of(x)
}

// Listed reports whether the table of requests has a decision about a request code: to translate or to refuse it.
func Listed(code int32) bool {
	_, listed := requests[code]
	return listed
}

// ReturnsMessages reports whether the response to a request in a namespace consists of messages.
func ReturnsMessages(code int32) bool { return requests[code] != nil && requests[code].returnsMessages }
