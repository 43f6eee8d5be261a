// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// KnownBrokers contains the brokers that were registered at the name servers. Name servers forget a broker that has failed, so only this
// list shows that one is missing. It is a file, so that a restart of the console forgets none.
type KnownBrokers struct {
	path string
	log  *slog.Logger

	mu    sync.Mutex // guards the following fields and the file
	list  []KnownBroker
	saved time.Time
}

// KnownBroker is a broker process. Its address identifies it within its broker group: the id changes when another one becomes the master.
type KnownBroker struct {
	Cluster string    `json:"cluster"`
	Name    string    `json:"name"`
	Address string    `json:"address"`
	ID      int64     `json:"id"`
	Seen    time.Time `json:"lastResponse"`
	Drained bool      `json:"drained,omitempty"` // it can be stopped for good

	Missing bool `json:"-"` // it is not registered
}

func (b *KnownBroker) Is(n *admin.Node) bool {
	return b.Cluster == n.Cluster && b.Name == n.Name && b.Address == n.Addr
}

func (b *KnownBroker) Title() string {
	return (&admin.Node{Name: b.Name, ID: b.ID}).Title()
}

const (
	knownFile = "brokers.json"
	// missingFor is the time after which a missing broker is forgotten: it was removed, and nobody has said so.
	missingFor = 7 * 24 * time.Hour
	// saveEvery limits how often the times of the last responses are written.
	saveEvery = time.Minute
)

// OpenKnownBrokers reads the file. A file that cannot be read is replaced.
func OpenKnownBrokers(dir string, log *slog.Logger) *KnownBrokers {
	k := &KnownBrokers{path: filepath.Join(dir, knownFile), log: log}
	_, err := k.file().Read(func(data []byte) error {
		k.list = nil
		return json.Unmarshal(data, &k.list)
	})
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		log.Warn("cannot read which brokers the console has seen; the list starts again", "file", k.path, "err", err)
		k.list = nil
	}
	return k
}

func (k *KnownBrokers) file() statefile.Sealed { return statefile.Sealed{FS: vfs.OS, Path: k.path} }

// update adds the registered brokers of a cluster, and returns all known ones. drained reports whether a broker group can be stopped for
// good. Then its brokers are forgotten when they are not registered any more. It lacks groups that have not responded.
func (k *KnownBrokers) update(cluster string, nodes []clusteradmin.NodeInfo, drained map[string]bool, now time.Time) []KnownBroker {
	k.mu.Lock()
	defer k.mu.Unlock()
	changed := false
	for i := range k.list {
		b := &k.list[i]
		if b.Cluster == cluster {
			missing := !slices.ContainsFunc(nodes, func(n clusteradmin.NodeInfo) bool { return b.Is(&n.Node) })
			changed = changed || missing != b.Missing
			b.Missing = missing
		}
	}
	for i := range nodes {
		n := &nodes[i]
		at := slices.IndexFunc(k.list, func(b KnownBroker) bool { return b.Is(&n.Node) })
		if at < 0 {
			changed = true
			if at = k.replacedLocked(&n.Node); at < 0 {
				at = len(k.list)
				k.list = append(k.list, KnownBroker{})
			}
			k.list[at] = KnownBroker{Cluster: cluster, Name: n.Name, Address: n.Addr, Seen: now}
		}
		changed = changed || k.list[at].ID != n.ID
		k.list[at].ID = n.ID
		if empty, known := drained[n.Name]; known {
			changed = changed || k.list[at].Drained != empty
			k.list[at].Drained = empty
		}
		if n.Table != nil {
			k.list[at].Seen = now
		}
	}
	count := len(k.list)
	k.list = slices.DeleteFunc(k.list, func(b KnownBroker) bool {
		return b.Cluster == cluster && b.Missing && (b.Drained || now.Sub(b.Seen) > missingFor)
	})
	if changed || len(k.list) != count || now.Sub(k.saved) >= saveEvery {
		k.saveLocked(now)
	}
	return slices.DeleteFunc(slices.Clone(k.list), func(b KnownBroker) bool { return b.Cluster != cluster })
}

// replacedLocked returns the index of the missing broker that a new one of the same group replaces, -1 if there is none. A broker that
// starts again may have another address, and then also another id: in a container, or if a controller assigns the ids.
func (k *KnownBrokers) replacedLocked(n *admin.Node) int {
	found := -1
	for i, b := range k.list {
		if b.Missing && b.Cluster == n.Cluster && b.Name == n.Name && (found < 0 || b.ID == n.ID) {
			found = i
		}
	}
	return found
}

func (k *KnownBrokers) saveLocked(now time.Time) {
	data, err := json.MarshalIndent(k.list, "", "  ")
	if err == nil {
		err = k.file().Write(data)
	}
	if err != nil {
		k.log.Warn("cannot write which brokers the console has seen", "err", err)
	}
	k.saved = now
}

// Forget removes the missing brokers of a cluster with an address. It reports whether there are any.
func (k *KnownBrokers) Forget(cluster, address string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	count := len(k.list)
	k.list = slices.DeleteFunc(k.list, func(b KnownBroker) bool { return b.Missing && b.Cluster == cluster && b.Address == address })
	if len(k.list) == count {
		return false
	}
	k.saveLocked(time.Now())
	return true
}

// GroupOfOnly returns the broker group whose only known broker has an address, or "".
func (k *KnownBrokers) GroupOfOnly(cluster, address string) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, b := range k.list {
		isPeer := func(other KnownBroker) bool { return other.Name == b.Name && other.Address != address }
		if b.Cluster == cluster && b.Address == address && !slices.ContainsFunc(k.list, isPeer) {
			return b.Name
		}
	}
	return ""
}

// clusters returns the clusters of the known brokers.
func (k *KnownBrokers) clusters() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	var names []string
	for _, b := range k.list {
		if !slices.Contains(names, b.Cluster) {
			names = append(names, b.Cluster)
		}
	}
	return names
}

// Absent returns the broker groups without a master that responds. silent reports whether an address has not responded since the snapshot.
func (s *Snapshot) Absent(silent func(addr string) bool) []string {
	responds := map[string]bool{}
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.ID == 0 && n.Table != nil && !silent(n.Addr) {
			responds[n.Name] = true
		}
	}
	var names []string
	for i := range s.Known {
		if name := s.Known[i].Name; !responds[name] && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
