// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// The format of the data directory, and those of the other brokers of the group. See package dataformat.

package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/replica/heartbeat"
	"github.com/goddard-mq/goddard/internal/broker/replica/upgrade"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/migration"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// openFormat refuses a directory of a newer format, or of a Java broker whose state would be lost, before anything else in it is read.
func (b *Broker) openFormat(_ context.Context, d *Deps) (err error) {
	cfg := b.cfg.Load()
	if err := checkJavaStore(d.FS, cfg.Store.Root, b.log); err != nil {
		return err
	}
	_, noGroupState := d.FS.Stat(filepath.Join(cfg.Store.Root, "config", "groupState.json"))
	b.format, err = dataformat.Open(dataformat.Options{
		FS: d.FS, Root: cfg.Store.Root, Logger: b.log, Complete: cfg.Replication.Controller, HadPeers: noGroupState == nil,
		Members: b.otherMembers,
	})
	if err != nil {
		return err
	}
	_, noTopics := d.FS.Stat(filepath.Join(cfg.Store.Root, "config", "topics.json"))
	d.noTopicsFile = noTopics != nil
	if cfg.Store.QueueIndex == store.QueuePacked { // a Java broker would find no queues
		return b.format.MarkLocal(dataformat.Reversible)
	}
	return nil
}

// openUpgrade adds the upgrade to the list of tables.
func (b *Broker) openUpgrade(_ context.Context, d *Deps) error {
	cfg := b.cfg.Load()
	deps := upgrade.Deps{
		Logger: b.log, FS: d.FS, Root: cfg.Store.Root, Format: b.format, LogEnd: b.store.LogEnd, Term: b.state.Term(),
		New:     d.noTopicsFile && b.store.LogEnd() == 0 && cfg.Identity.Role != brokerconfig.Slave,
		Config:  func() *upgrade.Config { return &b.cfg.Load().Upgrade },
		Mirrors: b.mirrors,
	}
	if cfg.Replication.Controller {
		controllers := &upgrade.Controllers{
			Client: b.client, Cluster: cfg.Replication.ControllerCluster, Group: cfg.Identity.Name,
			Addrs: func() []string { return b.cfg.Load().Replication.Controllers },
		}
		deps.Controllers = controllers.Ask
	}
	b.upgrade = upgrade.Open(deps)
	b.state.Add(b.upgrade.Component())
	return nil
}

// mirrors reports whether the group of the broker copies another cluster.
func (b *Broker) mirrors() bool { return b.mirror != nil && b.mirror.Standing().PromotionID == "" }

// otherMembers asks the controllers or the name servers for the other brokers of the group.
func (b *Broker) otherMembers() ([]dataformat.Member, error) {
	q := formatQuery{cfg: b.cfg.Load(), client: b.client, controllers: b.heartbeats, nameServers: b.nameServers}
	return q.members()
}

// formatTimeout limits each step of a formatQuery.
const formatTimeout = 2 * time.Second

// formatQuery finds out which formats the other brokers of the group understand.
type formatQuery struct {
	cfg         *Config
	client      *remoting.Client
	controllers *heartbeat.Sender // It has connections to the controllers already.
	nameServers *route.NameServers
}

func (q *formatQuery) members() ([]dataformat.Member, error) {
	if q.cfg.Replication.Controller {
		return q.fromControllers()
	}
	addrs, err := q.registered()
	if err != nil {
		return nil, fmt.Errorf("ask the name servers for the brokers of the group: %w", err)
	}
	members := make([]dataformat.Member, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() { members[i] = dataformat.Member{Addr: addr, Format: q.formatOf(addr)} })
	}
	asking.Wait()
	return members, nil
}

// fromControllers returns all other brokers of the group, also those that do not run. Each controller forwards the request to the leader.
func (q *formatQuery) fromControllers() ([]dataformat.Member, error) {
	ctx, cancel := context.WithTimeout(context.Background(), formatTimeout)
	defer cancel()
	name, self, addrs := q.cfg.Identity.Name, q.cfg.Identity.Registered().Addr, q.controllers.Recipients(q.cfg.Replication.Controllers)
	req := &remoting.Command{Code: protocol.ControllerGetSyncStateData, Body: javajson.Marshal([]string{name}, javajson.Standard)}
	if id := q.cfg.Replication.ControllerCluster; id != "" {
		req.Fields.Add(protocol.ControllerClusterField, id)
	}
	type answer struct {
		data protocol.SyncStateData
		err  error
	}
	answers := make(chan answer, len(addrs))
	for _, addr := range addrs {
		go func() {
			var a answer
			resp, err := q.controllers.Call(ctx, addr, req)
			a.err = decodeAnswer(resp, err, &a.data)
			answers <- a
		}()
	}
	err := errors.New("they do not know the group")
	for range addrs {
		a := <-answers
		if a.err != nil {
			err = a.err
		}
		g, ok := a.data.Groups[name]
		if !ok || a.err != nil {
			continue
		}
		all := slices.Concat(g.InSync, g.NotInSync)
		var members []dataformat.Member
		for _, r := range all {
			if r.BrokerAddr == self {
				if r.Alive && r.Format == 0 && len(all) > 1 {
					return nil, errors.New("the leader of the controllers has just started, and does not know their formats yet")
				}
				continue
			}
			// A server that has lost its disk has a new id at the same address.
			if r.Alive || !slices.ContainsFunc(all, func(o protocol.ReplicaState) bool { return o.Alive && o.BrokerAddr == r.BrokerAddr }) {
				members = append(members, dataformat.Member{Addr: r.BrokerAddr, Format: r.Format})
			}
		}
		return members, nil
	}
	return nil, fmt.Errorf("ask the controllers for the brokers of the group: %w", err)
}

// registered returns the addresses of the slaves of the group that a name server has.
func (q *formatQuery) registered() ([]string, error) {
	if len(q.cfg.Names.Addrs) == 0 {
		return nil, nil
	}
	g, err := registeredGroup(context.Background(), q.nameServers, q.cfg.Identity.Name)
	if g == nil {
		return nil, err
	}
	delete(g.BrokerAddrs, protocol.MasterID) // this broker, or its address before a restart
	self := q.cfg.Identity.Registered().Addr // it may still be listed as a slave
	return slices.DeleteFunc(slices.Collect(maps.Values(g.BrokerAddrs)), func(addr string) bool { return addr == self }), nil
}

// formatOf returns the highest format that the broker at addr understands, or 0 if it does not answer.
func (q *formatQuery) formatOf(addr string) int {
	ctx, cancel := context.WithTimeout(context.Background(), formatTimeout)
	defer cancel()
	resp, err := q.client.Call(ctx, addr, &remoting.Command{Code: protocol.ExchangeBrokerHAInfo, Header: header.Of(&protocol.BrokerHAInfo{})})
	var info protocol.BrokerHAInfo
	if err != nil || header.Decode(resp.Fields, &info) != nil {
		return 0
	}
	return dataformat.Reported(info.Format)
}

// decodeAnswer decodes the result of a call. A response with another code than SUCCESS is an error.
func decodeAnswer(resp *remoting.Command, err error, body any) error {
	if err != nil {
		return err
	}
	if err := response.Error(resp); err != nil {
		return err
	}
	return javajson.Unmarshal(resp.Body, body)
}

// checkJavaStore refuses the store of a Java broker from which something would be lost, before anything in it is changed.
func checkJavaStore(fsys vfs.FS, root string, log *slog.Logger) error {
	found := migration.CheckStore(fsys, root)
	for _, f := range found.With(migration.Warning) {
		log.Warn("not everything of the Java broker carries over", "rule", f.Rule, "what", f.Text, "steps", strings.Join(f.Steps, "; "))
	}
	return found.Refusal(migration.InPlace, nil)
}
