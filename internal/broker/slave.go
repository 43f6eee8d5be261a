// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/registration"
	"github.com/goddard-mq/goddard/internal/broker/replication"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/header"
	"github.com/goddard-mq/goddard/internal/javajson"
	"github.com/goddard-mq/goddard/internal/protocol"
	"github.com/goddard-mq/goddard/internal/remoting"
	"github.com/goddard-mq/goddard/internal/store"
)

// slave copies the log and the tables of the master.
type slave struct {
	cfg    *config.Live[Config]
	client *remoting.Client
	store  *store.Store
	log    *slog.Logger
	tables slaveTables
	kept   *keptOffsets
	state  *groupState
	lost   *replication.LostParts // nil in a group without a controller

	registrar *registration.Registrar

	acting   atomic.Bool // registered as the master: see actAsMaster
	forwards atomic.Bool // it was, so clients may still send to it

	follower *replication.Follower
	wake     chan struct{} // has an element if the tables must be copied now

	mu           sync.Mutex
	masterAddr   string // of the master's main port, "" while it is not known
	masterHAAddr string // of its replication port
}

func (b *Broker) newSlave() *slave {
	s := &slave{
		cfg: b.cfg, state: b.state, kept: newKeptOffsets(), log: b.log, client: b.client, store: b.store, registrar: b.registrar, wake: make(chan struct{}, 1),
		tables: slaveTables{
			topics: b.topics, groups: b.groups, modes: b.modes, offsets: b.offsets, delay: b.delay,
			applier: b.state.applier, complete: make(chan struct{}),
		},
	}
	o := replication.FollowerOptions{
		Logger: b.log, Log: b.store, FileSize: b.cfg.Load().Store.LogFileBytes, Timing: b.replicationTiming, Find: s.findMaster, Copying: s.connected, Key: b.key,
		CopyDamaged: s.copyDamaged,
	}
	if f := b.failover; f != nil {
		o.Group, s.lost = f.membership(), f.lostLog
		o.Differs = func(ctx context.Context, offset int64) error { return f.compareWithMaster(ctx, s, offset) }
		o.Find = func(ctx context.Context) (replication.Origin, error) { return f.origin(ctx, s) }
	}
	s.follower = replication.NewFollower(o)
	return s
}

// masterFound stores the addresses of the master that a name server has returned. They are empty if it has no master.
func (b *Broker) masterFound(addr, haAddr string) {
	if b.slave == nil || b.failover != nil || addr == "" || haAddr == "" {
		return // another name server may have one, or the last one may come back
	}
	if fixed := b.cfg.Load().Replication.MasterAddr; fixed != "" {
		haAddr = fixed
	}
	b.slave.setMaster(addr, haAddr)
}

func (s *slave) setMaster(addr, haAddr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.masterAddr, s.masterHAAddr = addr, haAddr
}

func (s *slave) master() (addr, haAddr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.masterAddr, s.masterHAAddr
}

// arrived is called for each message that became readable. If its topic is new, the tables are copied soon. It does not block.
func (s *slave) arrived(a *store.Arrival) {
	if s.tables.topics.Get(a.Topic) == nil {
		s.wakeTables()
	}
}

// wakeTables wakes runTables, which copies the tables. It does not block.
func (s *slave) wakeTables() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

const (
	masterTimeout = 5 * time.Second  // of requests to the master: see remoting.Client.Download
	tableTimeout  = 30 * time.Second // of those for a part of a table, for which it may have to encode 15 MiB
)

// searchMaster registers this broker again, because name servers return the address of the master then. It blocks until they have
// responded, or for masterTimeout.
func (s *slave) searchMaster(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, masterTimeout)
	defer cancel()
	s.registrar.Refresh()
	s.registrar.Wait(ctx)
}

// findMaster returns the master if this broker can copy its log.
func (s *slave) findMaster(ctx context.Context) (origin replication.Origin, err error) {
	if err := s.store.Failed(); err != nil { // the end of the log may not be on disk, and must not be reported to the master
		return origin, fmt.Errorf("the log of this broker accepts nothing until it is started again: %w", err)
	}
	if addr, _ := s.master(); addr == "" {
		s.searchMaster(ctx)
	}
	addr, haAddr := s.master()
	if addr == "" {
		return origin, fmt.Errorf("no name server has a master with brokerName=%s", s.cfg.Load().Identity.Name)
	}
	var info protocol.KVTable
	if err := s.get(ctx, protocol.GetBrokerRuntimeInfo, &info); err != nil {
		s.searchMaster(ctx)
		return origin, err
	}
	if ha, err := s.exchangeHA(ctx); err == nil { // RocketMQ 4 does not know this request
		if err := s.compareFileSize(ha.LogFileSize); err != nil {
			return origin, err
		}
	}
	origin.Addr = haAddr
	for key, value := range map[string]*int64{"commitLogMinOffset": &origin.Begin, "commitLogMaxOffset": &origin.End} {
		if *value, err = strconv.ParseInt(info.Table[key], 10, 64); err != nil {
			return origin, fmt.Errorf("the master %s returned %s=%q", addr, key, info.Table[key])
		}
	}
	begin, end := s.store.LogRange()
	switch {
	case begin == end:
	case end > origin.End:
		return origin, fmt.Errorf("%w (the log ends at offset %d here, and at %d on the master %s)", replication.ErrOtherLog, end, origin.End, addr)
	case end < origin.Begin:
		return origin, fmt.Errorf("the master %s has removed messages that this broker does not have yet: its log begins at offset %d, and the log here ends at %d; to copy the master again, stop this broker and remove its data directory",
			addr, origin.Begin, end)
	}
	return origin, nil
}

// exchangeHA asks the master where to copy its log from.
func (s *slave) exchangeHA(ctx context.Context) (info protocol.BrokerHAInfo, err error) {
	resp, err := s.call(ctx, &remoting.Command{Code: protocol.ExchangeBrokerHAInfo, Header: header.Of(&protocol.BrokerHAInfo{})})
	if err == nil {
		err = header.Decode(resp.Fields, &info)
	}
	return info, err
}

// compareFileSize returns an error if the log of the master has files of another size than the log of this broker. The records of a log with
// large files do not fit into small ones, so the others could not copy the log of this broker if it became the master. size is 0 if the master
// is a Java broker.
func (s *slave) compareFileSize(size int64) error {
	if own := s.cfg.Load().Store.LogFileBytes; size != 0 && size != own {
		return fmt.Errorf("mappedFileSizeCommitLog is %d at the master, and %d here: start this broker with the value of the master and an empty data directory", size, own)
	}
	return nil
}

// get sends a request without fields to the master and decodes the body of the response.
func (s *slave) get(ctx context.Context, code int32, body any) error {
	resp, err := s.call(ctx, &remoting.Command{Code: code})
	if err != nil {
		return err
	}
	if err := javajson.Unmarshal(resp.Body, body); err != nil {
		return fmt.Errorf("decode the response of the master to %s: %w", protocol.CodeName(code), err)
	}
	return nil
}

// call sends a request to the master. A response with another code than SUCCESS is an error.
func (s *slave) call(ctx context.Context, req *remoting.Command) (*remoting.Command, error) {
	return s.callWithin(ctx, masterTimeout, req)
}

// callWithin is call with another timeout.
func (s *slave) callWithin(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error) {
	addr, _ := s.master()
	resp, err := s.client.Download(ctx, addr, req, timeout)
	if err == nil && resp.Code != protocol.Success {
		err = &protocol.Error{Code: resp.Code, Remark: resp.Remark}
	}
	if err != nil {
		return nil, fmt.Errorf("send %s to the master %s: %w", protocol.CodeName(req.Code), addr, err)
	}
	return resp, nil
}
