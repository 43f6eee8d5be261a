// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diagnostics

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GET_CLUSTER_EVENTS (903200), GET_DIAGNOSTICS (903201), GET_SERVER_EVENTS (903202), GET_SERVER_DIAGNOSTICS (903203),
// GET_FINDINGS (903204), GET_CLUSTER_ACTIVITY (903207), GET_SERVER_ACTIVITY (903208): Goddard only.

// Process describes a server to the one that gathers.
type Process struct {
	ID       string   `json:"id"` // random; the same at all ports
	Version  string   `json:"version"`
	Revision string   `json:"revision"`
	Addrs    []string `json:"addresses"` // at which others know the process, the main one first; may be empty
	// Controllers and NameServers are those that the process uses.
	Controllers []string `json:"controllers"`
	NameServers []string `json:"nameServers"`
	// Hosted are the addresses of the brokers that run in the process of a controller, which answers for them.
	Hosted []string `json:"-"`
}

// Deps holds what a Service needs from its process. Any goroutine calls the functions.
type Deps struct {
	Events      *events.Log
	Metrics     prometheus.Gatherer
	Gate        router.Gate
	Metadata    *metadata.Store
	Call        diagnosis.Call // with the rights of a server
	HasBrokers  bool           // or may get some
	RemotePprof bool

	Now      func() time.Time // is the clock by which keys are dated
	Describe func() Process
	Settings func() map[string][]config.KV // by role
	Unready  func() []string
	Findings func(findings.Query) findings.Report
}

// Service answers the requests of a process.
type Service struct {
	sightings findings.Sightings

	d          Deps
	routes     []router.Route
	collecting chan struct{} // has an element while metrics are collected
}

// New creates a service. Each request has its own pool, so two servers that gather at once do not wait for each other.
func New(d Deps) *Service {
	s := &Service{d: d, collecting: make(chan struct{}, 1)}
	read, manage := router.Get.On(router.Cluster), router.Manage.On(router.Cluster)
	s.routes = []router.Route{
		route(protocol.GetServerEvents, "server events", read, 1, s.serverEvents),
		route(protocol.GetServerDiagnostics, "server diagnostics", manage, 1, s.serverFiles),
		route(protocol.GetServerActivity, "server activity", read, 2, s.serverActivity),
	}
	// Only a process that runs brokers collects data from other servers. These servers trust the collecting process, so
	// it must check the caller's rights itself. That check needs the list of users, which a process without brokers may
	// not have.
	if d.HasBrokers {
		activity := route(protocol.GetClusterActivity, "cluster activity", manage, 2, s.clusterActivity)
		activity.Rights.Delegated = true
		s.routes = append(s.routes,
			route(protocol.GetFindings, "findings", router.Known.On(router.Cluster), 1, s.findings),
			route(protocol.GetClusterEvents, "cluster events", read, 2, s.clusterEvents),
			activity,
			route(protocol.GetDiagnostics, "diagnostics", manage, diagnosis.AtOnce, s.relayFiles))
	}
	return s
}

// Routes returns the routes for any port.
func (s *Service) Routes() []router.Route { return slices.Clone(s.routes) }

const maxRequestBytes = 4 << 10

func route[T any](code int32, name string, access router.Access, workers int, serve func(*remoting.Exchange, T) ([]byte, error)) router.Route {
	return router.Route{
		Code: code, Name: name, Access: access,
		Pool: router.NewPool(router.PoolConfig{Name: name, Workers: workers, Capacity: 100, MaxBytes: 1 << 20, ForClient: true}),
		Handle: func(x *remoting.Exchange) (*remoting.Command, error) {
			var request T
			if len(x.Request.Body) > maxRequestBytes || json.Unmarshal(x.Request.Body, &request) != nil {
				return nil, protocol.Errorf(protocol.InvalidParameter, "the body must be a request in at most %d bytes of JSON", maxRequestBytes)
			}
			body, err := serve(x, request)
			return &remoting.Command{Body: body}, err
		},
	}
}

func checkQuery(q diagnosis.Query) error {
	if q.Limit < 0 || q.Limit > diagnosis.MaxEvents {
		return protocol.Errorf(protocol.InvalidParameter, "the limit must be from 0 to %d", diagnosis.MaxEvents)
	}
	return nil
}

func (s *Service) serverEvents(_ *remoting.Exchange, q serverQuery) ([]byte, error) {
	if err := checkQuery(q.Query); err != nil {
		return nil, err
	}
	return json.Marshal(s.report(q))
}

// findings serves GET_FINDINGS. A caller without the right to see the cluster gets only the history of its groups and topics.
func (s *Service) findings(x *remoting.Exchange, q findings.Query) ([]byte, error) {
	r := s.d.Findings(q)
	r.Process = s.d.Describe().ID
	guard, caller := s.d.Gate.Guard, auth.Caller(s.d.Gate.Caller(x))
	r.Refused = guard.RefusedGroups()
	if !guard.May(caller, auth.Get, auth.Cluster, "") {
		r.Refused = slices.DeleteFunc(r.Refused, func(refusal auth.GroupRefusal) bool {
			return !guard.May(caller, auth.Get|auth.Sub, auth.Group, refusal.Group)
		})
		r.CertificateEnd = time.Time{}
		r.SmallDisk = ""
		r.Confinement = guard.ConfinementOf(caller)
		hitsAll := func(e findings.Episode) bool { return e.Until.IsZero() && e.NeedsPerson() && e.HitsAll() }
		r.ClusterFault = r.Confinement != "" && slices.ContainsFunc(r.History, hitsAll)
		r.History = slices.DeleteFunc(r.History, func(e findings.Episode) bool { return !maySee(guard, caller, e.Finding) })
		return json.Marshal(r)
	}
	host := x.Conn.RemoteAddrPort().Addr().String()
	r.Sightings = s.sightings.Answer(host, q, time.Now())
	return json.Marshal(r)
}

// maySee reports whether a finding is about a group, a topic or a namespace that a caller may use.
func maySee(guard *auth.Guard, caller auth.Caller, f findings.Finding) bool {
	switch f.Scope {
	case findings.OfGroup:
		return guard.May(caller, auth.Get|auth.Sub, auth.Group, f.Subject)
	case findings.OfTopic:
		return guard.May(caller, auth.Get|auth.Pub|auth.Sub, auth.Topic, f.Subject)
	case findings.OfNamespace:
		return guard.May(caller, auth.Get, auth.Topic, namespace.Prefix(f.Subject))
	}
	return false
}

func (s *Service) clusterEvents(x *remoting.Exchange, q diagnosis.Query) ([]byte, error) {
	if err := checkQuery(q); err != nil {
		return nil, err
	}
	t, err := s.gather(x.Context(), q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(t)
}

// restrict checks a request, and removes the profiles for a caller that /debug/pprof would refuse and that has proved no rights.
func (s *Service) restrict(x *remoting.Exchange, r *diagnosis.Request) error {
	if r.CPUProfile < 0 || r.CPUProfile > diagnosis.MaxCPUProfile {
		return protocol.Errorf(protocol.InvalidParameter, "a CPU profile takes from 0 to %v", diagnosis.MaxCPUProfile)
	}
	guard, c := s.d.Gate.Guard, s.d.Gate.Caller(x)
	r.Profiles = r.Profiles && (s.d.RemotePprof || guard != nil && !guard.LogOnly() || c.HasKey || x.Conn.IsLocal() && !c.Relayed)
	return nil
}

func (s *Service) serverFiles(x *remoting.Exchange, r diagnosis.Request) ([]byte, error) {
	if err := s.restrict(x, &r); err != nil {
		return nil, err
	}
	return s.files(x.Context(), r)
}

// relayFiles returns the files of a server of the cluster. It connects to no other address that a caller names.
func (s *Service) relayFiles(x *remoting.Exchange, r diagnosis.Request) ([]byte, error) {
	if err := s.restrict(x, &r); err != nil {
		return nil, err
	}
	ctx, own := x.Context(), s.d.Describe()
	if r.Server == own.name() {
		return s.files(ctx, r)
	}
	if !slices.Contains(own.Controllers, r.Server) {
		t, err := s.gather(ctx, diagnosis.Query{})
		if err != nil || !slices.ContainsFunc(t.Servers, func(found diagnosis.Server) bool { return found.Addr == r.Server }) {
			return nil, protocol.Errorf(protocol.InvalidParameter, "%.200q is no server of this cluster", r.Server)
		}
	}
	body, err := s.d.Call.Ask(ctx, diagnosis.CollectTimeout+r.CPUProfile, r.Server, protocol.GetServerDiagnostics, r)
	if err != nil {
		return nil, protocol.Errorf(protocol.ServiceNotAvailable, "%v", err)
	}
	return body, nil
}
