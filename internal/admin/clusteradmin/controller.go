// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrNoController is returned for a cluster whose masters are not elected.
var ErrNoController = errors.New("the cluster has no controller: its masters are configured, not elected")

// Controllers are the servers that elect the masters of broker groups.
type Controllers struct {
	protocol.ControllerMetadata
	Addrs []string // of all controllers
}

// ReadControllers returns the controllers of the cluster. addrs are the addresses of some of them; by default the name servers are asked,
// which have controllers if the cluster was started with --join.
func ReadControllers(ctx context.Context, a *admin.Conn, addrs ...string) (*Controllers, error) {
	nameServers := len(addrs) == 0
	if nameServers {
		var err error
		if addrs, err = a.NameServers(ctx); err != nil {
			return nil, err
		}
	}
	// All are asked at once, because this is needed most when one of them does not respond.
	type answer struct {
		c   *Controllers
		err error
	}
	ctx, cancel := context.WithCancel(ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	answers, withLeader := make([]chan answer, len(addrs)), make(chan *Controllers, len(addrs))
	for i, addr := range addrs {
		answers[i] = make(chan answer, 1)
		asking.Go(func() {
			if c, err := controllersAt(ctx, a, addr, nameServers); err == nil && c.LeaderAddr != "" {
				withLeader <- c
			} else {
				answers[i] <- answer{c, err}
			}
		})
	}
	var errs []error
	var leaderless *Controllers
	for _, next := range answers {
		select {
		case c := <-withLeader:
			return c, nil
		case r := <-next:
			if errors.Is(r.err, ErrNoController) {
				return nil, r.err
			}
			leaderless, errs = cmp.Or(leaderless, r.c), append(errs, r.err) // others may know a leader
		}
	}
	if leaderless != nil {
		return leaderless, nil
	}
	return nil, errors.Join(errs...)
}

// versionCheckDelay is the time without a response after which controllersAt asks a name server for its version.
const versionCheckDelay = 200 * time.Millisecond

// controllersAt returns the controllers as one server knows them.
func controllersAt(ctx context.Context, a *admin.Conn, addr string, nameServer bool) (*Controllers, error) {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	if nameServer { // those of RocketMQ 4 do not respond to requests that they do not know
		slow := time.AfterFunc(min(versionCheckDelay, a.Timeout()/4), func() {
			if resp, err := a.Ask(ctx, addr, &remoting.Command{Code: protocol.GetBrokerClusterInfo}); err == nil && resp.Version < protocol.V5_0_0 {
				abort(ErrNoController)
			}
		})
		defer slow.Stop()
	}
	resp, err := a.Ask(ctx, addr, &remoting.Command{Code: protocol.ControllerGetMetadataInfo})
	if admin.IsCode(err, protocol.RequestCodeNotSupported) || errors.Is(context.Cause(ctx), ErrNoController) {
		return nil, ErrNoController
	}
	if err != nil {
		return nil, fmt.Errorf("ask controller %s: %w", addr, err)
	}
	c := new(Controllers)
	if err := header.Decode(resp.Fields, &c.ControllerMetadata); err != nil {
		return nil, fmt.Errorf("read the answer of controller %s: %w", addr, err)
	}
	for peer := range strings.SplitSeq(c.Peers, ";") {
		if _, at, ok := strings.Cut(peer, ":"); ok {
			c.Addrs = append(c.Addrs, at)
		}
	}
	if c.LeaderAddr == "" && len(c.Addrs) == 0 {
		return nil, fmt.Errorf("controller %s does not belong to a cluster yet", addr)
	}
	return c, nil
}

// askLeader sends a request to the controller that decides. See Controllers for addrs.
func askLeader(ctx context.Context, a *admin.Conn, addrs []string, req *remoting.Command) (*remoting.Command, error) {
	c, err := ReadControllers(ctx, a, addrs...)
	if err != nil {
		return nil, err
	}
	const remedy = "If they are lost for good, see 'goddard cluster recover --help'"
	if c.LeaderAddr == "" {
		return nil, errors.New("the controllers have no leader: most of them must run. " + remedy)
	}
	unanswered := func(err error) bool {
		_, refused := errors.AsType[*protocol.Error](err)
		return err != nil && !refused && ctx.Err() == nil
	}
	resp, err := a.Ask(ctx, c.LeaderAddr, req)
	if unanswered(err) { // if it is frozen, the others have elected another leader meanwhile
		if next, again := ReadControllers(ctx, a, addrs...); again == nil && next.LeaderAddr != "" && next.LeaderAddr != c.LeaderAddr {
			resp, err = a.Ask(ctx, next.LeaderAddr, req)
		}
	}
	if unanswered(err) {
		return nil, fmt.Errorf("the leader of the controllers does not respond: %w. Start the controllers that do not run. "+remedy, err)
	}
	return resp, err
}

// SyncStates returns which replicas of broker groups are in sync, by broker name. See Controllers for addrs.
func SyncStates(ctx context.Context, a *admin.Conn, brokers []string, addrs ...string) (map[string]protocol.GroupSyncState, error) {
	resp, err := askLeader(ctx, a, addrs, &remoting.Command{Code: protocol.ControllerGetSyncStateData, Body: javajson.Marshal(brokers, javajson.Bare)})
	if err != nil {
		return nil, fmt.Errorf("cannot find out which replicas are in sync: %w", err)
	}
	data, err := admin.Read[protocol.SyncStateData](resp, "the replicas")
	if err != nil {
		return nil, err
	}
	for name, g := range data.Groups { // callers compare these addresses with those of the name servers
		g.MasterAddr = a.RouteAddr(g.MasterAddr)
		for _, replicas := range [][]protocol.ReplicaState{g.InSync, g.NotInSync} {
			for i := range replicas {
				replicas[i].BrokerAddr = a.RouteAddr(replicas[i].BrokerAddr)
			}
		}
		data.Groups[name] = g
	}
	return data.Groups, nil
}

// ElectMaster makes a replica the master of its group. id is the one in SyncStates. The replica must be in sync.
func ElectMaster(ctx context.Context, a *admin.Conn, cluster, broker string, id int64, addrs ...string) (*protocol.MasterInfo, error) {
	return elect(ctx, a, &protocol.ElectMasterRequest{ClusterName: cluster, BrokerName: broker, BrokerID: id}, addrs)
}

// ElectShortMaster is ElectMaster for a replica that may lack old messages: the group gives them up. The replica may be
// the master already.
func ElectShortMaster(ctx context.Context, a *admin.Conn, broker string, id int64) (*protocol.MasterInfo, error) {
	return elect(ctx, a, &protocol.ElectMasterRequest{BrokerName: broker, BrokerID: id, AcceptLoss: true}, nil)
}

// ForceMaster is ElectMaster for a replica that may lack acknowledged messages: the group loses them. The controllers refuse this
// while there is a master, or if a replica with all messages can be elected.
func ForceMaster(ctx context.Context, a *admin.Conn, broker string, id int64) (*protocol.MasterInfo, error) {
	return elect(ctx, a, &protocol.ElectMasterRequest{BrokerName: broker, BrokerID: id, Lossy: true}, nil)
}

func elect(ctx context.Context, a *admin.Conn, q *protocol.ElectMasterRequest, addrs []string) (*protocol.MasterInfo, error) {
	q.Designate, q.InvokeTime = true, time.Now().UnixMilli()
	resp, err := askLeader(ctx, a, addrs, &remoting.Command{Code: protocol.ControllerElectMaster, Header: header.Of(q)})
	if err != nil {
		return nil, fmt.Errorf("elect broker %d of %s: %w", q.BrokerID, q.BrokerName, err)
	}
	elected := new(protocol.MasterInfo)
	err = header.Decode(resp.Fields, elected)
	elected.MasterAddr = a.RouteAddr(elected.MasterAddr)
	return elected, err
}

// ForgetReplicas removes replicas that no longer exist from the controllers; all of the group if there are no ids. Replicas that run
// are only removed if living is set.
func ForgetReplicas(ctx context.Context, a *admin.Conn, cluster, broker string, ids []string, living bool, addrs ...string) error {
	_, err := askLeader(ctx, a, addrs, &remoting.Command{Code: protocol.CleanBrokerData, Header: header.Of(&protocol.CleanBrokerDataRequest{
		ClusterName: cluster, BrokerName: broker, BrokerIDs: strings.Join(ids, ";"), CleanLiving: living, InvokeTime: time.Now().UnixMilli(),
	})})
	if err != nil {
		return fmt.Errorf("remove replicas of %s: %w", broker, err)
	}
	return nil
}

// RemoveServer removes a server that does not run from the controllers, and so from the name servers of the cluster, with its brokers. addr is one
// of Controllers.Addrs. If it fails, it can be repeated.
func RemoveServer(ctx context.Context, a *admin.Conn, addr string) error {
	_, err := askLeader(ctx, a, nil, &remoting.Command{Code: protocol.ControllerRemoveServer, Header: header.Of(&protocol.RemoveServerRequest{Addr: addr})})
	if err == nil {
		return nil
	}
	if c, again := ReadControllers(ctx, a); again == nil && !slices.Contains(c.Addrs, addr) {
		return nil // only the response was lost
	}
	return fmt.Errorf("remove server %s: %w", addr, err)
}

// Responding returns which of the controllers respond, by address. A certificate that is not accepted is a response.
func Responding(ctx context.Context, a *admin.Conn, c *Controllers) map[string]bool {
	nodes := make([]admin.Node, len(c.Addrs))
	for i, addr := range c.Addrs {
		nodes[i].Addr = addr
	}
	answers, _ := admin.Each("ask controllers", nodes, func(n admin.Node) (bool, error) {
		_, err := a.Ask(ctx, n.Addr, &remoting.Command{Code: protocol.ControllerGetMetadataInfo})
		return err == nil || untrustedIn(err) != nil, err
	})
	responding := map[string]bool{}
	for i, ok := range answers {
		responding[c.Addrs[i]] = ok
	}
	return responding
}

// LogEpochs are the parts of a node's log by master.
type LogEpochs struct {
	admin.Node
	protocol.EpochCache
}

// ReadLogEpochs returns which master has written which part of the logs of a target. If some nodes did not respond, the result contains
// the others.
func ReadLogEpochs(ctx context.Context, a *admin.Conn, t admin.Target) ([]LogEpochs, error) {
	nodes, err := a.Nodes(ctx, t)
	if err != nil {
		return nil, err
	}
	caches, err := admin.Each("ask for the epochs", nodes, func(n admin.Node) (*protocol.EpochCache, error) {
		req := &remoting.Command{Code: protocol.GetBrokerEpochCache}
		return admin.Fetch[protocol.EpochCache](ctx, a, n.Addr, req, "the epochs of "+n.String())
	})
	var all []LogEpochs
	for i, c := range caches {
		if c != nil {
			all = append(all, LogEpochs{nodes[i], *c})
		}
	}
	return all, err
}
