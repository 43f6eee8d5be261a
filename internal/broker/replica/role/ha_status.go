// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"time"

	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// HAInfo serves EXCHANGE_BROKER_HA_INFO (906): where slaves of this broker connect to.
func (r *Role) HAInfo() *protocol.BrokerHAInfo {
	begin, end := r.store.LogRange()
	self := r.d.Broker()
	tiered, _ := r.d.Tier()
	return &protocol.BrokerHAInfo{
		MasterHAAddr: self.HAAddr, MasterAddr: self.Addr, MasterFlushed: end, LogBegin: begin, LogFileSize: r.d.Files.LogFileBytes, BrokerName: self.Name, Formats: r.formats(),
		Tiered: tiered, LogID: r.logID(), Compression: string(r.side().Mode), Rack: r.side().Rack,
		LogSaved: r.store.LogSizes().Saved(),
	}
}

// sideOf returns what a master has said about compression in its HAInfo.
func sideOf(master *protocol.BrokerHAInfo) compression.Side {
	return compression.Side{Mode: compression.Mode(master.Compression), Rack: master.Rack}
}

// Traffic returns the bytes of the log that this broker has sent to slaves, and the bytes of the frames that it needed.
func (r *Role) Traffic() (plain, sent int64) { return r.replicas.master.Traffic() }

// HAStatus returns which slaves are connected and how far they are or, at a slave, the state of the connection to the master.
func (r *Role) HAStatus() protocol.HAStatus {
	_, end := r.store.LogRange()
	status := protocol.HAStatus{Connections: []protocol.HAConnectionStatus{}}
	if !r.IsMaster() {
		status.Client.LogEnd = end
		if origin, ok := r.slave.follower.Origin(); ok {
			status.Client = protocol.HAClientStatus{
				LastRead: origin.Received, LastWrite: origin.Reported, MasterAddr: origin.Addr, LogEnd: end, Rate: origin.Rate,
			}
		} else if err := r.slave.follower.Fault(); err != nil {
			status.Client.Fault = err.Error()
		}
		return status
	}
	status.Master, status.MasterLogEnd = true, end
	if f, ok := r.mode.(*failover); ok && r.Leads() {
		f.describeContact(&status)
	}
	for _, f := range r.replicas.master.Followers() {
		c := protocol.HAConnectionStatus{
			Addr: f.Addr, BrokerID: f.ID, Behind: end - f.Reported, InSync: r.mode.inSync(f.ID, end-f.Reported), Reported: f.Reported, Sent: f.Sent, Rate: f.Rate,
		}
		if c.InSync {
			status.InSyncSlaves++
		}
		status.Connections = append(status.Connections, c)
	}
	for _, d := range r.replicas.master.Departed() {
		status.Departed = append(status.Departed, protocol.DepartedSlave{Host: d.Host, For: time.Since(d.At).Milliseconds()})
	}
	return status
}

// NeededSlaves returns for how many slaves a SYNC_MASTER without controllers waits. It returns 0 for any other broker.
func (r *Role) NeededSlaves() int {
	if s, ok := r.mode.(*static); ok && s.kind() == SyncMaster {
		return max(int(r.d.Config().Replicas)-1, 0)
	}
	return 0
}

// describeContact adds to a master's status whether it has contact with its followers and with the controllers.
func (f *failover) describeContact(s *protocol.HAStatus) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.replica != nil {
		s.Acknowledges = f.status.Load().refusal == nil && !f.replica.LacksFollower(f.now())
		s.Leased = f.replica.Leased(f.now())
	}
}

// Epochs serves GET_BROKER_EPOCH_CACHE (1007): which part of the log is of which master.
func (r *Role) Epochs() (*protocol.EpochCache, error) {
	f, ok := r.mode.(*failover)
	if !ok {
		return nil, protocol.Errorf(protocol.SystemError, "this broker belongs to no group with a controller, so its log has no epochs")
	}
	self, all, end := r.d.Broker(), f.epochs.All(), r.store.LogEnd()
	cache := &protocol.EpochCache{Cluster: self.Cluster, Name: self.Name, ID: self.ID, Epochs: []protocol.EpochEntry{}, LogEnd: end}
	for _, e := range all {
		_, epochEnd := all.At(e.Start, end)
		cache.Epochs = append(cache.Epochs, protocol.EpochEntry{Epoch: e.Number, Start: e.Start, End: epochEnd})
	}
	return cache, nil
}
