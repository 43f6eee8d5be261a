// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/store"
)

// Component is a stateful part of a broker, with its answers to the questions in the package comment. All fields but Name are optional. To add
// a table, pass it to State.Add, and call State.Record with each change that the master makes.
//
// A copy or a saved table is newer than the point of the log from which on records are applied to it. So applying old records again, and
// then all that follow, must lead to the present state.
type Component struct {
	// Name says what the table has, in the plural: "timed messages". Operators read it.
	Name string

	// How it is copied.

	// Kind names the table in its state records and in requests for its pages.
	Kind string
	// Apply applies a change at a slave, or at the start. After an error the broker copies all tables again, and is not elected until then.
	Apply func(change []byte, physicalOffset int64) error
	// Page returns a part of the table of a master that begins behind a key, and has protocol.MaxBody bytes at most. next is the last key
	// in the part, or "" if nothing follows. The first part begins behind "".
	Page func(after string) (page []byte, next string)
	// Restore replaces the table of a slave by the results of Page. There are no pages if the master does not have the table.
	Restore func(pages [][]byte) error
	// CaughtUp is called at a slave when its log has reached the copy. A Java master does not say where that is: then it follows each copy.
	CaughtUp func(ctx context.Context, m Master) error
	// Incomplete returns what a slave lacks until the next CaughtUp, or nil. Such a slave is not elected.
	Incomplete func() error
	// copy replaces Page and Restore in tables that a slave fetches with other requests, which Java masters serve, too.
	copy func(ctx context.Context, m Master) error

	// Whether a copy can take over.

	// Lacks returns what would be missing if this slave became the master now, or nil. It does not block. Unlike Incomplete, it only stops
	// planned moves. Compare is like Lacks, but may ask the master. LackKind is their protocol.Lack.Kind; "": protocol.LackTables.
	Lacks    func() error
	Compare  func(ctx context.Context, m Master) error
	LackKind string

	// How it is saved, backed up and restored.

	// Files are the names of its files in the config directory. A backup has those that exist after Flush, and a restore puts them back.
	Files []string
	// Journaled is set if its Files have journals, see statefile.Journal. A journal that lacks changes counts as a lost file.
	Journaled bool
	// Derived is set if the table does not need its Files, because it builds them again from the log. Otherwise a broker with a lost or stale
	// file copies all tables before it is elected.
	Derived bool
	// Rebuild is called before Lead if the broker has to lead with a lost or stale file. It makes the table safe to use, or returns why that is
	// impossible. nil: the table is used as it is.
	Rebuild func() error
	// SavedAtOnce is set if a master has each change on disk before it reports success.
	SavedAtOnce bool
	// Open is called when the store is open, before records are applied.
	Open func() error
	// Flush blocks until the table is on disk. It is called before each write of the consumer offsets. nil: each change is saved at once.
	Flush func() error
	// Backup adds the table of a master to a backup, instead of Flush and Files. It may block.
	Backup func(b *Backup)
	// Close is called before the store is closed, also if the start has failed.
	Close func() error

	// What it does in each role.

	// Follow runs while the broker copies a master.
	Follow func(ctx context.Context) error
	// Cut is called at a slave before its log continues at a physical offset with the records of another master. A
	// position beyond that offset will then belong to other records.
	Cut func(end int64) error
	// Lead is called when the broker becomes the master, also at its start: all records are applied, and no change is accepted yet.
	Lead func() error
	// Run runs while the broker is the master, from the moment when all messages of earlier masters are readable.
	Run func(ctx context.Context) error
	// notRun is called instead of Run if the broker stops before that moment.
	notRun func() error
	// Arrived is called at every broker for each message that became readable. It must not block.
	Arrived func(a store.Arrival)
	// Wake is like Arrived, for a table that only needs to know that a queue has new messages. If several messages with
	// the same tags become readable together in one queue, Wake may be called only for the last of them.
	Wake func(a store.Arrival)

	// Which log positions it needs, and what it still has to deliver.

	// Needs returns the physical offset of the first record that the table needs, now or when this broker leads, or math.MaxInt64.
	// Retention does not remove log files from there on for their age. It may block.
	Needs func() int64
	// Waiting returns the size of the records before a physical offset that a master needs, and Move writes them again at the end of the
	// log, so that Needs passes them. Both may block.
	Waiting func(end int64) (bytes int64, err error)
	Move    func(ctx context.Context, j *relocate.Job) error
	// FreesSpace reports whether a kind of state record must be written although the disk is full, because the table keeps log files until then.
	FreesSpace func(kind string) bool
	// Expired is called after retention has removed messages, and Cleaned at the end of such a round. They may block.
	Expired func(r []store.Removal, why store.Cause)
	Cleaned func()
	// Pending returns how many messages the table of a master still has to deliver. Drain and the removal of a broker group wait for 0.
	// It may block.
	Pending func() int64

	// What deleting a topic or group means. A deletion can be repeated after a crash.

	// Dependents returns the topics that go with those of a deletion, or with its group. It is called at the master
	// before anything is removed, and more than once for each deletion.
	Dependents func(d *Deletion) (topics []string)
	// RemoveTopic is called at every broker of the group when a topic is deleted.
	RemoveTopic func(name string)
	// RemoveBefore deletes a topic's messages below a physical offset from the table. Every broker calls it instead of
	// RemoveTopic if the broker group learns late that the topic was deleted. The queues continue, and the newer
	// messages must stay, because they may belong to a new topic with the same name.
	//
	// RemoveBefore is called again at each start, before Open, and must not block.
	RemoveBefore func(topic string, physicalOffset int64)
	// QueuesRemoved follows RemoveTopic at a master, when the queues of the topics have left the store.
	QueuesRemoved func(topics []string)
	// RemoveGroup is called when a consumer group is deleted. progress is true if its offsets go, too.
	RemoveGroup func(name string, progress bool)
}

// Add registers tables. It is called by the goroutine that opens the broker. A table that has a Kind, Files or Lead
// must be added before Open.
//
// The order matters. If table B depends on table A, add A first. A is then copied before B, and closed before B. When
// the broker becomes the master, A is also prepared before B.
func (s *State) Add(tables ...Component) {
	list := slices.Clone(s.components()) // the store may be walking the list
	for i := range tables {
		list = append(list, &tables[i])
	}
	s.list.Store(&list)
}

// components returns the list.
func (s *State) components() []*Component { return *s.list.Load() }

// flush blocks until all tables but the consumer offsets are on disk.
func (s *State) flush() error {
	for _, t := range s.components() {
		if err := inOrder(t.Flush); err != nil {
			return err
		}
	}
	return nil
}

// Close closes all tables.
func (s *State) Close() error {
	var errs []error
	if err := s.d.Offsets.Complete(); err != nil { // first, because that saves the others
		errs = append(errs, fmt.Errorf("close consumer offsets: %w", err))
	}
	for _, t := range s.components() {
		if err := inOrder(t.Close); err != nil {
			errs = append(errs, fmt.Errorf("close %s: %w", t.Name, err))
		}
	}
	return errors.Join(errs...)
}

// Needs returns the lowest result of Component.Needs. It returns 0 until the tables know their waiting messages.
func (s *State) Needs() int64 {
	if !s.known.Load() {
		return 0
	}
	first := int64(math.MaxInt64)
	for _, t := range s.components() {
		if t.Needs != nil {
			first = min(first, t.Needs())
		}
	}
	return first
}

// Pending returns the results of Component.Pending by Component.Name. It may block.
func (s *State) Pending() map[string]int64 {
	counts := map[string]int64{}
	for _, t := range s.components() {
		if t.Pending != nil {
			counts[t.Name] += t.Pending()
		}
	}
	return counts
}

// apply applies a change of the master.
func (s *State) apply(kind string, change []byte, physicalOffset int64) error {
	switch kind {
	case statelog.Mark:
		if kind, change = statelog.Decode(change); !s.applies(kind) {
			return nil
		}
	case statelog.Reload:
		s.CopyAgain()
		return nil
	}
	if !s.applies(kind) {
		return errors.New("this version of Goddard does not know that kind of change: upgrade this server")
	}
	if t := s.component(kind); !s.skips(t) {
		return t.Apply(change, physicalOffset)
	}
	return nil
}

// applies reports whether a table has records of a kind.
func (s *State) applies(kind string) bool {
	t := s.component(kind)
	return t != nil && t.Apply != nil
}

// component returns the table whose records are of a kind, or nil.
func (s *State) component(kind string) *Component {
	for _, t := range s.components() {
		if t.Kind == kind && kind != "" {
			return t
		}
	}
	return nil
}
