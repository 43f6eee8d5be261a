// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// A deletion is recorded first. It takes these steps at the master:
//
//	1. The deletion, with all that depends on it, is written to package deletions and to the log.
//	2. The settings of the topics or of the group are removed. When that is committed, no election can take the deletion back.
//	3. Queues, offsets and what other tables have are removed.
//	4. The end is recorded. Now the topics can be created again.
//
// After an error, a crash or a failover, the master repeats the steps. A deletion that has not reached step 2 is abandoned instead: nothing
// was removed, no success was reported, and the topic may have been in use since.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state/deletions"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deletion is the deletion of topics, or of a consumer group.
type Deletion = deletions.Deletion

func (s *State) deletionComponent() Component {
	const file = "deletions.json"
	t := deletions.New(versioned.File{FS: s.d.FS, Path: filepath.Join(s.d.Dir, file), Logger: s.log, Content: "deletions"})
	s.deletions, s.resume = t, make(chan struct{}, 1)
	return Component{
		Name: "deletions", Kind: statelog.Deletion.Name, Apply: s.applyDeletion, Page: t.Page, Restore: t.Restore,
		Files: []string{file}, Journaled: true, SavedAtOnce: true, Flush: t.Flush, Close: t.Close, Run: s.runDeletions, Dependents: s.unfinishedDependents,
		Open: func() error {
			err := t.Load()
			t.Confine(0, s.store.LogEnd())
			return err
		},
		Backup:   func(b *Backup) { b.Files[file] = t.File() },
		CaughtUp: func(context.Context, Master) error { return s.removeDeletedLightQueues() },
		Cut: func(end int64) error {
			t.Confine(0, end)
			return nil
		},
		Lead: func() error {
			t.Confine(0, s.store.LogEnd())
			for _, d := range t.Pending() {
				s.beginRemoval(&d)()
			}
			return inOrder(t.Flush, s.removeDeletedLightQueues)
		},
		Cleaned: func() {
			if begin, _ := s.store.LogRange(); s.Leads() || s.Complete() {
				t.Confine(begin, math.MaxInt64)
			}
		},
	}
}

// RemoveTopics deletes topics at a master: their settings, their queues, the topics that depend on them, and what all other tables have about
// them. It waits for the disk and for the slaves.
func (s *State) RemoveTopics(names ...string) error { return s.delete(&Deletion{Topics: names}) }

// RemoveGroup is like RemoveTopics for a consumer group. With progress, it also deletes its offsets.
func (s *State) RemoveGroup(name string, progress bool) error {
	if protocol.CheckGroup(name) != nil && !s.d.Groups.Exists(name) && len(s.d.Offsets.TopicsOf(name)) == 0 {
		return nil // there is nothing to delete, and an invalid name must not reach the disk
	}
	return s.delete(&Deletion{Group: name, Progress: progress})
}

func (s *State) delete(d *Deletion) error {
	d.ID = rand.Text()
	s.deleting.Store(d.ID, nil)
	s.addDependents(d)
	end := s.beginRemoval(d)
	// A retry topic may have been created after addDependents ran, but before beginRemoval reserved the names. If so,
	// release the names, and reserve them again together with that topic.
	for s.addDependents(d) {
		end()
		end = s.beginRemoval(d)
	}
	d.At, d.Parents = s.store.LogEnd(), s.parents(d.Topics)
	err := s.execute(d)
	s.deleting.Delete(d.ID)
	end()
	if err != nil {
		background.Notify(s.resume)
	}
	return err
}

// addDependents adds to d.Dependents the topics that must be deleted along with d, such as retry topics. It reports
// whether it has added any.
func (s *State) addDependents(d *Deletion) (added bool) {
	for _, c := range s.components() {
		if c.Dependents == nil {
			continue
		}
		for _, name := range c.Dependents(d) {
			if !slices.Contains(d.Dependents, name) {
				d.Dependents = append(d.Dependents, name)
				added = true
			}
		}
	}
	return added
}

// beginRemoval keeps the names of a deletion out of use, until end is called when the deletion is not pending any more. Light queues have no
// settings whose absence would stop messages. A message before step 3 would be deleted. A message before step 4 would be skipped at the
// next master, which still has the offsets of the old queue.
func (s *State) beginRemoval(d *Deletion) (end func()) {
	names := slices.Concat(d.Topics, d.Dependents)
	endRemoval := s.d.Topics.BeginRemoval(names...)
	s.store.FenceLMQs(d.ID, names...)
	return func() {
		// State.delete can call this function before it has recorded the deletion, to reserve more names. The deletion
		// is not pending yet at that point, but it is not finished either.
		_, running := s.deleting.Load(d.ID)
		finished := !running && !s.isPending(d.ID)
		if finished {
			s.store.FenceLMQs(d.ID)
		}
		endRemoval(finished)
	}
}

func (s *State) isPending(id string) bool {
	return slices.ContainsFunc(s.deletions.Pending(), func(d Deletion) bool { return d.ID == id })
}

// execute takes all steps of a deletion.
func (s *State) execute(d *Deletion) error {
	if err := s.recordDeletion(deletions.Change{Begun: []Deletion{*d}}); err != nil {
		return err
	}
	if d.Group != "" {
		if err := s.removeGroup(d.Group, d.Progress); err != nil {
			return err
		}
	}
	names := slices.Concat(d.Topics, d.Dependents)
	if err := s.removeTopics(s.store.LogEnd(), names, d.Parents); err != nil {
		return err
	}
	ended := deletions.Change{Ended: d.ID, Group: d.Group, Progress: d.Progress, Tombstones: map[string]int64{}}
	for _, name := range names {
		if protocol.IsLMQ(name) {
			ended.Tombstones[name] = d.At
		}
	}
	for _, name := range d.Parents {
		ended.Tombstones[name] = s.store.LogEnd()
	}
	if err := s.saveRemovals(len(ended.Tombstones) > 0); err != nil {
		return err
	}
	for _, name := range d.Topics {
		if protocol.IsDeadLetterTopic(name) || protocol.IsRetryTopic(name) {
			ended.Tombstones[name] = d.At
		}
	}
	return s.recordDeletion(ended)
}

// saveRemovals saves the tables from which a deletion has removed something, unless the next start finds that in the log. Offsets in
// other queues than light ones need no second write: see offset.Table.CheckDeleted.
func (s *State) saveRemovals(lightQueues bool) error {
	var steps []func() error
	for _, c := range s.components() {
		if !s.Replayed() && (c.RemoveTopic != nil || c.RemoveGroup != nil) {
			steps = append(steps, c.Flush)
		}
	}
	if lightQueues {
		steps = append(steps, s.d.Offsets.Flush)
	}
	return inOrder(steps...)
}

// recordDeletion blocks until a change is on disk. Older slaves ignore its record.
func (s *State) recordDeletion(c deletions.Change) error {
	if err := inOrder(func() error { return s.deletions.Apply(c) }, s.deletions.Flush); err != nil {
		return fmt.Errorf("record the deletion: %w", err)
	}
	s.term.Write(statelog.Deletion, versioned.Encode(c))
	s.store.Commit()
	return nil
}

// applyDeletion applies what the records of topics and groups do not say.
func (s *State) applyDeletion(change []byte, _ int64) error {
	c, err := deletions.Decode(change)
	if err != nil {
		return err
	}
	byEnd := map[int64][]string{} // lite topics expire in batches, and each removal of queues waits for the disk
	for name, at := range c.Tombstones {
		queues := []string{name}
		if !protocol.IsLMQ(name) {
			queues = s.liteQueues(queues)
		}
		byEnd[at] = append(byEnd[at], queues...)
	}
	for at, queues := range byEnd {
		if err := s.removeTopics(at, queues, nil); err != nil {
			return err
		}
	}
	if c.Group != "" {
		s.groupRemoved(c.Group, c.Progress)
	}
	return s.deletions.Apply(c)
}

// resumePause is the time between two attempts to finish a deletion.
const resumePause = 500 * time.Millisecond

// runDeletions finishes the deletions of earlier masters, and those that have failed, until ctx ends.
func (s *State) runDeletions(ctx context.Context) error {
	var fault faultlog.Fault
	for ctx.Err() == nil {
		if err := s.resumeDeletions(); err != nil {
			fault.Failed(s.log, slog.LevelWarn, "cannot finish the deletion of a topic or group, retrying", "err", err)
			background.Wait(ctx, resumePause, nil)
			continue
		}
		fault.Resolved(s.log, "all deletions are finished")
		select {
		case <-ctx.Done():
		case <-s.resume:
		}
	}
	return nil
}

// resumeDeletions finishes or abandons the pending deletions on which no request works.
func (s *State) resumeDeletions() error {
	var errs []error
	for _, d := range s.deletions.Pending() {
		if _, busy := s.deleting.Load(d.ID); busy || !s.isPending(d.ID) {
			continue
		}
		end := s.beginRemoval(&d)
		err := s.resumeDeletion(d)
		end()
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (s *State) resumeDeletion(d Deletion) error {
	newer := func(name string) bool {
		if protocol.IsLMQ(name) {
			return s.store.Local().PhysicalEnd(name, 0) > d.At
		}
		c := s.d.Topics.Get(name)
		return c != nil && c.Since > d.At
	}
	for _, names := range []*[]string{&d.Topics, &d.Dependents, &d.Parents} {
		*names = slices.DeleteFunc(slices.Clone(*names), newer)
	}
	noSettings := func(name string) bool { return protocol.IsLMQ(name) || s.d.Topics.Get(name) == nil }
	if !slices.ContainsFunc(d.Topics, noSettings) && (d.Group == "" || s.d.Groups.Exists(d.Group)) {
		return s.recordDeletion(deletions.Change{Ended: d.ID})
	}
	if err := s.execute(&d); err != nil {
		return err
	}
	s.log.Info("an interrupted deletion is finished", "topics", d.Topics, "group", d.Group)
	return nil
}

// removeGroup deletes a group at a master.
func (s *State) removeGroup(name string, progress bool) error {
	changed := s.d.Groups.Exists(name) && s.NewGeneration("", name)
	if _, err := s.d.Groups.Delete(name); err != nil {
		return err
	}
	s.groupRemoved(name, progress)
	if progress {
		hasMembers := s.d.Members.Consumers(name) != nil
		own, broadcast := s.d.Offsets.RemoveGroup(name, hasMembers), s.d.Offsets.RemoveGroup(offset.BroadcastGroup(name), hasMembers)
		changed = changed || own || broadcast
	}
	if changed {
		if err := s.SaveOffsets(); err != nil {
			return fmt.Errorf("delete the progress of group %s: %w", name, err)
		}
	}
	return nil
}

func (s *State) groupRemoved(name string, progress bool) {
	for _, c := range s.components() {
		if c.RemoveGroup != nil {
			c.RemoveGroup(name, progress)
		}
	}
}
