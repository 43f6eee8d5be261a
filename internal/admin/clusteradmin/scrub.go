// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Scrub is the pass of one broker over its commit log.
type Scrub struct {
	Broker admin.Broker
	Status protocol.ScrubStatus
	Err    error // is why the status is unknown, or nil
}

const (
	scrubPoll = 500 * time.Millisecond
	// scrubPatience is how long a broker may fail to answer during a pass, for example because it restarts.
	scrubPatience = time.Minute
)

// ScrubStatus returns the running or the last pass of each master and slave of a target.
func ScrubStatus(ctx context.Context, a *admin.Conn, t admin.Target) ([]Scrub, error) {
	return askAllAboutScrub(ctx, a, t, protocol.GetScrub)
}

// RunScrub starts a pass at each master and slave of a target, and blocks until all passes have ended. It calls progress
// at intervals. The passes continue if ctx ends.
func RunScrub(ctx context.Context, a *admin.Conn, t admin.Target, progress func([]Scrub)) ([]Scrub, error) {
	scrubs, err := askAllAboutScrub(ctx, a, t, protocol.StartScrub)
	if err != nil {
		return nil, err
	}
	running := func(s Scrub) bool { return s.Err == nil && s.Status.Running() }
	answered := slices.Repeat([]time.Time{time.Now()}, len(scrubs))
	for slices.ContainsFunc(scrubs, running) {
		progress(scrubs)
		if !sleep.For(ctx, scrubPoll) {
			return nil, ctx.Err()
		}
		for i := range scrubs {
			s := &scrubs[i]
			if !running(*s) {
				continue
			}
			switch now := askAboutScrub(ctx, a, s.Broker, protocol.GetScrub); {
			case now.Err == nil && now.Status.StartedAt < s.Status.StartedAt:
				s.Err = errors.New("the broker has restarted and lost its progress: run the command again")
			case now.Err == nil:
				s.Status = now.Status
				answered[i] = time.Now()
			case time.Since(answered[i]) > scrubPatience:
				s.Err = now.Err
			}
		}
	}
	return scrubs, nil
}

func askAllAboutScrub(ctx context.Context, a *admin.Conn, t admin.Target, code int32) ([]Scrub, error) {
	brokers, err := allReplicas(ctx, a, t)
	if err != nil {
		return nil, err
	}
	var scrubs []Scrub
	for _, b := range brokers {
		scrubs = append(scrubs, askAboutScrub(ctx, a, b, code))
	}
	for _, name := range a.Absent(t) {
		if !slices.ContainsFunc(brokers, func(b admin.Broker) bool { return b.Name == name }) {
			scrubs = append(scrubs, Scrub{Broker: admin.Broker{Name: name}, Err: admin.ErrNoMaster})
		}
	}
	return scrubs, nil
}

func askAboutScrub(ctx context.Context, a *admin.Conn, b admin.Broker, code int32) Scrub {
	req := &remoting.Command{Code: code}
	status, err := admin.Fetch[protocol.ScrubStatus](ctx, a, b.Addr, req, fmt.Sprintf("the status of scrubbing at %s", b))
	if protocol.HasCode(err, protocol.RequestCodeNotSupported) {
		err = errors.New("a Java broker cannot scrub")
	}
	if err != nil {
		return Scrub{Broker: b, Err: err}
	}
	return Scrub{Broker: b, Status: *status}
}

// allReplicas returns the masters and slaves of a target. In a cluster with controllers, that includes the brokers that
// do not run.
func allReplicas(ctx context.Context, a *admin.Conn, t admin.Target) ([]admin.Broker, error) {
	groups, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	info, err := a.Clusters(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, g := range groups {
		names = append(names, g.Name)
	}
	states, _ := SyncStates(ctx, a, names) // This fails if there are no controllers. The name servers are then enough.
	var brokers []admin.Broker
	for _, g := range groups {
		var addrs []string
		if state, ok := states[g.Name]; ok {
			for _, r := range ReplicasOf(&state) {
				addrs = append(addrs, r.BrokerAddr)
			}
		} else if data := info.BrokerAddrTable[g.Name]; data != nil {
			addrs = slices.Collect(maps.Values(data.BrokerAddrs))
		}
		slices.Sort(addrs)
		for _, addr := range slices.Compact(addrs) {
			brokers = append(brokers, admin.Broker{Cluster: g.Cluster, Name: g.Name, Addr: addr})
		}
	}
	return brokers, nil
}
