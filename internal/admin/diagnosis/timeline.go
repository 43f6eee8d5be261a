// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diagnosis

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// MaxEvents is the highest limit of a Query.
const MaxEvents = 5000

// PeerTimeout is how long the server that a tool asks waits for another one. SearchTimeout limits its search for all servers.
const (
	PeerTimeout   = 2 * time.Second
	SearchTimeout = 10 * time.Second
)

// Query is the body of GET_CLUSTER_EVENTS and GET_SERVER_EVENTS.
type Query struct {
	events.Filter
	Cluster string `json:"cluster"` // "": the brokers of all clusters at the name servers
	Limit   int    `json:"limit"`
}

// Timeline is the response to GET_CLUSTER_EVENTS.
type Timeline struct {
	Events  []events.Event `json:"events" doc:"the newest first"`
	More    bool           `json:"more" doc:"there are older events"`
	Servers []Server       `json:"servers" doc:"that were asked"`
}

// Server is a process of the cluster.
type Server struct {
	Addr    string `json:"address"`
	Version string `json:"version,omitempty"`
	Error   string `json:"error,omitempty" doc:"why the server has not answered"`
}

// Missing returns an error that names the servers which have not answered, or nil.
func Missing(servers []Server) error {
	var faults []string
	for _, s := range servers {
		if s.Error != "" {
			faults = append(faults, s.Addr+": "+s.Error)
		}
	}
	if len(faults) == 0 {
		return nil
	}
	return errors.New(strings.Join(faults, "; "))
}

// ErrUnsupported is the error of a server that does not know the requests.
var ErrUnsupported = errors.New("the server records no events: it is RocketMQ")

// Call sends a request to an address, and waits for the response until ctx ends.
type Call func(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error)

// Ask sends a request with a body in JSON, and returns the body of the response.
func (call Call) Ask(ctx context.Context, timeout time.Duration, addr string, code int32, request any) ([]byte, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch resp, err := admin.SuccessOf(call(ctx, addr, &remoting.Command{Code: code, Body: body})); {
	case admin.IsCode(err, protocol.RequestCodeNotSupported):
		return nil, ErrUnsupported
	case err != nil:
		return nil, err
	default:
		return resp.Body, nil
	}
}

// Events returns the newest events of all servers. A server that does not answer is no error: see Timeline.Servers.
func Events(ctx context.Context, a *admin.Conn, q Query) (*Timeline, error) {
	t, _, err := readTimeline(ctx, a, q)
	return t, err
}

func readTimeline(ctx context.Context, a *admin.Conn, q Query) (t *Timeline, via string, err error) {
	return askToGather[Timeline](ctx, a, protocol.GetClusterEvents, q.Cluster, q)
}

// askToGather queries the name servers and then, because those may run without brokers, the brokers. via is the first one that has answered.
func askToGather[T any](ctx context.Context, a *admin.Conn, code int32, cluster string, q any) (t *T, via string, err error) {
	nameServers, err := a.NameServers(ctx)
	if err != nil {
		return nil, "", err
	}
	settled := func(addr string) bool {
		var body []byte
		if _, err = a.Call(ctx, addr, &remoting.Command{Code: protocol.GetServerIdentity}); err == nil { // a hung server costs only the short timeout
			body, err = Call(a.CallUntilDone).Ask(ctx, a.Timeout()+SearchTimeout, addr, code, q)
		}
		if t, via = new(T), addr; err == nil {
			err = json.Unmarshal(body, t)
		}
		return err == nil || admin.IsCode(err, protocol.NoPermission) || admin.IsCode(err, protocol.InvalidParameter)
	}
	if slices.ContainsFunc(nameServers, settled) {
		return t, via, err
	}
	brokers, err := a.Nodes(ctx, admin.Target{Cluster: cluster})
	for _, b := range brokers {
		if settled(b.Addr) {
			break
		}
	}
	return t, via, err
}
