// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// slave copies the log of the master.
type slave struct {
	*member
	options  replication.FollowerOptions
	follower *replication.Follower
	lost     *replication.LostParts     // nil in a group without a controller
	private  vsync.Pointer[privateAddr] // nil while the master answers at its registered address
	// masterSaved is how many bytes compression had saved in the log of the master when the follower last connected.
	masterSaved atomic.Int64

	mu           vsync.Mutex
	masterAddr   string // of the master's main port, "" while it is not known
	masterHAAddr string // of its replication port
	foundAddr    string // masterAddr when the follower has last looked for the master
	copiedAddr   string // of the master whose log is copied, or was last
}

// track makes the options of the follower note from which master it copies.
func (s *slave) track() {
	find := s.options.Find
	s.options.Find = func(ctx context.Context) (replication.Origin, error) {
		origin, err := find(ctx)
		if err == nil {
			err = s.d.Inherit(ctx, func(ctx context.Context, _ time.Duration, req *remoting.Command) (*remoting.Command, error) {
				return s.call(ctx, req)
			})
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.foundAddr = s.masterAddr
		return origin, err
	}
	s.options.Copying = func() {
		s.mu.Lock()
		s.copiedAddr = s.foundAddr
		s.mu.Unlock()
		s.state.Connected()
	}
}

// Copying reports whether the log of the master is being copied.
func (s *slave) Copying() bool {
	_, copying := s.follower.Origin()
	return copying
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

// masterTimeout is the timeout of requests to the master: see remoting.Client.Download.
const masterTimeout = 5 * time.Second

// searchMaster registers this broker again, because name servers return the address of the master then. It blocks until they have
// responded, or for masterTimeout.
func (s *slave) searchMaster(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, masterTimeout)
	defer cancel()
	s.d.Registrar.Refresh()
	s.d.Registrar.Wait(ctx)
}

// findMaster returns the master if this broker can copy its log.
func (s *slave) findMaster(ctx context.Context) (origin replication.Origin, err error) {
	if err := s.store.Disk().Failed(); err != nil { // the end of the log may not be on disk, and must not be reported to the master
		return origin, fmt.Errorf("the log of this broker accepts nothing until it is started again: %w", err)
	}
	if addr, _ := s.master(); addr == "" {
		s.searchMaster(ctx)
	}
	addr, haAddr := s.master()
	if addr == "" {
		return origin, fmt.Errorf("no name server has a master with brokerName=%s", s.d.Broker().Name)
	}
	info, err := s.askMaster(ctx, addr, haAddr)
	if protocol.HasCode(err, protocol.NoPermission) {
		err = fmt.Errorf("the master refuses this slave; give both the same cluster key, the same "+
			"innerClientAuthenticationCredentials, or ACL files with the same first admin account: %w", err)
	}
	if err != nil {
		s.searchMaster(ctx)
		return origin, err
	}
	if ha, err := s.exchangeHA(ctx); err == nil { // RocketMQ 4 does not know this request
		if err := s.compareSettings(&ha); err != nil {
			return origin, err
		}
		origin.Formats, origin.Compression = ha.Formats, sideOf(&ha)
		s.masterSaved.Store(ha.LogSaved)
		if ha.LogSaved > 0 && !s.d.Format.MayCompress() {
			if err := s.d.Format.InheritCompression(); err != nil {
				return origin, err
			}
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

// compareSettings returns an error if this broker could not replace the master. A broker without a tiered store goes on copying a log that
// it has begun, because the setting is added to one server after the other.
func (s *slave) compareSettings(master *protocol.BrokerHAInfo) error {
	if master.BrokerName != "" && master.BrokerName != s.d.Broker().Name { // the master has moved: controllers or name servers will name another address
		return fmt.Errorf("a broker of group %s runs at the address of the master, %s", master.BrokerName, master.MasterAddr)
	}
	_, configured := s.d.Tier()
	if begin, end := s.store.LogRange(); master.Tiered && !configured && begin == end {
		return errors.New("the group has messages in a tiered store, and tieredStoreURL is not set here: start this broker with the value of the master")
	}
	return s.compareFileSize(master.LogFileSize)
}

// compareFileSize returns an error if the log of the master has files of another size than the log of this broker. The records of a log with
// large files do not fit into small ones, so the others could not copy the log of this broker if it became the master. size is 0 if the master
// is a Java broker.
func (s *slave) compareFileSize(size int64) error {
	if own := s.d.Files.LogFileBytes; size != 0 && size != own {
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
	addr, _ := s.master()
	return s.callAt(ctx, addr, masterTimeout, req)
}

// Call implements state.Master. It asks the master whose log this broker has: a name server may name another one, whose tables do not belong to
// this log.
func (s *slave) Call(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error) {
	s.mu.Lock()
	addr := s.copiedAddr
	s.mu.Unlock()
	return s.callAt(ctx, addr, timeout, req)
}

func (s *slave) callAt(ctx context.Context, addr string, timeout time.Duration, req *remoting.Command) (*remoting.Command, error) {
	addr = s.reach(addr)
	resp, err := response.Check(s.d.Client.Download(ctx, addr, req, timeout))
	if err != nil {
		return nil, fmt.Errorf("send %s to the master %s: %w", protocol.CodeName(req.Code), addr, err)
	}
	return resp, nil
}
