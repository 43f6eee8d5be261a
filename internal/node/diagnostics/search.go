// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diagnostics

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/events/sentence"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	maxServers  = 1000 // that one search lists
	askedAtOnce = 16
)

// serverQuery is the body of GET_SERVER_EVENTS.
type serverQuery struct {
	diagnosis.Query
	Server string `json:"server"` // the name of the asked server in the timeline
}

// report is the response to GET_SERVER_EVENTS.
type report struct {
	Process
	Events []events.Event `json:"events"` // the newest first; one more than the limit if there are more
}

// name returns how the process that gathers appears in the timeline.
func (p Process) name() string { return cmp.Or(cmp.Or(p.Addrs...), "this server") }

func (s *Service) report(q serverQuery) report {
	r := report{Process: s.d.Describe()}
	for _, e := range slices.Backward(s.d.Events.All()) {
		if e.Server = q.Server; len(r.Events) <= q.Limit && sentence.Selects(q.Filter, e) {
			r.Events = append(r.Events, e)
		}
	}
	return r
}

// search finds the processes of a cluster, and merges their events. A process has several addresses, and is listed under the first
// one at which it is asked.
type search struct {
	call     diagnosis.Call
	query    diagnosis.Query
	timeline diagnosis.Timeline
	known    map[string]bool // addresses that need no request
	answered map[string]bool // by Process.ID
	next     []string        // addresses that processes have named
	// unreachable has the addresses of the servers that have failed to respond, or have refused the request.
	unreachable []string
}

// gather asks the controllers and name servers, then the brokers that run in other processes, and all servers that any of these names.
func (s *Service) gather(ctx context.Context, q diagnosis.Query) (*diagnosis.Timeline, error) {
	ctx, cancel := context.WithTimeout(ctx, diagnosis.SearchTimeout)
	defer cancel()
	f := search{call: s.d.Call, query: q, known: map[string]bool{}, answered: map[string]bool{}, timeline: diagnosis.Timeline{Events: []events.Event{}}}
	own := s.d.Describe()
	f.add(own.name(), s.report(serverQuery{q, own.name()}))
	f.askAll(ctx)
	if err := f.findBrokers(ctx, own.NameServers); err != nil {
		return nil, err
	}
	f.askAll(ctx)
	slices.SortFunc(f.timeline.Servers, func(a, b diagnosis.Server) int { return cmp.Compare(a.Addr, b.Addr) })
	return &f.timeline, nil
}

func (f *search) add(addr string, r report) {
	if f.answered[r.ID] {
		return
	}
	f.answered[r.ID] = true
	for _, covered := range slices.Concat(r.Addrs, r.Hosted) {
		f.known[covered] = true
	}
	f.next = slices.Concat(f.next, r.Controllers, r.NameServers)
	t := &f.timeline
	t.Servers, t.Events = append(t.Servers, diagnosis.Server{Addr: addr, Version: r.Version}), append(t.Events, r.Events...)
	slices.SortStableFunc(t.Events, func(a, b events.Event) int { return b.Time.Compare(a.Time) })
	if len(t.Events) > f.query.Limit {
		t.Events, t.More = t.Events[:f.query.Limit], true
	}
}

// askAll asks the addresses in next until none is left.
func (f *search) askAll(ctx context.Context) {
	for len(f.next) > 0 && len(f.timeline.Servers) < maxServers {
		var addrs []string
		for ; len(f.next) > 0 && len(addrs) < askedAtOnce; f.next = f.next[1:] {
			if addr := f.next[0]; !f.known[addr] {
				f.known[addr], addrs = true, append(addrs, addr)
			}
		}
		reports, errs := make([]report, len(addrs)), make([]error, len(addrs))
		var asking sync.WaitGroup
		for i, addr := range addrs {
			asking.Go(func() {
				body, err := f.call.Ask(ctx, diagnosis.PeerTimeout, addr, protocol.GetServerEvents, serverQuery{f.query, addr})
				errs[i] = cmp.Or(err, json.Unmarshal(body, &reports[i]))
			})
		}
		asking.Wait()
		for i, addr := range addrs {
			if errs[i] == nil {
				f.add(addr, reports[i])
			} else {
				f.timeline.Servers = append(f.timeline.Servers, diagnosis.Server{Addr: addr, Error: errs[i].Error()})
				if !errors.Is(errs[i], diagnosis.ErrUnsupported) {
					f.unreachable = append(f.unreachable, addr)
				}
			}
		}
	}
}

// findBrokers adds the brokers that the first name server which responds knows. It returns an error if the query names another cluster.
func (f *search) findBrokers(ctx context.Context, nameServers []string) error {
	for _, addr := range nameServers {
		if slices.Contains(f.unreachable, addr) {
			continue
		}
		var info protocol.ClusterInfo
		body, err := f.call.Ask(ctx, diagnosis.PeerTimeout, addr, protocol.GetBrokerClusterInfo, nil)
		if err != nil || javajson.Unmarshal(body, &info) != nil || len(info.BrokerAddrTable) == 0 {
			continue
		}
		for _, b := range info.BrokerAddrTable {
			if b != nil && (f.query.Cluster == "" || b.Cluster == f.query.Cluster) {
				f.next = slices.AppendSeq(f.next, maps.Values(b.BrokerAddrs))
			}
		}
		if slices.Sort(f.next); len(f.next) == 0 {
			return protocol.Errorf(protocol.InvalidParameter, "no broker of a cluster %.200q is registered: see 'goddard cluster describe'", f.query.Cluster)
		}
		break
	}
	return nil
}
