// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// The tables that every broker has. A slave fetches most of them with the requests of a Java slave: topics (21), groups (201), request modes
// (402), consumer offsets (43) and the progress of delayed messages (45).

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// builtIn returns the first tables of the list.
func (s *State) builtIn() []Component {
	d := &s.d
	const topicsFile, groupsFile = "topics.json", "subscriptionGroup.json"
	return []Component{{
		Name: "topics", SavedAtOnce: true, Journaled: true,
		Kind: statelog.Topic.Name, Apply: s.applyTopic, copy: s.copyTopics, Files: []string{topicsFile}, Flush: d.Topics.Flush,
		Backup: func(b *Backup) { b.Files[topicsFile] = d.Topics.File() },
		Wake: func(a store.Arrival) {
			if s.follows() && !d.Topics.Exists(a.Topic) {
				s.CheckMaster()
			}
		},
	}, {
		Name: "consumer groups", SavedAtOnce: true, Journaled: true,
		Kind: statelog.Group.Name, Apply: anywhere(d.Groups.Apply), copy: s.copyGroups, Files: []string{groupsFile}, Flush: d.Groups.Flush,
		Backup: func(b *Backup) { b.Files[groupsFile] = d.Groups.File() },
	}, {
		Name: "request modes", SavedAtOnce: true,
		Kind: statelog.Mode.Name, Apply: anywhere(d.Modes.Apply), copy: s.copyModes, Files: []string{"messageRequestMode.json"},
	}, s.deletionComponent(), s.queueEndsComponent(), {
		// The offsets have no Flush, because they are saved after all others: see Sync.
		Name: "consumer offsets", Kind: statelog.Offsets.Name, Apply: anywhere(d.Offsets.Apply), copy: s.copyOffsets,
		Files: []string{"consumerOffset.json", "lmqConsumerOffset.json"}, Journaled: true,
		Expired: s.noteRemovals,
		Lead: func() error {
			s.leadWithKept()
			s.limitOffsets(d.Replica)
			EnsureRetryTopics(d.Topics, d.Groups)
			return nil
		},
		Backup: func(b *Backup) {
			name, content := d.Offsets.File(b.Applied)
			b.Files[name] = content
		},
	}, {
		Name: "queue locks", Kind: statelog.Lock.Name, Apply: anywhere(s.applyLock), Page: s.pageOfLocks, Restore: s.restoreLocks,
		Files: []string{snapshotFile}, Flush: s.saveSnapshot,
		Backup: func(b *Backup) {
			b.Files[snapshotFile] = javajson.Marshal(&snapshot{Locks: []group.LockChange{}, Timers: new(s.timedProgress())}, javajson.Bare)
		},
	}}
}

// anywhere returns Component.Apply for changes whose place in the log does not matter.
func anywhere(apply func([]byte) error) func([]byte, int64) error {
	return func(change []byte, _ int64) error { return apply(change) }
}

func (s *State) applyTopic(change []byte, physicalOffset int64) error {
	deleted, changed, err := s.d.Topics.Apply(change)
	s.newTypes.applied(changed, physicalOffset)
	if err != nil || deleted == "" {
		return err
	}
	return s.removeTopics(physicalOffset, []string{deleted}, s.parents([]string{deleted}))
}

func (s *State) copyTopics(ctx context.Context, m Master) error {
	end := s.store.LogEnd() // topics that have messages below it, but are not in the responses, were deleted
	all, createdAt := map[string]*protocol.TopicConfig{}, map[string]int64{}
	at := position{limit: tablePageSize}
	request := func() *remoting.Command {
		return &remoting.Command{Code: protocol.GetAllTopicConfig, Header: header.Of(&protocol.AllTopicConfigHeader{
			TopicSeq: new(at.first), MaxTopicNum: &at.limit, DataVersion: at.known, CreatedAt: new(true), After: new(at.after),
		})}
	}
	if err := fetch(ctx, m, request(), func(resp *remoting.Command) (*remoting.Command, error) {
		var body protocol.TopicConfigWrapper
		var head protocol.AllTopicConfigResponse
		if err := decodePage(resp, &head, &body); err != nil {
			return nil, err
		}
		maps.Copy(all, body.TopicConfigTable)
		maps.Copy(createdAt, body.CreatedAt)
		if !at.advance(len(body.TopicConfigTable), head.TotalTopicNum, body.DataVersion, head.Next) {
			return nil, nil
		}
		return request(), nil
	}); err != nil {
		return err
	}
	// A deletion may be undone while it is not committed, but not the removal of queues.
	if _, err := s.getState(ctx, m, protocol.GetStateHeader{Committed: true}); err != nil {
		return err
	}
	deleted, err := s.d.Topics.Replace(all)
	if err != nil {
		return err
	}
	if err := s.removeTopics(end, deleted, s.parents(deleted)); err != nil {
		return err
	}
	s.newTypes.copied(end)
	s.copier.deletions.topicsCopied(at.version)
	if err := s.removeOldQueues(maps.Clone(createdAt), end); err != nil {
		return err
	}
	return s.checkQueueTypes(createdAt, end)
}

// removeOldQueues removes the messages of deleted topics: those that were created again since the last copy, and those that this broker
// has only from the log. createdAt has the physical offsets where the topics of the master begin. end is where the log ended here before
// they were requested.
func (s *State) removeOldQueues(createdAt map[string]int64, end int64) error {
	maps.DeleteFunc(createdAt, func(name string, at int64) bool {
		c := s.d.Topics.Get(name)
		return c == nil || c.Since == at || at > end // the log here has not reached the creation
	})
	s.addUnknownTopics(createdAt, end)
	if len(createdAt) == 0 {
		return nil
	}
	if err := s.store.Copier().RemoveOldQueues(createdAt); err != nil {
		return err
	}
	return s.d.Topics.SetSince(createdAt)
}

func (s *State) copyGroups(ctx context.Context, m Master) error {
	all, forbidden := map[string]*protocol.SubscriptionGroupConfig{}, map[string]map[string]int32{}
	at := position{limit: tablePageSize}
	request := func() *remoting.Command {
		return &remoting.Command{Code: protocol.GetAllSubscriptionGroupConfig, Header: header.Of(&protocol.AllGroupConfigHeader{
			GroupSeq: new(at.first), MaxGroupNum: &at.limit, DataVersion: at.known, After: new(at.after),
		})}
	}
	if err := fetch(ctx, m, request(), func(resp *remoting.Command) (*remoting.Command, error) {
		var body protocol.SubscriptionGroupWrapper
		var head protocol.AllGroupConfigResponse
		if err := decodePage(resp, &head, &body); err != nil {
			return nil, err
		}
		maps.Copy(all, body.SubscriptionGroupTable)
		maps.Copy(forbidden, body.ForbiddenTable)
		if !at.advance(len(body.SubscriptionGroupTable), head.TotalGroupNum, body.DataVersion, head.Next) {
			return nil, nil
		}
		return request(), nil
	}); err != nil {
		return err
	}
	return s.d.Groups.Replace(all, forbidden)
}

// tablePageSize is the number of topics or groups in one response.
const tablePageSize = 2000

// position is where the next part of the topics or groups begins: behind the last name of the part before. A Java master numbers the
// entries instead, and starts again with the first part if the table changes meanwhile.
type position struct {
	after        string
	first, limit int32
	version      protocol.DataVersion
	known        string // version as JSON; "" before the first part
}

// advance moves behind a part with a number of entries, and reports whether another part follows. total is the number of entries of the
// whole table, or 0 if the part has all of them, as from brokers before 5.3. next is nil if the master is a Java broker.
func (p *position) advance(entries int, total int32, version protocol.DataVersion, next *string) bool {
	if next != nil {
		p.after = *next
		return p.after != ""
	}
	if p.known != "" && !version.Equal(p.version) {
		p.first = 0
	}
	p.first += int32(entries)
	p.version, p.known = version, string(javajson.Marshal(version, javajson.Bare))
	return entries > 0 && p.first < total
}

func decodePage(resp *remoting.Command, head, body any) error {
	if err := header.Decode(resp.Fields, head); err != nil {
		return err
	}
	return javajson.Unmarshal(resp.Body, body)
}

func (s *State) copyModes(ctx context.Context, m Master) error {
	pages, err := fetchPages(ctx, m, func(after string) *remoting.Command {
		return &remoting.Command{Code: protocol.GetAllMessageRequestMode, Header: header.Of(&protocol.AllModesHeader{After: &after})}
	}, nil)
	if err != nil && !protocol.HasCode(err, protocol.RequestCodeNotSupported) { // RocketMQ 4 has no request modes
		return err
	}
	all := map[string]map[string]*protocol.MessageRequestMode{}
	for _, page := range pages {
		var body protocol.MessageRequestModes
		if err := javajson.Unmarshal(page, &body); err != nil {
			return fmt.Errorf("decode the request modes of the master: %w", err)
		}
		for topic, groups := range body.MessageRequestModeMap {
			if all[topic] == nil {
				all[topic] = groups
			} else {
				maps.Copy(all[topic], groups)
			}
		}
	}
	return s.d.Modes.Replace(all)
}

func (s *State) copyOffsets(ctx context.Context, m Master) error {
	pages, err := fetchPages(ctx, m, func(after string) *remoting.Command {
		return &remoting.Command{Code: protocol.GetAllConsumerOffset, Header: header.Of(&protocol.AllOffsetsHeader{Complete: new(true), After: after})}
	}, nil)
	if err != nil {
		return err
	}
	return s.d.Offsets.Restore(pages...)
}

// snapshot is what the slaves need besides the tables that have a file of their own.
type snapshot struct {
	Locks  []group.LockChange `json:"locks"`
	Timers *timer.Progress    `json:"timers"` // nil if this broker delivers timed messages itself
	// SearchFrom is only in the file, while a new master has not yet skipped what the last one has delivered.
	SearchFrom *int64 `json:"searchFrom"`
}

func (s *State) recordLock(c group.LockChange) {
	if s.Recording() {
		s.term.Write(statelog.Lock, javajson.Marshal(&c, javajson.Bare))
	}
}

func (s *State) applyLock(change []byte) error {
	var c group.LockChange
	if err := javajson.Unmarshal(change, &c); err != nil {
		return fmt.Errorf("decode a queue lock: %w", err)
	}
	s.d.Locks.Apply(&c, time.Now())
	return nil
}

func (s *State) pageOfLocks(after string) (page []byte, next string) {
	timers := s.timedProgress()
	locks, next := s.d.Locks.Part(after, time.Now())
	return javajson.Marshal(&snapshot{Locks: locks, Timers: &timers}, javajson.Bare), next
}

// restoreLocks keeps the locks if the master is a Java broker, whose locks are not known.
func (s *State) restoreLocks(pages [][]byte) error {
	var all snapshot
	for _, page := range pages {
		var part snapshot
		if err := javajson.Unmarshal(page, &part); err != nil {
			return fmt.Errorf("decode the queue locks of the master: %w", err)
		}
		all.Locks, all.Timers = append(all.Locks, part.Locks...), part.Timers
	}
	if len(pages) > 0 {
		s.restoreSnapshot(&all)
	}
	return nil
}

func (s *State) restoreSnapshot(c *snapshot) {
	s.d.Locks.Restore(c.Locks, time.Now())
	s.progress.setTimers(c.Timers)
	s.progress.savedFrom.Store(c.SearchFrom)
}

const snapshotFile = "groupState.json"

func (s *State) snapshotPath() string { return filepath.Join(s.d.Dir, snapshotFile) }

func (s *State) saveSnapshot() error {
	c := snapshot{Locks: s.d.Locks.All(time.Now()), Timers: s.TimerProgress(), SearchFrom: s.progress.unskipped()}
	if err := statefile.Write(s.d.FS, s.snapshotPath(), javajson.Marshal(&c, javajson.Bare)); err != nil {
		return fmt.Errorf("save queue locks and the progress of timed messages: %w", err)
	}
	return nil
}

func (s *State) loadSnapshot() error {
	var c snapshot
	_, err := statefile.Load(s.d.FS, s.snapshotPath(), func(b []byte) error { return javajson.Unmarshal(b, &c) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read queue locks and the progress of timed messages: %w", err)
	}
	s.restoreSnapshot(&c)
	return nil
}
