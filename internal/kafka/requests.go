// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"context"
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/kafka/groups"
	"github.com/goddard-mq/goddard/internal/kafka/topics"
)

// requests lists the requests that are served, each with its lowest and its highest version. The highest is the last
// without topic ids or leader epochs.
func requests() []request {
	g := new(groups.Handler)
	return []request{
		ofConn(0, 3, (*conn).apiVersions),
		ofConn(0, 1, (*conn).saslHandshake),
		ofConn(0, 2, (*conn).saslAuthenticate),
		ofConn(0, 8, (*conn).metadata),
		// Versions 0 to 2 carry an old format of records, which is refused. Without them, librdkafka would not compress.
		// conn.produce serves this request while it arrives.
		{key: kmsg.Produce.Int16(), highest: 8, name: namePrefix + kmsg.Produce.Name()},
		ofConn(4, 11, (*conn).fetch),
		ofConn(1, 5, (*conn).listOffsets),
		handle(0, 4, initProducerID),

		// Topics.
		handle(0, 6, topics.Create),
		handle(0, 5, topics.Delete),
		handle(0, 3, topics.CreatePartitions),
		handle(0, 2, topics.DeleteRecords),
		handle(1, 4, topics.DescribeConfigs),
		handle(0, 1, topics.AlterConfigs),
		handle(0, 2, topics.ReplaceConfigs),
		handle(0, 4, topics.DescribeLogDirs),
		handle(0, 0, topics.ListReassignments),

		// Consumer groups.
		handle(0, 4, g.FindCoordinator),
		handle(0, 9, g.Join),
		handle(0, 5, g.Sync),
		handle(0, 4, g.Heartbeat),
		handle(0, 5, g.Leave),
		handle(0, 8, g.Commit),
		handle(0, 8, g.Fetch),
		handle(0, 5, g.List),
		handle(0, 5, g.Describe),
		handle(0, 2, g.Delete),
		handle(0, 0, g.DeleteOffsets),
		handle(0, 1, refuseGroupProtocol),
	}
}

// request is a kind of request with its handler.
type request struct {
	key, lowest, highest int16
	name                 string
	empty                func() kmsg.Request
	serve                func(*conn, context.Context, *backend.Call, kmsg.Request) kmsg.Response
}

// handle returns the entry for a handler. The handler fills in resp, which has the version of req and Kafka's defaults.
// Its context ends when the client has gone, or the server stops.
func handle[Req kmsg.Request, Resp kmsg.Response](lowest, highest int16, f func(context.Context, *backend.Call, Req, Resp)) request {
	return ofConn(lowest, highest, func(_ *conn, ctx context.Context, call *backend.Call, req Req, resp Resp) { f(ctx, call, req, resp) })
}

// ofConn is like handle for a handler that uses the state of the connection.
func ofConn[Req kmsg.Request, Resp kmsg.Response](lowest, highest int16, f func(*conn, context.Context, *backend.Call, Req, Resp)) request {
	var none Req
	serve := func(c *conn, ctx context.Context, call *backend.Call, req kmsg.Request) kmsg.Response {
		resp := req.ResponseKind()
		f(c, ctx, call, req.(Req), resp.(Resp))
		return resp
	}
	// kmsg.RequestForKey would link all of Kafka's requests into the program.
	empty := func() kmsg.Request { return reflect.New(reflect.TypeFor[Req]().Elem()).Interface().(Req) }
	return request{key: none.Key(), lowest: lowest, highest: highest, name: namePrefix + kmsg.NameForKey(none.Key()), empty: empty, serve: serve}
}

const namePrefix = "Kafka "

// IsRequest reports whether a name in a refusal of access control is that of one of Kafka's requests.
func IsRequest(name string) bool { return strings.HasPrefix(name, namePrefix) }
