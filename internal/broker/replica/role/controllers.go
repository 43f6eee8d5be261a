// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// Requests of a broker to the controllers of its cluster: CONTROLLER_REGISTER_BROKER (1003), CONTROLLER_ALTER_SYNC_STATE_SET (1001),
// CONTROLLER_ELECT_MASTER (1002).

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/replica/heartbeat"
	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	heartbeatInterval = heartbeat.Interval
	controllerTimeout = time.Second
	slowCommitTimeout = 4 * time.Second // instead, if the majority of the controllers may include one with a slow disk
	controllerRetry   = 250 * time.Millisecond
)

// errNoLeader is returned if no controller can serve a request now.
var errNoLeader = errors.New("no controller answers, or they have no leader")

// errUnknownGroup is returned if no broker of the group has registered with the controllers.
var errUnknownGroup = errors.New("they do not know group")

// voters returns the controllers that get this broker's heartbeats and requests.
func (f *failover) voters() []string { return f.d.Heartbeats.Recipients(f.d.Config().Controllers) }

// callControllers sends a request to all voters and returns the first response. Each of them passes it on to the leader, which
// accepts it once. So a controller that does not respond delays nothing.
func (f *failover) callControllers(ctx context.Context, req *remoting.Command) (*remoting.Command, error) {
	timeout := controllerTimeout
	if _, avoided := f.vitals.currentAdvice(); len(avoided) > 0 {
		timeout = slowCommitTimeout
	}
	return f.callControllersWithin(ctx, timeout, req)
}

func (f *failover) callControllersWithin(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error) {
	addrs := f.voters()
	f.addCluster(req)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	type answer struct {
		resp *remoting.Command
		err  error
	}
	answers := make(chan answer, len(addrs))
	for _, addr := range addrs {
		go func() {
			resp, err := f.d.Heartbeats.Call(ctx, addr, req)
			answers <- answer{resp, err}
		}()
	}
	err := errNoLeader
	for range addrs {
		a := <-answers
		if a.err == nil && a.resp.Code != protocol.ControllerNotLeader {
			return a.resp, nil
		}
		if a.err == nil {
			a.err = errors.New(a.resp.Remark)
		}
		err = fmt.Errorf("%w: %w", errNoLeader, a.err)
	}
	return nil, err
}

// addCluster adds the id of the cluster to a request for controllers.
func (f *failover) addCluster(req *remoting.Command) {
	if id := f.d.Config().ControllerCluster; id != "" {
		req.Fields.Add(protocol.ControllerClusterField, id)
	}
}

// decisionOf returns the decision in a response or notification of a controller.
func decisionOf(resp *remoting.Command) (d replication.Decision, masterAddr string, err error) {
	d, masterAddr, _, err = decodeDecision(resp)
	return d, masterAddr, err
}

// decodeDecision is like decisionOf, but also returns the in-sync set with the registration numbers.
func decodeDecision(resp *remoting.Command) (d replication.Decision, masterAddr string, set protocol.SyncStateSet, err error) {
	var info protocol.MasterInfo
	if err := header.Decode(resp.Fields, &info); err != nil {
		return d, "", set, err
	}
	if set, err = setOf(resp); err != nil {
		return d, "", set, err
	}
	return decisionWith(&info, &set), info.MasterAddr, set, nil
}

// decisionWith returns the decision that consists of a master and an in-sync set.
func decisionWith(info *protocol.MasterInfo, set *protocol.SyncStateSet) replication.Decision {
	d := replication.Decision{
		Epoch:     info.MasterEpoch,
		SetEpoch:  info.SyncStateSetEpoch,
		InSync:    set.Members,
		TwoCopies: set.TwoCopies,
		Quorum:    set.Quorum,
		Size:      set.Size,
		Shrinks:   set.Shrinks,
	}
	if info.MasterID != nil {
		d.Master = *info.MasterID
	}
	return d
}

// setOf returns the in-sync set in a response or notification of a controller.
func setOf(resp *remoting.Command) (set protocol.SyncStateSet, err error) {
	if len(resp.Body) > 0 {
		err = javajson.Unmarshal(resp.Body, &set)
	}
	return set, err
}

// register announces this start of the broker, until the controller admits it. It stores the id and the epoch that it gets.
func (f *failover) register(ctx context.Context) error {
	id := f.identity
	f.previous = id.Instances
	if err := id.Save(func(s *replication.Saved) { s.Instances = appendInstance(s.Instances, f.instance) }); err != nil {
		return err
	}
	self := f.d.Broker()
	for began := time.Now(); ctx.Err() == nil; {
		_, end := f.store.LogRange()
		timeout := min(max(time.Since(began)/2, controllerTimeout), slowCommitTimeout)
		resp, err := f.callControllersWithin(ctx, timeout, &remoting.Command{Code: protocol.ControllerRegisterBroker, Header: header.Of(&protocol.RegisterReplicaRequest{
			Formats:     f.formats(),
			ClusterName: self.Cluster, BrokerName: self.Name, BrokerID: id.ID, BrokerAddr: f.addr(), InvokeTime: time.Now().UnixMilli(),
			Instance: f.instance, PreviousInstances: f.previous, Suspect: f.suspect,
			Epoch: id.Epoch, LogEnd: end, LogEpoch: f.epochs.All().Last(end),
			Server: f.d.Server, Groups: int32(f.d.Groups), Lease: f.partialAcks,
		})})
		if err == nil {
			admitted, refused := f.registered(resp)
			if refused != nil || admitted {
				return refused
			}
		} else if ctx.Err() == nil && time.Since(began) >= f.d.Timings.Report {
			f.unreachable.Failed(f.log, slog.LevelWarn, "cannot register with the controllers, retrying: most of them must run. If they are lost for good, see 'goddard cluster recover --help'", "controllers", f.d.Config().Controllers, "err", err)
		}
		background.Wait(ctx, controllerRetry, nil)
	}
	return nil
}

// registered applies the response to a registration. admitted is false if the broker has to wait.
func (f *failover) registered(resp *remoting.Command) (admitted bool, err error) {
	var r protocol.RegisterReplicaResponse
	if err := header.Decode(resp.Fields, &r); err != nil {
		return false, fmt.Errorf("decode the response to CONTROLLER_REGISTER_BROKER: %w", err)
	}
	if resp.Code == protocol.ControllerBrokerIDInvalid && r.Instance != "" {
		f.suspect, f.previous = protocol.SuspectOldData, appendInstance(f.previous, r.Instance)
		f.log.Warn("this broker has started with older data than before", "reason", resp.Remark)
		return false, nil
	}
	if resp.Code != protocol.Success {
		f.mu.Lock()
		f.refusal = resp.Remark
		f.mu.Unlock()
		f.unreachable.Failed(f.log, slog.LevelWarn, "the controller refuses this broker, retrying", "code", protocol.ResponseName(resp.Code), "reason", resp.Remark)
		return false, nil
	}
	if r.Suspect {
		f.unreachable.Failed(f.log, slog.LevelWarn, "this broker may have lost messages that it has confirmed, and waits until the other brokers of the group continue without it",
			"reason", string(f.suspect))
		return false, nil
	}
	f.unreachable.Resolved(f.log, "registered with the controllers")
	d, addr, err := decisionOf(resp)
	if err != nil {
		return false, err
	}
	id := f.identity
	if err := id.SetID(r.BrokerID); err != nil {
		return false, err
	}
	if err := id.Save(func(s *replication.Saved) {
		s.Instances = f.instance
		s.Boot, s.Memory = f.d.Boot.ID(), f.asyncFlush
		s.Epoch, s.Suspect = max(s.Epoch, r.Since), ""
	}); err != nil {
		return false, err
	}
	f.registration = r.Registration
	f.join(d, addr)
	return true, nil
}

// maxInstances limits the list of starts: controllers refuse one that is too long.
const maxInstances = 500

// appendInstance adds the text of a start to a list. If it is full, the second one is removed: the controllers know the first one, which they
// have admitted, or one of the last.
func appendInstance(list, instance string) string {
	all := append(strings.FieldsFunc(list, func(r rune) bool { return r == ',' }), instance)
	if len(all) > maxInstances {
		all = slices.Delete(all, 1, len(all)-maxInstances+1)
	}
	return strings.Join(all, ",")
}

// requestSet sends a change of the in-sync set to the controllers. It is sent again, unchanged, until there is an answer.
func (f *failover) requestSet(ctx context.Context, r *replication.Request) {
	self := f.d.Broker()
	resp, err := f.callControllers(ctx, &remoting.Command{
		Code: protocol.ControllerAlterSyncStateSet,
		Header: header.Of(&protocol.AlterSyncStateSetRequest{
			BrokerName: self.Name, MasterID: f.identity.ID, MasterEpoch: r.Epoch, InvokeTime: time.Now().UnixMilli(),
		}),
		Body: javajson.Marshal(&protocol.SyncStateSet{
			Members: r.InSync, Quorum: r.Quorum, Epoch: r.SetEpoch, Registrations: r.Registrations,
		}, javajson.Bare),
	})
	if err != nil {
		return
	}
	if resp.Code != protocol.Success && !slices.Contains([]int32{protocol.ControllerFencedSyncStateSetEpoch, protocol.ControllerInvalidReplicas, protocol.ControllerAlterSyncStateSetFailed}, resp.Code) {
		return // no longer the master: the next heartbeat tells the new one
	}
	var set protocol.SyncStateSet
	if err := javajson.Unmarshal(resp.Body, &set); err != nil || set.Epoch == 0 {
		return
	}
	if len(r.InSync) == 1 && len(set.Members) > 1 {
		// All followers are slow, so the master has asked to remove them from the in-sync set. The controllers have
		// kept at least one of them in the set, so that each message is still stored on two brokers.
		f.slowFollowers.Failed(f.log, slog.LevelInfo,
			"no follower keeps up, but they run: messages wait, so that they have a second copy",
			"members", set.Members)
	} else {
		f.log.Info("the in-sync set has changed", "members", set.Members, "requested", r.InSync, "quorum", set.Quorum)
	}
	info := protocol.MasterInfo{MasterID: new(f.identity.ID), MasterEpoch: r.Epoch, SyncStateSetEpoch: set.Epoch}
	f.learn(decisionWith(&info, &set), f.addr())
	f.mu.Lock()
	f.replica.Answered()
	f.mu.Unlock()
	// If the set has become too small, the waiting senders retry at once. Refuse those retries instead of storing them.
	f.advance(leading, leading, f.refusalOfMaster(false))
	f.update()
}

// RoleChanged serves NOTIFY_BROKER_ROLE_CHANGED (1008). Any client can send it, so the broker asks the controllers what they have decided.
func (r *Role) RoleChanged(x *remoting.Exchange) (*remoting.Command, error) {
	f, ok := r.mode.(*failover)
	if !ok {
		return nil, protocol.Errorf(protocol.RequestCodeNotSupported, " request type %d not supported", x.Request.Code)
	}
	d, _, err := decisionOf(&x.Request)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	isNew := f.replica != nil
	if isNew {
		known := f.replica.Decision()
		isNew = d.NewerThan(&known)
	}
	f.mu.Unlock()
	if isNew {
		background.Notify(f.ask)
	}
	return x.Response(), nil
}
