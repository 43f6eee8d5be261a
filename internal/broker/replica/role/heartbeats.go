// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// This file has the content of a broker's heartbeats, BROKER_HEARTBEAT (904), and handles the responses.

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/replica/heartbeat"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// heartbeats sends heartbeats to all voters until ctx ends. Their responses contain the newest decision, in case a
// notification was lost.
func (f *failover) heartbeats(ctx context.Context) error {
	f.d.Heartbeats.Run(ctx, heartbeat.Broker{
		Controllers: func() []string { return f.d.Config().Controllers },
		Report:      f.report,
		Ask:         f.ask,
	})
	return nil
}

// heartbeatReport implements heartbeat.Report.
type heartbeatReport struct {
	f     *failover
	state protocol.BrokerHeartbeatRequest
	// sent is a time before any of the heartbeats was sent. A lease counts from then.
	sent time.Duration
}

// report returns the present state of the broker.
func (f *failover) report() heartbeat.Report {
	self := f.d.Broker()
	end, fenced, last := f.fencedLog()
	id, epoch, confirmed := f.identity.ID, f.epoch(), f.store.Readable()
	health := f.healthReport()
	return &heartbeatReport{f: f, sent: f.now(), state: protocol.BrokerHeartbeatRequest{
		Formats:     f.formats(),
		ClusterName: self.Cluster, BrokerName: self.Name, BrokerAddr: self.Addr, BrokerID: &id, Epoch: &epoch, MaxOffset: &end,
		ConfirmOffset: &confirmed, HealthReport: health, ElectionPriority: &f.d.Config().Priority,
		Registration: f.registration, Stops: f.stopPlanned.Load(), IsMaster: f.Leads() || f.passingOn.Load(),
		FencedEpoch: fenced, LogEpoch: last,
		Holdings: f.holdings(),
		Full:     health.Unwritable || f.noRoom.Load(),
	}}
}

// Request implements heartbeat.Report.
func (r *heartbeatReport) Request(sinceResponse time.Duration) *remoting.Command {
	state := r.state
	state.SinceResponse = sinceResponse.Milliseconds()
	req := &remoting.Command{Code: protocol.BrokerHeartbeat, Header: header.Of(&state)}
	r.f.addCluster(req)
	return req
}

// Ended implements heartbeat.Report.
func (r *heartbeatReport) Ended(addr string, resp *remoting.Command, err error) {
	f := r.f
	if r.state.Stops {
		defer f.stopsSent.Add(1)
	}
	took := f.now() - r.sent
	f.vitals.noteRoundTrip(addr, took, err != nil && took < heartbeat.Timeout/2)
	switch {
	case err != nil:
		return
	case resp.Code == protocol.ControllerBrokerIDInvalid:
		f.fail(fmt.Errorf("another process has started with the identity of this broker (id %d of %s), probably from a copy of its data directory: %s",
			f.identity.ID, r.state.BrokerName, resp.Remark))
		return
	case resp.Code == protocol.ControllerBrokerNeedToBeRegistered && f.Leads():
		f.unreachable.Failed(f.log, slog.LevelWarn,
			"the controllers have lost their data: this broker continues as master, but no other one can replace it", "addr", addr)
		return
	case resp.Code == protocol.ControllerBrokerNeedToBeRegistered:
		f.fail(&ReopenError{Reason: "the controller does not know this broker any longer"})
		return
	case resp.Code != protocol.Success:
		if protocol.MarkOtherCluster.Matches(resp.Remark) {
			f.foreign.Failed(f.log, slog.LevelWarn,
				"the controller of a server belongs to another cluster: it was probably started with a wrong data directory", "addr", addr)
		}
		return
	}
	d, masterAddr, set, err := decodeDecision(resp)
	if err != nil {
		f.unreachable.Failed(f.log, slog.LevelWarn, "cannot decode the response of a controller", "addr", addr, "err", err)
		return
	}
	f.learn(d, masterAddr)
	f.learnRegistrations(set.Registrations)
	f.notePeers(set.Registrations)
	var h protocol.ReplicaHeartbeatResponse
	if header.Decode(resp.Fields, &h) != nil {
		return
	}
	if f.vitals.setAdvice(h.HealthAdvice); h.HandOver {
		background.Notify(f.handOver)
	}
	if h.Lease {
		f.renew(d.Epoch, r.sent)
	}
}
