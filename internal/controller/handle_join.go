// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// admissions serves the requests of servers that look for a cluster, or that ask who this server is.
type admissions struct {
	cfg        *Config
	view       *view
	consensus  *consensus
	client     *remoting.Client
	links      *links // The goroutines that check a joining server end when the links are closed.
	forwarder  *forwarder
	holders    *holders
	membership *membership
	upgrades   *upgrades

	// takesPart is set when this server has found no conflict with the others, and has started raft.
	takesPart atomic.Bool
	// checks is the number of running calls of CheckJoining. It belongs to the goroutine of consensus.
	checks int
}

// joinRequest serves 900102.
func (a *admissions) joinRequest(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.ControllerJoinRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if q.Check && len(x.Request.Body) > 0 { // A Visitor asks whether its stores would be accepted.
		return a.forwarder.answeredByLeader(func(x *remoting.Exchange) (*remoting.Command, error) {
			if err := a.view.checkBroughtIn(x.Request.Body); err != nil {
				return nil, err
			}
			return &remoting.Command{}, nil
		})(x)
	}
	if q.Check {
		h := &protocol.ControllerJoinResponse{NodeID: int64(a.view.id)}
		select {
		case <-a.view.joined:
			h.Joined = true
		default:
		}
		if a.takesPart.Load() {
			a.view.mu.Lock()
			h.ClusterID, h.ClusterIDs = a.view.state.ID, strings.Join(a.view.state.clusterIDs(), ";")
			h.HasLeader = a.view.leader != 0
			h.Removed = slices.Contains(a.view.state.Removed, uint64(q.NodeID))
			a.view.answerGreetingLocked(&q, h)
			a.view.mu.Unlock()
		}
		return &remoting.Command{Header: header.Of(h)}, nil
	}
	if err := q.CheckAccess(a.cfg.Gate.Guard.Mode()); err != nil {
		return nil, err
	}
	if q.NodeID <= 0 {
		return nil, protocol.Errorf(protocol.ControllerInvalidRequest, "node id %d is invalid", q.NodeID)
	}
	if !isHostPort(q.Addr) {
		return nil, protocol.Errorf(protocol.ControllerInvalidRequest, "address %q is not HOST:PORT", q.Addr)
	}
	a.view.mu.Lock()
	a.holders.noteHolderLocked(time.Now(), uint64(q.NodeID), q.Groups)
	a.view.mu.Unlock()
	select {
	case <-a.view.joined:
	default:
		a.view.mu.Lock()
		defer a.view.mu.Unlock()
		listed := slices.Contains(slices.Collect(maps.Values(a.view.listed)), q.NodeID)
		return &remoting.Command{Header: header.Of(&protocol.ControllerJoinResponse{
			NodeID:   int64(a.view.id),
			HasData:  a.cfg.HasData,
			Listed:   listed,
			Format:   dataformat.Current,
			Replicas: int32(a.cfg.Replicas),
			Groups:   strings.Join(a.cfg.Stored, ";"),

			NoReplicasChosen: a.cfg.NoReplicasChosen,
		})}, nil
	}
	return a.forwarder.atLeader(func(x *remoting.Exchange, done func(*remoting.Command, error)) {
		if err := a.view.checkBroughtIn(x.Request.Body); err != nil {
			done(nil, err)
			return
		}
		if a.checks >= maxChecks {
			done(nil, errJoining)
			return
		}
		a.checks++
		a.links.running.Go(func() {
			err := CheckJoining(a.links.ctx, a.client, &q)
			accepted := a.consensus.call(func() {
				a.checks--
				err = cmp.Or(err, a.upgrades.checkJoiningFormat(&q))
				switch {
				case err != nil:
					done(nil, err)
				case !a.membership.admit(time.Now(), Node{
					ID:         uint64(q.NodeID),
					Addr:       q.Addr,
					NameServer: q.NameServer,
				}):
					done(nil, errJoining)
				default:
					done(&remoting.Command{Header: header.Of(&protocol.ControllerJoinResponse{
						NodeID: int64(a.view.id), Joined: true, Addr: q.Addr, ClusterID: a.view.state.ID,
					})}, nil)
				}
			})
			if !accepted {
				done(nil, errNotLeader)
			}
		})
	})(x)
}

// isHostPort reports whether a text can be the address of a server.
func isHostPort(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	n, numErr := strconv.Atoi(port)
	return err == nil && numErr == nil && n > 0 && host != "" && len(addr) <= maxText &&
		!strings.ContainsAny(host, " ;,")
}

var errJoining = errors.New("the server is being added to the cluster, ask again")

// maxChecks limits how many servers that want to join are asked at the same time.
const maxChecks = 32

// CheckJoining returns an error unless the server that wants to join answers at its address, with its id, that it
// belongs to no cluster. Otherwise any client could replace a member by a server that does not exist.
func CheckJoining(ctx context.Context, client *remoting.Client, q *protocol.ControllerJoinRequest) error {
	h, err := identify(ctx, client, q.Addr, q.NodeID)
	if err == nil && (h.Joined || h.NodeID != q.NodeID) {
		err = errors.New("another server answers there")
	}
	if err != nil {
		return protocol.Errorf(protocol.ControllerInvalidRequest,
			"the server that wants to join cannot be reached at its address %s: %v", q.Addr, err)
	}
	return nil
}
