// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

// This file starts and stops the brokers of a server in a cluster. The server's controller decides which broker groups
// run here; see controller.Assignment.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	brokerrole "github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// These limits apply if the controllers decide which servers run each broker group. MaxReplicas is the highest number
// of replicas of one group. MaxRack is the maximum length of a rack's name in bytes.
const (
	MaxReplicas = controller.MaxPlacedReplicas
	MaxRack     = controller.MaxRack
)

// MostPlacedGroups returns how many broker groups a cluster can have if each group has the given number of replicas.
func MostPlacedGroups(replicas int) int { return controller.MostPlacedGroups(replicas) }

// removalPoll is how often a server that is being removed from the cluster checks whether the removal is complete. The
// checks begin once the server's own brokers have all moved to other servers. When the removal is complete, the server
// stops.
const removalPoll = 500 * time.Millisecond

// storedInstanceIDs returns the instance ids of each message store on this server's disk. A broker generates a random
// instance id at each start, and saves it in its store. The controllers identify the store by these ids.
//
// The map key is the broker group in the store's directory name, such as "broker-b" for "store-broker-b". The server's
// first store, in the directory "store", has the key "".
//
// Each list begins with the id that the broker last registered with the controllers. Any further ids are from later
// starts, at which the broker has not registered.
func storedInstanceIDs(fsys vfs.FS, b *broker.Config) map[string][]string {
	stores := map[string][]string{}
	add := func(group, root string) {
		if instances := replication.StoredInstances(fsys, root); len(instances) > 0 {
			stores[group] = instances
		}
	}
	add("", b.Store.Root)
	entries, _ := fsys.ReadDir(filepath.Dir(b.Store.Root)) // on a new server, the directory does not exist yet
	for _, e := range entries {
		if group, found := strings.CutPrefix(e.Name(), filepath.Base(b.Store.Root)+"-"); found && group != "" {
			add(group, b.Store.Root+"-"+group)
		}
	}
	return stores
}

// serverReport returns a description of this server, which the controllers need to decide where brokers run. It
// includes the server's rack, and an id for each message store on its disk (see storedInstanceIDs).
//
// For group, pass this server's setting brokerName, or protocol.AnyGroup if that is not set. The name determines
// whether the controllers assign broker groups to this server: see node.assigned.
func (n *node) serverReport(group string) protocol.ServerReport {
	var storeIDs []string
	for _, ids := range storedInstanceIDs(n.cfg.Env.FS(), n.cfg.Broker) {
		// A broker adds a random id to its store at each start, so ids can have several entries. Report ids[0], the id
		// with which the broker last registered with the controllers. The other entries are from later starts that have
		// not completed a registration.
		storeIDs = append(storeIDs, ids[0])
	}
	return protocol.ServerReport{Group: group, Rack: n.cfg.Rack, Stores: strings.Join(storeIDs, ",")}
}

// assigned reports whether the cluster's controllers tell this server which brokers to run, for example one broker of
// the group broker-a and one of broker-b. That is the normal case for a server with a controller and a broker.
//
// The operator can instead choose the group, with the setting brokerName. With brokerName=payments, the server runs
// only a broker of the group "payments", and assigned returns false. The exception is the name of the cluster's first
// group, usually broker-a: with that brokerName, the controllers still decide.
func (n *node) assigned() bool {
	return n.controller != nil && n.cfg.Broker != nil && n.inServerGroup()
}

// waitForAssignment blocks until the cluster has decided which broker groups this server runs. ok is false if the node
// stops before that.
func (n *node) waitForAssignment(ctx context.Context) (a controller.Assignment, ok bool) {
	for a = n.controller.Assignment(); a.Pending; a = n.controller.Assignment() {
		n.health.set(RoleBroker, "waiting for the controllers to place the groups")
		select {
		case <-ctx.Done():
			return a, false
		case <-n.failed:
			return a, false
		case <-n.clusterChanges:
			// Receiving from the channel n.clusterChanges has used up the signal that the cluster has changed. But the
			// node's main loop, followChanges, needs that signal too. So call n.clusterChanged, which sends it again.
			// Defer the call, or this loop would receive the new signal itself.
			defer n.clusterChanged()
		}
	}
	if want := n.cfg.Cluster.Replicas; want != 0 && want != a.Replicas {
		n.log.Info(fmt.Sprintf("--replicas applies to a new cluster only: "+
			"'goddard cluster rebalance --replicas %d' changes this one", want))
	}
	if want := n.cfg.Cluster.Groups; a.Replicas > 0 && want > a.All {
		n.log.Info(fmt.Sprintf("with --replicas, --groups applies to a new cluster only: "+
			"'goddard cluster rebalance --groups %d' adds groups to this one", want))
	}
	return a, true
}

// followAssignment stops the brokers whose broker groups have moved away from this server, and deletes their stores. It
// then starts a broker for each assigned group that has none yet.
func (n *node) followAssignment(ctx context.Context) error {
	if !n.assigned() {
		return nil
	}
	a := n.controller.Assignment()
	if a.Pending {
		return nil
	}
	undeleted := n.dropBrokers(a)
	var errs []error
	for _, g := range a.Groups {
		running := slices.ContainsFunc(n.brokers, func(b *brokerPart) bool { return b.group == g.Name })
		if undeleted[g.Name] == nil && !running {
			errs = append(errs, n.startFurther(ctx, g))
		}
	}
	for group, err := range undeleted {
		n.deleteFailures.Failed(n.log, slog.LevelError,
			"cannot delete the store of a group that has left this server, retrying", "group", group, "err", err)
	}
	if len(undeleted) > 0 {
		time.AfterFunc(assignmentRetry, n.clusterChanged)
	}
	return errors.Join(errs...)
}

// dropBrokers stops the brokers that the controllers no longer assign to this server. It also deletes the stores whose
// data the controllers no longer need (a.Released). The result has an error for each broker group whose store could not
// be deleted.
func (n *node) dropBrokers(a controller.Assignment) map[string]error {
	first := cmp.Or(n.restored, n.cfg.Broker.Identity.Name)
	deletableGroups := func() (groups []string) {
		if len(a.Released) == 0 {
			return nil
		}
		isReleased := func(instance string) bool { return slices.Contains(a.Released, instance) }
		for group, instances := range storedInstanceIDs(n.cfg.Env.FS(), n.cfg.Broker) {
			if slices.ContainsFunc(instances, isReleased) {
				groups = append(groups, cmp.Or(group, first))
			}
		}
		return groups
	}
	// Stop each broker whose store will be deleted, even if this server should run a broker of that group. For example:
	//  1. The controllers move a replica of broker-b from this server to another one. The broker here is no longer a
	//     member of broker-b.
	//  2. Before its store is deleted, the controllers assign broker-b to this server again.
	//  3. The broker must join as a new member, which needs an empty log. So its store is still deleted, and
	//     followAssignment then starts the broker again.
	toDelete := deletableGroups()
	for _, b := range slices.Clone(n.brokers) {
		assigned := slices.ContainsFunc(a.Groups, func(g controller.AssignedGroup) bool { return g.Name == b.group })
		if slices.Contains(toDelete, b.group) {
			n.stopBroker(b)
		} else if !assigned {
			n.stopBroker(b)
			n.log.Info("a group is no longer on this server. Its store is kept, and can be deleted",
				"group", b.group, "store", b.Config().Store.Root)
		}
	}
	undeleted := map[string]error{}
	// Call deletableGroups again instead of using toDelete, because a store may be needed again by now. For example:
	//  1. The controllers allow this server to delete the store with the id X, so toDelete lists that store's group.
	//  2. Just before the loop above stops the store's broker, that broker rejoins its group. It must now keep its
	//     store.
	//  3. By rejoining, the broker has changed the store's id from X to Y. So deletableGroups no longer lists the
	//     group.
	for _, group := range deletableGroups() {
		// Load the broker's settings to find its store. The first argument of ownSettings only selects the broker's
		// ports, which do not matter here, so pass 0.
		loaded, err := n.cfg.LoadFurther(n.ownSettings(0, group))
		if err == nil {
			err = brokerrole.Discard(n.cfg.Env.FS(), &loaded.Broker.Store)
		}
		if err != nil {
			undeleted[group] = err
			continue
		}
		root := loaded.Broker.Store.Root
		var kept []string
		// Log which files Discard has left: copies of messages that the broker saved when it truncated its commit log,
		// and files that do not belong to the broker. Usually nothing is left and the directory is gone, so ignore an
		// error of ReadDir.
		entries, _ := n.cfg.Env.FS().ReadDir(root)
		for _, e := range entries {
			kept = append(kept, e.Name())
		}
		n.log.Info("a group has moved to other servers, and its store here is deleted",
			"group", group, "store", root, "kept", kept)
	}
	return undeleted
}

// stopBroker stops one broker while the rest of the server keeps running.
func (n *node) stopBroker(b *brokerPart) {
	n.brokers = slices.DeleteFunc(n.brokers, func(other *brokerPart) bool { return other == b })
	n.local.remove(b.Server)
	n.health.remove(b.part.name)
	delete(n.roles, b.part.name)
	// Mark the broker as dropped, so that an error during its shutdown is only logged and does not stop the whole
	// server. For example, a broker with a full disk fails to save its state.
	b.part.dropped.Store(true)
	b.Leave()
	drain, cancel := context.WithTimeout(context.Background(), finishTime)
	defer cancel()
	if err := b.Shutdown(drain); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		n.log.Warn("a broker was not closed properly", "group", b.group, "err", err)
	}
	b.part.cancel()
	b.DropMetrics()
}

// readiness returns the /readyz check of a broker.
//
// While a broker group is being moved to this server, its new broker is still copying data. That broker counts as ready
// anyway: no client needs it yet, so it should not make the whole server unready.
func (n *node) readiness(b *brokerPart) func() []string {
	c := n.controller
	return func() []string {
		if c != nil {
			if moving, _ := c.Copying(b.group); moving {
				return nil
			}
		}
		return b.Unready()
	}
}

// copying returns a function that reports whether the data of a broker group is being copied to this server. The
// function also returns the speed limit of the copy in bytes per second, or 0 for no limit. If the server has no
// controller, copying returns nil.
func (n *node) copying(group string) func() (moving bool, rate int64) {
	c := n.controller
	if c == nil {
		return nil
	}
	return func() (bool, int64) { return c.Copying(group) }
}

// wasRemoved reports whether 'goddard cluster remove' has finished removing this server from the cluster. The node's
// main loop, followChanges, calls it after each change of the cluster.
func (n *node) wasRemoved(ctx context.Context) bool {
	if !n.assigned() || len(n.brokers) > 0 {
		return false
	}
	if a := n.controller.Assignment(); !a.Leaving && !a.Pending {
		return false
	}
	if n.controller.WasRemoved(ctx) {
		n.log.Info("this server was removed from the cluster, and stops. " +
			"To let it join again, start it with an empty data directory")
		return true
	}
	// This server's brokers are gone, but the removal is not complete yet. Wake followChanges after removalPoll, so
	// that it checks again.
	if n.removalTimer == nil {
		n.removalTimer = time.AfterFunc(removalPoll, n.clusterChanged)
	}
	n.removalTimer.Reset(removalPoll)
	return false
}
