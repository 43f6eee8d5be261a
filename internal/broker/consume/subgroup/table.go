// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package subgroup

import (
	"fmt"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Table.
type Deps struct {
	state.Core
	FS   vfs.FS
	Root string // the directory of the store
}

// Table holds the subgroups of a broker. All methods may be called concurrently.
//
// Lock order: removing, changing, the lock of the map.
type Table struct {
	d    Deps
	wake chan struct{} // has an element if a subgroup may have to be removed

	stored statemap.Map[Subgroup]
	now    atomic.Pointer[snapshot] // has the content of stored, for readers that take no lock

	// changing is held from the decision on a change until it is recorded.
	changing vsync.Mutex
	// removing is held while the progress of subgroups is deleted.
	removing vsync.Mutex
}

// Open reads the table and adds it to the state of the broker.
func Open(d Deps) (*Table, error) {
	t := &Table{d: d, wake: make(chan struct{}, 1)}
	if err := t.open(); err != nil {
		return nil, err
	}
	return t, nil
}

// Get returns the subgroup of a name, or nil. It takes no lock and does not allocate, so each request may call it.
func (t *Table) Get(name string) *Subgroup { return t.now.Load().byName[name] }

// Of returns the subgroups of a consumer group, the oldest first. The caller must not modify the list. Of takes no lock
// and does not allocate, so each request may call it.
func (t *Table) Of(base string) []*Subgroup { return t.now.Load().byBase[base] }

// All returns all subgroups, sorted by name.
func (t *Table) All() []*Subgroup { return t.now.Load().sorted() }

// LogEnd returns the Start of a subgroup that gets all messages that are stored from now on.
func (t *Table) LogEnd() int64 { return t.d.Store.Accepted() }

// Allowed returns nil if subgroups may be stored. The first successful call may block while the other brokers are asked
// for their data formats.
//
// Allowed fails until the upgrade from a release without subgroups is finished, because that release could not read
// them after a rollback. The error is a *protocol.Error that tells the operator what to do.
func (t *Table) Allowed() error {
	if err := t.d.Format.Require(dataformat.Full); err != nil {
		return protocol.Errorf(protocol.SystemError, "%v", err)
	}
	return nil
}

// Put creates or replaces subgroups at the master. It writes the change to the commit log, all in one record, and to
// the table's file.
//
// Put blocks until the change is on disk and the replicas have it. So call it when a consumer joins or leaves, and not
// for each request. Get and Of already return the new values while Put blocks.
//
// After an error, the change may be in effect, and may be lost in a crash or a failover. Put always fails while
// Table.Allowed returns an error.
func (t *Table) Put(list ...Subgroup) error {
	return t.commit(func(now *snapshot) (change, error) {
		c := change{}
		for _, g := range list {
			if old := now.byName[g.Name]; old != nil && old.Removing {
				return nil, protocol.Errorf(protocol.SystemBusy, "%s is still being removed: try again", g.Name)
			}
			c[g.Name] = &g
		}
		return c, nil
	})
}

// Replace is like Put, and also takes the subgroup with the name old out of the table. It deletes no progress. list may
// be empty.
func (t *Table) Replace(old string, list ...Subgroup) error {
	c := change{old: nil}
	for _, g := range list {
		c[g.Name] = &g
	}
	return t.commit(func(*snapshot) (change, error) { return c, nil })
}

// Version identifies the content of a Table. Two versions are equal if the table has not changed between them.
type Version struct{ content *snapshot }

// Version returns the current version of the table. It takes no lock and does not allocate.
func (t *Table) Version() Version { return Version{t.now.Load()} }

// commit makes the change that decide returns, and blocks until the change is durable. decide is called with
// t.changing held.
func (t *Table) commit(decide func(now *snapshot) (change, error)) error {
	if err := t.d.State.Term().Prepare(statelog.Subgroup); err != nil {
		return err
	}
	record, err := t.record(decide)
	if err != nil {
		return err
	}
	if err := record.Wait(); err != nil {
		return err
	}
	// The log is synced first. Otherwise a power cut could leave a file that names positions beyond the end of the log.
	if err := t.d.Store.Sync(); err != nil {
		return fmt.Errorf("save a change of subgroups: %w", err)
	}
	if err := t.stored.Flush(); err != nil { // the next start finds the change in the log
		t.d.Logger.Warn("cannot write the file of subgroups; it is written again with the consumer offsets", "err", err)
	}
	return nil
}

// record changes the table in memory, and appends the record.
func (t *Table) record(decide func(now *snapshot) (change, error)) (statelog.Pending, error) {
	t.changing.Lock()
	defer t.changing.Unlock()
	c, err := decide(t.now.Load())
	if err != nil {
		return statelog.Pending{}, err
	}
	return t.stored.Change(c)
}
