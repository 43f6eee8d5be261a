// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/url"
	"path/filepath"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// knownGroupsFile is in the directory of the key-value settings.
	knownGroupsFile = "brokerGroups.json"
	// maxKnownGroups limits the size of the file and of protocol.AbsentField.
	maxKnownGroups = 1000
	// knownGroupsRetry is the pause after a failed write of the file.
	knownGroupsRetry = 30 * time.Second
)

// knownGroups remembers the broker groups that have registered, until an operator retires them. The route table drops
// a group when its brokers stop, so tools need this list to notice that they have not reached all groups.
//
// A name server with a controller does not use the list, because the controllers add and remove its groups.
type knownGroups struct {
	file  statefile.Sealed // has an empty path if the list is only in memory
	table *routeTable
	log   *slog.Logger
	// controlled is closed when the process gets a controller.
	controlled <-chan struct{}
	changed    chan struct{}

	// writing guards the file and saved. It is locked before mu.
	writing vsync.Mutex
	saved   groupClusters

	mu     sync.Mutex
	groups groupClusters
}

// groupClusters maps the names of broker groups to the names of their clusters.
type groupClusters = map[string]string

// openKnownGroups reads the list. Routes do not need it, so a file that cannot be read does not prevent the start.
func openKnownGroups(fsys vfs.FS, kvPath string, check *masterCheck, log *slog.Logger) *knownGroups {
	k := &knownGroups{
		table:      check.table,
		log:        log,
		controlled: check.mastersSet,
		changed:    make(chan struct{}, 1),
		groups:     groupClusters{},
	}
	if kvPath == "" {
		return k
	}
	k.file = statefile.Sealed{FS: fsys, Path: filepath.Join(filepath.Dir(kvPath), knownGroupsFile)}
	_, err := k.file.Read(func(content []byte) error {
		k.saved = nil
		return javajson.Unmarshal(content, &k.saved)
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read the list of broker groups: commands overlook a stopped group until it has registered",
			"file", k.file.Path, "err", err)
		k.saved = nil
	}
	maps.Copy(k.groups, k.saved)
	return k
}

func (k *knownGroups) hasController() bool {
	select {
	case <-k.controlled:
		return true
	default:
		return false
	}
}

// add remembers a group. It does not wait for the disk.
func (k *knownGroups) add(group, cluster string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	old, known := k.groups[group]
	full := !known && len(k.groups) >= maxKnownGroups
	if old == cluster || full || k.hasController() {
		return
	}
	k.groups[group] = cluster
	if len(k.groups) == maxKnownGroups {
		k.log.Warn("the list of broker groups is full: remove retired groups with 'goddard broker forget'",
			"limit", maxKnownGroups)
	}
	select {
	case k.changed <- struct{}{}:
	default:
	}
}

func (k *knownGroups) all() groupClusters {
	k.mu.Lock()
	defer k.mu.Unlock()
	return maps.Clone(k.groups)
}

// absent returns the groups for protocol.AbsentField. It leaves out clusters in which no broker runs. No command can
// succeed there, and such a cluster must not hold up the commands for another one.
func (k *knownGroups) absent() url.Values {
	absent := url.Values{}
	if k.hasController() {
		return absent
	}
	groups := k.all()
	k.table.mu.RLock()
	defer k.table.mu.RUnlock()
	for group, cluster := range groups {
		if k.table.brokers[group] == nil && len(k.table.clusters[cluster]) > 0 {
			absent.Set(group, cluster)
		}
	}
	return absent
}

// run saves the changes of the list until ctx is canceled, and then once more.
func (k *knownGroups) run(ctx context.Context) {
	for last := false; !last; {
		select {
		case <-ctx.Done():
			last = true
		case <-k.changed:
		}
		for err := k.save(); err != nil; err = k.save() {
			k.log.Warn("cannot save the list of broker groups", "file", k.file.Path, "err", err)
			if !sleep.For(ctx, knownGroupsRetry) {
				return
			}
		}
	}
}

// save writes the list if it has changed. A single group is not saved. Otherwise a single server that restarts with
// another brokerName would report its old name as absent.
func (k *knownGroups) save() error {
	k.writing.Lock()
	defer k.writing.Unlock()
	groups := k.all()
	if len(groups) == 1 {
		clear(groups)
	}
	if k.file.Path == "" || maps.Equal(groups, k.saved) {
		return nil
	}
	if err := k.file.Write(javajson.Marshal(groups, javajson.Standard)); err != nil {
		return err
	}
	k.saved = groups
	return nil
}

func (k *knownGroups) scrub() statefile.Finding {
	if k.file.Path == "" {
		return statefile.Finding{}
	}
	k.writing.Lock()
	defer k.writing.Unlock()
	return k.file.Scrub(func() error { return k.file.Write(javajson.Marshal(k.saved, javajson.Standard)) })
}

func (k *knownGroups) forgetRoute(disk *router.Pool) router.Route {
	return router.Route{
		Code:   protocol.ForgetBrokerGroup,
		Name:   "FORGET_BROKER_GROUP",
		Access: router.Update.On(router.Cluster),
		Handle: k.forget,
		Pool:   disk,
	}
}

// forget serves protocol.ForgetBrokerGroup.
func (k *knownGroups) forget(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.ForgetBrokerGroupHeader
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if err := checkNames(q.BrokerName); err != nil {
		return nil, err
	}
	cluster, err := k.remove(q.BrokerName)
	if err != nil {
		return nil, err
	}
	if err := k.save(); err != nil {
		k.add(q.BrokerName, cluster)
		return nil, fmt.Errorf("save the list of broker groups: %w", err)
	}
	k.log.Info("broker group forgotten", "broker", q.BrokerName, "addr", x.Conn.RemoteAddr())
	return &remoting.Command{}, nil
}

// remove takes a stopped group out of the list, and returns its cluster.
func (k *knownGroups) remove(group string) (string, error) {
	k.table.mu.RLock() // The group must not register between the check and the removal.
	defer k.table.mu.RUnlock()
	k.mu.Lock()
	defer k.mu.Unlock()
	cluster, known := k.groups[group]
	switch {
	case k.hasController():
		return "", protocol.Errorf(protocol.IllegalOperation,
			"the controllers keep the list of broker groups: use 'goddard cluster remove-group'")
	case k.table.brokers[group] != nil:
		return "", protocol.Errorf(protocol.IllegalOperation, "a broker of %s runs: drain and stop it first", group)
	case !known:
		return "", protocol.Errorf(protocol.QueryNotFound, "broker group %s is not known", group)
	}
	delete(k.groups, group)
	return cluster, nil
}
