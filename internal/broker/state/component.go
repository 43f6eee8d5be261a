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
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Component describes one part of a broker's state, such as the topics or the timed messages. Another package owns the
// data, usually a table, and State uses these callbacks to copy, save and delete it. The owner passes the Component to
// State.Add, and passes each change that the master makes to Term.Write. Only Name is required.
//
// Every component must keep these rules:
//   - It guards its own data. Callbacks run on different goroutines, and overlap with requests and with each other
//     unless their comments say otherwise.
//   - It calls Term.Write under the lock that orders its changes, so that the records have the same order.
//   - It tolerates repeated records. A file or a copy can already contain changes whose records are still to be
//     applied. Applying an old record again, and then all later ones, must lead to the present state.
type Component struct {
	// Name says what the component holds, usually in the plural: "timed messages". It appears in logs and errors.
	Name string

	// Copying to a slave.

	// Kind identifies the component in state records and in requests for pages. Apply and Page need it. It must be
	// unique, and must never change. For a component with records, it is the Name of their statelog.Kind.
	Kind string
	// Apply applies a change that a master has passed to Term.Write. physicalOffset is the position of the record. A
	// slave calls Apply for the records that it receives, and a starting broker for those that its files may lack.
	//
	// The calls come one at a time, in the order of the log, with the lock statelog.Applier.applying held. They never
	// overlap with Restore or CaughtUp. Apply may block, but must not keep change. After an error, a slave copies all
	// components again, and is not elected until it has them.
	Apply func(change []byte, physicalOffset int64) error
	// Page encodes the next entries for a slave that copies the master. after is "" for the first page, and otherwise
	// the value of next from the previous page. next is the last key in the page, or "" if the copy is complete. The
	// data may change between two calls, and several slaves may copy at once.
	//
	// Invariant: len(page) <= protocol.MaxBody, and the page reflects all changes recorded before the call.
	Page func(after string) (page []byte, next string)
	// Restore replaces the data of a slave with the pages of one copy, which are in the order of Page. pages is empty
	// if the master is a Java broker, or runs a release without this component. After an error, the copy is repeated.
	Restore func(pages [][]byte) error
	// CaughtUp is called once after each copy, when the slave's log has reached the offset at which the master's log
	// ended when the copy began. A Java master does not report that offset, so the call then follows the copy at once.
	// CaughtUp may send requests to m. After an error in any component, it is called again.
	CaughtUp func(ctx context.Context, m Master) error
	// Incomplete returns what a slave lacks until its next CaughtUp, or nil. A slave that lacks something is not
	// elected. Incomplete must not block.
	Incomplete func() error
	// copy is used instead of Page and Restore for data that a slave fetches with RocketMQ's own requests, which Java
	// masters serve too.
	copy func(ctx context.Context, m Master) error

	// Planned changes of the master.

	// Lacks returns what would be lost if this slave became the master now, or nil. An error prevents a planned change
	// of the master, but unlike an error of Incomplete, it does not prevent a failover. Lacks must not block.
	Lacks func() error
	// Compare is like Lacks, but may block and send requests to m. It is called only after a copy has succeeded.
	Compare func(ctx context.Context, m Master) error
	// LackKind is the protocol.Lack.Kind for the errors of Lacks and Compare. The default is protocol.LackTables.
	LackKind string

	// Files.

	// Files lists the names of the component's files in the config directory. The inventory notices if they are lost or
	// damaged. A backup contains those that exist after Flush, and a restore puts them back.
	Files []string
	// Journaled is true if each of the Files has a statefile.Journal. A journal that lacks changes counts as a lost
	// file.
	Journaled bool
	// Derived is true if the component can do without its Files, for example by reading the log again. Otherwise a
	// slave with a lost or stale file is not elected until it has copied all components.
	Derived bool
	// Rebuild is called before any Lead if the broker becomes the master while one of the Files is lost or stale. It
	// makes the data safe to use, or returns why that is impossible. An error keeps the broker from becoming the
	// master. Without Rebuild, the data is used as it is.
	Rebuild func() error
	// SavedAtOnce is true if a master has each change in its Files before it reports success. A master that starts with
	// a lost or stale file of consumer offsets then skips the component's records, which could undo newer changes.
	SavedAtOnce bool
	// Open is called once, after the store is open and before the first Apply. An error stops the start.
	Open func() error
	// Replayed is called after Open for the readable messages among the records that a start applies again. A component
	// that derives its data from Arrived gets what its Files may lack. It must not keep r.
	Replayed func(r *message.Record)
	// Flush blocks until all changes so far are on disk. It is called in every role, and calls may overlap. It may be
	// nil if each change is saved at once, also at a slave.
	//
	// While the log has state records, Flush precedes each write of the consumer offsets, so it must not save those
	// itself. Their file names the physical offset from which the next start applies records.
	//
	// Invariant: the Files contain the changes of all records below that offset.
	Flush func() error
	// Backup adds the data of a master to b. If it is set, a backup uses neither Flush nor Files. Components are backed
	// up in the reverse order of State.Add. Backup may block.
	Backup func(b *Backup)
	// Close is called after the consumer offsets were saved, and before the store is closed. It is also called after a
	// failed start, so Open may not have run.
	Close func() error

	// Work at the master and at a slave.

	// Follow runs on its own goroutine while the broker copies a master, and must return when ctx ends. It is started
	// again for the next master.
	Follow func(ctx context.Context) error
	// Cut is called at a slave before its log continues at the physical offset end with the records of another master.
	// The component must drop or lower its positions beyond end, because they will belong to other records. An error is
	// only logged, so the next Flush must save what Cut could not.
	Cut func(end int64) error
	// Lead is called at most once, when the broker becomes the master or starts as one. All records have been applied,
	// Follow has returned, and requests cannot change anything yet. Lead may write the kinds of records that have
	// BehindFence. An error keeps the broker from becoming the master.
	Lead func() error
	// Run runs on its own goroutine at the master, and must return when ctx ends. It starts after Lead, as soon as all
	// messages of earlier masters are readable.
	Run func(ctx context.Context) error
	// notRun is called instead of Run if the broker stops before those messages are readable.
	notRun func() error
	// Arrived is called in every role for each message that has become readable, in the order of the log. It must not
	// block, because the commit log holds its lock Log.writing or releaser.releasing.
	Arrived func(a store.Arrival)
	// Wake is like Arrived, for a component that only needs to know that a queue has new messages. If several messages
	// with the same tags become readable together in one queue, Wake may be called only for the last of them.
	// ForStore.Arrived calls it. For held pulls, its target is longpoll.PendingPulls.Arrived, and for pops pop.Service.Arrived.
	Wake func(a store.Arrival)

	// Messages that wait in the commit log.

	// Needs returns the physical offset of the oldest record that the component needs, or math.MaxInt64 if it needs
	// none. A slave includes what it would need as the master. Log files from that offset on do not expire by age.
	// Retention calls Needs in its cleaning rounds, and the call may block.
	Needs func() int64
	// Waiting returns the total size of the needed records below the physical offset end. The master uses it to decide
	// whether to move them. It may block.
	Waiting func(end int64) (bytes int64, err error)
	// Move appends the needed records that j selects to the log again, so that the result of Needs can pass their old
	// positions. It is called only at the master, and may block.
	Move func(ctx context.Context, j *relocate.Job) error
	// KeepsLog reports whether the component keeps log files for a topic. Changes of topics are then written even on a full
	// disk, because a deletion or a new attribute may free these files. It must not block.
	KeepsLog func() bool
	// Expired is called in every role after retention has removed messages. It may block.
	Expired func(r []store.Removal, why store.Cause)
	// Unreadable is called in every role when a reader skips damaged messages, but never before Open. It must not block.
	Unreadable func(r store.Removal)
	// Cleaned is called at the end of a cleaning round that has removed messages, but never before Open. It may block.
	Cleaned func()
	// Pending returns the number of messages that the component still has to deliver at the master. Draining or
	// removing a broker group waits until it is 0. Pending may block.
	Pending func() int64

	// Deletions. Each callback must tolerate repeated calls, because a deletion is repeated after a crash.

	// Dependents returns further topics that must be deleted with the topics or the group of d, such as retry topics.
	// The master calls it at least twice for each deletion, before anything is removed.
	Dependents func(d *Deletion) (topics []string)
	// RemoveTopic deletes what the component holds about a topic. It is called in every role, before the topic's queues
	// are removed. The change need not be on disk until the next Flush.
	RemoveTopic func(name string)
	// RemoveBefore deletes a topic's messages below a physical offset from the component. Every broker calls it instead
	// of RemoveTopic if the broker group learns late that the topic was deleted. The queues continue, and the newer
	// messages must stay, because they may belong to a new topic with the same name.
	//
	// RemoveBefore is called again at each start, before Open, and must not block.
	RemoveBefore func(topic string, physicalOffset int64)
	// QueuesRemoved is called after RemoveTopic, when the master has removed the queues of the topics from its store,
	// or has failed to. A slave does not call it.
	QueuesRemoved func(topics []string)
	// RemoveGroup is like RemoveTopic for a consumer group. progress is true if the group's offsets are deleted too.
	RemoveGroup func(name string, progress bool)
}

// Add registers components. It is called by the goroutine that opens the broker. A component that has a Kind, Files or
// Lead must be added before Open.
//
// The order matters. If component B depends on component A, add A first. A is then copied before B, and closed before
// B. When the broker becomes the master, A is also prepared before B.
func (s *State) Add(components ...Component) {
	list := slices.Clone(s.components()) // the store may be walking the list
	for i := range components {
		list = append(list, &components[i])
	}
	s.setComponents(list)
}

// componentList holds the components of a State. It is replaced as a whole.
type componentList struct {
	all []*Component
	// forArrivals has the few components that are called for new messages.
	forArrivals []*Component
}

func (s *State) setComponents(all []*Component) {
	ignoresArrivals := func(c *Component) bool { return c.Arrived == nil && c.Wake == nil }
	s.list.Store(&componentList{all, slices.DeleteFunc(slices.Clone(all), ignoresArrivals)})
}

// components returns the list.
func (s *State) components() []*Component { return s.list.Load().all }

// flush blocks until all components but the consumer offsets are on disk.
func (s *State) flush() error {
	for _, c := range s.components() {
		if err := inOrder(c.Flush); err != nil {
			return err
		}
	}
	return nil
}

// Close closes all components.
func (s *State) Close() error {
	var errs []error
	if err := s.d.Offsets.Complete(); err != nil { // first, because that saves the others
		errs = append(errs, fmt.Errorf("close consumer offsets: %w", err))
	}
	for _, c := range s.components() {
		if err := inOrder(c.Close); err != nil {
			errs = append(errs, fmt.Errorf("close %s: %w", c.Name, err))
		}
	}
	return errors.Join(errs...)
}

// Needs returns the lowest result of Component.Needs. It returns 0 until the components know their waiting messages.
func (s *State) Needs() int64 {
	if !s.known.Load() {
		return 0
	}
	first := int64(math.MaxInt64)
	for _, c := range s.components() {
		if c.Needs != nil {
			first = min(first, c.Needs())
		}
	}
	return first
}

// Pending returns the results of Component.Pending by Component.Name. It may block.
func (s *State) Pending() map[string]int64 {
	counts := map[string]int64{}
	for _, c := range s.components() {
		if c.Pending != nil {
			counts[c.Name] += c.Pending()
		}
	}
	return counts
}

// replay applies the committed records that the files may lack.
func (s *State) replay() error {
	wanting := slices.DeleteFunc(slices.Clone(s.components()), func(c *Component) bool { return c.Replayed == nil })
	return s.applier.Replay(s.saved, func(r *message.Record) {
		for _, c := range wanting {
			c.Replayed(r)
		}
	})
}

// apply applies a change of the master.
func (s *State) apply(kind string, change []byte, physicalOffset int64) error {
	switch kind {
	case statelog.Mark.Name:
		if kind, change = statelog.Decode(change); !s.applies(kind) {
			return nil
		}
	case statelog.Reload.Name:
		s.CopyAgain()
		return nil
	}
	if !s.applies(kind) {
		return errors.New("this version of Goddard does not know that kind of change: upgrade this server")
	}
	if c := s.component(kind); !s.skips(c) {
		return c.Apply(change, physicalOffset)
	}
	return nil
}

// applies reports whether a component has records of a kind.
func (s *State) applies(kind string) bool {
	c := s.component(kind)
	return c != nil && c.Apply != nil
}

// component returns the component whose records are of a kind, or nil.
func (s *State) component(kind string) *Component {
	for _, c := range s.components() {
		if c.Kind == kind && kind != "" {
			return c
		}
	}
	return nil
}
