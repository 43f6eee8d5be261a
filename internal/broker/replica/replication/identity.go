// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Saved is what a replica of a group with a controller must know after a restart: config/replica.json.
type Saved struct {
	Epoch int32 `json:"epoch"` // the newest one in which it acted
	// Instances are random texts, one for each start of the broker, separated by commas: of the last start that the controller has
	// admitted, and of all later ones.
	Instances string `json:"instances"`
	Boot      string `json:"boot"` // identifies the start of the machine
	// Memory: the broker runs, or was killed, and has reported records that may be only in memory (ASYNC_FLUSH).
	Memory bool `json:"memory"`
	// Suspect is why messages may be missing that the broker has confirmed. It is "" from the moment the controller has admitted the broker.
	Suspect protocol.Suspicion `json:"suspect"`
	// End is where the log must end, a physical offset: what follows is being removed. -1: the whole log is. 0: nothing is.
	End int64 `json:"end"`
	// Old: with End -1, the master had the same messages and has removed them.
	Old bool `json:"old"`
	// Log is the id of the log, which all replicas of the group have: the id of the cluster in which it began, and the name of the group. It stays
	// when the cluster gets another id. "": the broker has neither led nor followed since it was restored or upgraded.
	Log string `json:"log,omitempty"`
	// Peers is true if another broker of the group has been in the in-sync set, and the group still has others. Use Identity.SetPeers.
	Peers bool `json:"peers,omitempty"`
}

// Identity is what a replica has stored about itself. RocketMQ: BrokerMetadata.
type Identity struct {
	Saved
	ID int64 // assigned by the controller; 0: none yet

	saving        vsync.Mutex // orders Save and SetPeers
	fs            vfs.FS
	dir           string // of the store
	cluster, name string
}

// CheckAlone returns an error if the store in a directory belongs to a group with controllers. A broker that used it alone would accept
// messages that are removed when it joins the group again.
func CheckAlone(fsys vfs.FS, dir string) error {
	i := &Identity{dir: dir}
	_, err := statefile.Peek(fsys, i.savedPath(), func([]byte) error { return nil })
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the state of the replica: %w", err)
	}
	return fmt.Errorf("the store %s belongs to a group whose controllers elect the master: start it as a member of the group, with "+
		"'goddard server --join' or enableControllerMode=true and controllerAddr. If it shall leave the group for ever, remove %s*", dir, i.savedPath())
}

// StoredName returns the brokerName in the directory of a store that has belonged to a group with controllers, otherwise "".
func StoredName(fsys vfs.FS, dir string) string {
	i := &Identity{dir: dir}
	if _, err := statefile.Peek(inventory.View(fsys, dir), i.path(), i.decode); err != nil {
		return "" // OpenIdentity reports a damaged file
	}
	return i.name
}

// StoredID returns the broker id in the directory of a store, or 0.
func StoredID(fsys vfs.FS, dir string) int64 {
	i := &Identity{dir: dir}
	_, _ = statefile.Peek(inventory.View(fsys, dir), i.path(), i.decode) // OpenIdentity reports a damaged file.
	return i.ID
}

// StoredState returns the state of the replica whose store is in a directory, or zero if that cannot be read. Its broker may run.
func StoredState(fsys vfs.FS, dir string) Saved {
	var s Saved
	fsys = inventory.View(fsys, dir)
	if _, err := statefile.Peek(fsys, (&Identity{dir: dir}).savedPath(), func(b []byte) error { return javajson.Unmarshal(b, &s) }); err != nil {
		return Saved{}
	}
	return s
}

// StoredInstances returns the elements of Saved.Instances of StoredState.
func StoredInstances(fsys vfs.FS, dir string) []string {
	return strings.FieldsFunc(StoredState(fsys, dir).Instances, func(r rune) bool { return r == ',' })
}

// OpenIdentity reads brokerIdentity and config/replica.json in the directory of a store.
func OpenIdentity(fsys vfs.FS, dir, cluster, name string) (*Identity, error) {
	i := &Identity{fs: fsys, dir: dir, cluster: cluster, name: name}
	_, err := statefile.Load(fsys, i.path(), func(b []byte) error { return i.decode(b) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the identity of the broker: %w", err)
	}
	if i.cluster != cluster || i.name != name {
		return nil, fmt.Errorf("the messages in %s belong to a broker with brokerClusterName=%s and brokerName=%s, but the settings are %s and %s: change them back, or use another data directory",
			dir, i.cluster, i.name, cluster, name)
	}
	_, err = statefile.Load(fsys, i.savedPath(), func(b []byte) error {
		i.Saved = Saved{}
		return javajson.Unmarshal(b, &i.Saved)
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the state of the replica: %w", err)
	}
	return i, nil
}

func (i *Identity) path() string      { return filepath.Join(i.dir, "brokerIdentity") }
func (i *Identity) savedPath() string { return filepath.Join(i.dir, "config", "replica.json") }

// decode decodes brokerIdentity: cluster#name#id.
func (i *Identity) decode(b []byte) error {
	text := string(bytes.TrimSpace(b))
	names, number, _ := strings.CutLast(text, "#")
	id, err := strconv.ParseInt(number, 10, 32)
	cluster, name, ok := strings.Cut(names, "#")
	if !ok || err != nil || id <= 0 {
		return fmt.Errorf("it contains %.200q instead of a cluster, a name and an id", text)
	}
	if names != i.cluster+"#"+i.name {
		i.cluster, i.name = cluster, name
	}
	i.ID = id
	return nil
}

// SetID stores the id that the controller has assigned.
func (i *Identity) SetID(id int64) error {
	if id == i.ID {
		return nil
	}
	if err := statefile.Write(i.fs, i.path(), fmt.Appendf(nil, "%s#%s#%d", i.cluster, i.name, id)); err != nil {
		return fmt.Errorf("save the identity of the broker: %w", err)
	}
	i.ID = id
	return nil
}

// Save changes the state and returns when it is on disk.
func (i *Identity) Save(change func(s *Saved)) error {
	i.saving.Lock()
	defer i.saving.Unlock()
	next := i.Saved
	if change(&next); next == i.Saved {
		return nil
	}
	if err := i.write(&next); err != nil {
		return err
	}
	i.Saved = next
	return nil
}

// SetPeers is like Save for Saved.Peers. Other goroutines may read the other fields meanwhile.
func (i *Identity) SetPeers(peers bool) error {
	i.saving.Lock()
	defer i.saving.Unlock()
	next := i.Saved
	if next.Peers == peers {
		return nil
	}
	next.Peers = peers
	if err := i.write(&next); err != nil {
		return err
	}
	i.Peers = peers
	return nil
}

func (i *Identity) write(next *Saved) error {
	if err := statefile.Write(i.fs, i.savedPath(), javajson.Marshal(next, javajson.Bare)); err != nil {
		return fmt.Errorf("save the state of the replica: %w", err)
	}
	return nil
}
