// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/scrub"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/node/metrics"
	"github.com/goddard-mq/goddard/internal/store"
)

// brokerPart is a running broker.
type brokerPart struct {
	*broker.Server
	group string
	part  *part
	own   []config.KV // settings in which it differs from the first broker
}

// brokerRole serves both ports of a broker.
type brokerRole struct {
	*broker.Server
	fast net.Listener // nil: none
}

// Serve serves until Shutdown.
func (r brokerRole) Serve(main net.Listener) error { return r.Server.Serve(main, r.fast) }

// listWait limits how long a start waits until name servers have registered the brokers, so that their routes can be
// queried as soon as the start is reported. The brokers serve without them, too.
const listWait = time.Second

// startBrokers starts the broker, or in a cluster those of the groups of this server.
func (n *node) startBrokers(ctx context.Context) error {
	cfg := n.cfg.Broker
	if cfg == nil {
		return nil
	}
	if err := n.checkRestoredName(); err != nil {
		return err
	}
	if len(cfg.Names.Addrs) == 0 && n.cfg.NameServer != nil {
		own := n.cfg.NameServer.Listen
		cfg.Names.Addrs = []string{reachable(own.Bind, own.Port)}
	}
	n.stopFuncs = append(n.stopFuncs, n.stopBrokers)
	first := true
	if n.assigned() {
		a, ok := n.waitForAssignment(ctx)
		if !ok {
			return nil
		}
		undeleted := n.dropBrokers(a)
		first = undeleted[cfg.Identity.Name] == nil && n.inFirstStore(cfg.Identity.Name) && slices.Contains(a.Groups, controller.AssignedGroup{Name: cfg.Identity.Name})
	} else if n.controller != nil && n.cfg.Cluster.Groups > 1 {
		n.log.Warn("--groups has no effect: brokerName gives this server a group of its own", "group", cfg.Identity.Name)
	}
	if first {
		if err := n.startBroker(ctx, RoleBroker, cfg, n.ports.broker, nil); err != nil {
			return err
		}
		*cfg = n.brokers[0].Broker().GivenConfig()
	} else {
		n.ports.broker.close()
		n.health.remove(RoleBroker)
	}
	if err := n.followAssignment(ctx); err != nil {
		return err
	}
	n.checkDiskSize()
	listed, cancel := context.WithTimeout(ctx, listWait)
	defer cancel()
	for _, b := range n.brokers {
		b.WaitRegistered(listed)
	}
	return nil
}

// checkDiskSize warns if the disk is too small for the running brokers. It does so once for each larger number of them.
func (n *node) checkDiskSize() {
	if len(n.brokers) <= n.sizedBrokers {
		return
	}
	n.sizedBrokers = len(n.brokers)
	if err := n.brokers[0].Config().Store.CheckDiskSize(n.cfg.Env.FS(), len(n.brokers)); err != nil {
		n.log.Warn("the disk is too small, so sends can stop for good", "brokers", len(n.brokers), "err", err)
	}
}

// stopBrokers stops all brokers at the same time, because each master needs some time to resign.
func (n *node) stopBrokers() error {
	var parts []*part
	for _, b := range n.brokers {
		parts = append(parts, b.part)
	}
	n.leaveParts(parts)
	// When the brokers have stopped, the masters on other servers ask the controllers' leader to remove them from the
	// in-sync sets. Sends wait for that, so the lead should be at another server by then.
	if n.controller != nil {
		n.controller.Leave()
	}
	return n.finishParts(parts)
}

// startBroker opens the store and serves. After a crash, opening reads the end of the commit log.
func (n *node) startBroker(ctx context.Context, name string, cfg *broker.Config, p brokerPorts, own []config.KV) (err error) {
	if p.fast == nil {
		n.log.Warn("the fast port is in use by another process; clients older than 4.5 cannot send messages",
			"addr", hostPort(cfg.Identity.Bind, cfg.Identity.Port-fastBelow))
	}
	if p.slavesFault != nil {
		n.log.Warn("the broker accepts slaves on another port until its next start, because the usual one is in use, possibly by an outgoing connection: a firewall may block it",
			"broker", cfg.Identity.Name, "addr", p.slaves.Addr().String(), "err", p.slavesFault)
	}
	n.health.set(name, "opening the store")
	groups := 0
	if c := n.cfg.Cluster; c != nil && n.inServerGroup() {
		groups = c.Groups
		if n.controller.Info().GroupCount == 0 {
			groups = cmp.Or(groups, defaultGroups)
		}
	}
	var tiered *archive.Archive
	if url := cfg.Tier.URL; url != "" {
		if tiered, err = n.cfg.Env.Archive(url); err != nil {
			return fmt.Errorf("start the %s: tieredStoreURL: %w", name, err)
		}
	}
	site, err := n.mirror.ForBroker(cfg)
	if err != nil {
		return fmt.Errorf("start the %s: %w", name, err)
	}
	var opened atomic.Bool
	defer pace.beginLoad()()
	// Recovering the message store can take minutes, and an orchestrator would kill a stopping server before that is
	// done. So the end of ctx cancels the recovery. Nothing is lost, because the next start repeats it.
	b, err := broker.Open(ctx, *cfg, broker.Deps{
		Logger:  n.log,
		FS:      n.cfg.Env.FS(),
		Boot:    n.cfg.Env.Boot,
		Clock:   store.ClockOf(n.now),
		Archive: tiered,
		Mirror:  site,
		Slaves:  p.slaves,
		Server:  strconv.FormatInt(n.ownID, 36),
		Rack:    n.cfg.Rack,
		Groups:  groups,
		Copying: n.copying(cfg.Identity.Name),
		Refusal: n.stray.Refusal,
		Key:     n.key,
		Memory:  n.cfg.Memory,
		Disks:   &n.disks,
		Version: n.cfg.Version,

		Compression:   n.compression,
		Heartbeats:    n.shared.heartbeats,
		Registrations: n.registrationClient(),
		Metadata:      n.metadata,
		KeyValues:     n.nameServer.KeyValues,
		Gate:          n.gate(),
		Users:         n.users,
		Quotas:        n.quotas,
		Routes:        n.brokerRoutes(),
		Pinned:        n.cfg.Pinned,
		InFile:        n.cfg.InFile,
		Original:      n.originalSettings(own),

		Alone:            n.cfg.Alone,
		MayGetNamespaces: !cfg.Replication.Controller && n.cfg.mayGetNamespaces(),

		ScrubParts:  []scrub.Part{n.scrubPart()},
		Metrics:     metrics.ForBroker(n.registry, cfg.Identity.Cluster, cfg.Identity.Name),
		ClockOffset: n.clock.Offset,
		Recovering: func(offset, end int64) {
			if !opened.Load() { // a broker that is opened again reports its state itself
				n.health.set(name, fmt.Sprintf("recovering the log, at offset %d of %d", offset, end))
			}
		},
	})
	if err != nil {
		return fmt.Errorf("start the %s: %w", name, err)
	}
	started := &brokerPart{Server: b, group: cfg.Identity.Name, part: n.run(name, brokerRole{Server: b, fast: p.fast}, p.main), own: own}
	n.brokers = append(n.brokers, started)
	n.local.add(b)
	opened.Store(true)
	n.health.ask(name, n.readiness(started))
	return nil
}

// originalSettings returns broker.Deps.Original for a broker with some own settings.
func (n *node) originalSettings(own []config.KV) func() (*broker.Config, error) {
	if n.cfg.LoadFurther == nil {
		return nil
	}
	withoutChanges := append(slices.Clone(own), config.KV{Key: "brokerConfigPath"})
	return func() (*broker.Config, error) {
		loaded, err := n.cfg.LoadFurther(withoutChanges)
		return loaded.Broker, err
	}
}

// inServerGroup reports whether the broker belongs to the first group of the cluster. Otherwise, this server has a group of its own,
// and no further ones.
func (n *node) inServerGroup() bool {
	return n.cfg.Broker.Identity.Name == n.controller.Info().Groups[0]
}

// portStep is the distance between the ports of two brokers of a server.
const portStep = 10

// startFurther starts the broker of a group with ports and settings of its own. That of the first group needs this if the group has moved to
// this server.
func (n *node) startFurther(ctx context.Context, g controller.AssignedGroup) error {
	own := n.ownSettings(g.Number, g.Name)
	loaded, err := n.cfg.LoadFurther(own)
	if err != nil {
		return fmt.Errorf("settings of broker group %s: %w", g.Name, err)
	}
	cfg, info := loaded.Broker, n.controller.Info()
	cfg.Replication.Controller = true
	cfg.Names.Addrs, cfg.Replication.Controllers = n.serversOf(info)
	cfg.Replication.ControllerCluster = info.ID
	p, err := openBrokerPorts(ctx, n.cfg.Env, cfg)
	if err != nil {
		n.log.Warn("the broker of a further group uses other ports, because one of its own is in use", "group", g.Name, "err", err)
		cfg.Identity.Port, cfg.Identity.HAPort = 0, 0
		if p, err = openBrokerPorts(ctx, n.cfg.Env, cfg); err != nil {
			return err
		}
	}
	name := RoleBroker
	if g.Number > 0 {
		name += " " + g.Name
	}
	if err := n.startBroker(ctx, name, cfg, p, own); err != nil {
		p.close()
		return err
	}
	return nil
}

// ownSettings returns the settings in which the broker of a further group differs from the first one. number counts them from 1.
// A port belongs to one group on all servers: a consumer with an old route would take the queues of another group there for its own.
func (n *node) ownSettings(number int, group string) []config.KV {
	first := n.cfg.Broker
	port := func(first int32) string {
		if next := first + int32(number*portStep); first != 0 && next <= 65535 {
			return strconv.Itoa(int(next))
		}
		return "0"
	}
	if n.inFirstStore(group) {
		return []config.KV{{Key: "brokerName", Value: group}, {Key: "listenPort", Value: port(n.brokerPort)}, {Key: "haListenPort", Value: port(n.slavesPort)}}
	}
	root := first.Store.Root + "-" + group
	own := []config.KV{
		{Key: "brokerName", Value: group}, {Key: "storePathRootDir", Value: root},
		{Key: "listenPort", Value: port(n.brokerPort)}, {Key: "haListenPort", Value: port(n.slavesPort)},
	}
	if first.Identity.ChangesPath != "" {
		own = append(own, config.KV{Key: "brokerConfigPath", Value: filepath.Join(root, "config", "broker.properties")})
	}
	if first.Store.CommitLogDir != "" {
		dirs := strings.Split(first.Store.CommitLogDir, ",")
		for i, dir := range dirs {
			dirs[i] = filepath.Clean(strings.TrimSpace(dir)) + "-" + group
		}
		own = append(own, config.KV{Key: "storePathCommitLog", Value: strings.Join(dirs, ",")}, config.KV{Key: "readOnlyCommitLogStorePaths", Value: ""})
	}
	return own
}

// changesFor returns the values that changed settings have for a broker: requests may have changed them for one broker only.
func (n *node) changesFor(b *brokerPart, changes []config.KV) ([]config.KV, error) {
	if len(changes) == 0 || n.cfg.LoadFurther == nil || b.own == nil {
		return changes, nil
	}
	loaded, err := n.cfg.LoadFurther(b.own)
	if err != nil {
		return nil, err
	}
	changes = slices.Clone(changes)
	for i := range changes {
		changes[i].Value, _ = config.Get(loaded.Broker, changes[i].Key)
	}
	return changes, nil
}
