// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// A slave copies the tables of its master with the requests of a Java slave: topics (21), consumer offsets (43), progress of delayed
// messages (45), groups (201) and request modes (402).
//
// It does so when it connects to the master. After that it gets all changes from the log: see package statelog. A Java master does not
// write them, so its tables are copied again and again, and the progress of its timed messages, too (60).

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/delay"
	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/broker/offset"
	"github.com/goddard-mq/goddard/internal/broker/statelog"
	"github.com/goddard-mq/goddard/internal/broker/timer"
	"github.com/goddard-mq/goddard/internal/broker/topic"
	"github.com/goddard-mq/goddard/internal/faultlog"
	"github.com/goddard-mq/goddard/internal/header"
	"github.com/goddard-mq/goddard/internal/javajson"
	"github.com/goddard-mq/goddard/internal/protocol"
	"github.com/goddard-mq/goddard/internal/remoting"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
)

// slaveTables are the tables that a slave copies.
type slaveTables struct {
	topics  *topic.Table
	groups  *group.Table
	modes   *group.Modes
	offsets *offset.Table
	delay   *delay.Scheduler
	applier *statelog.Applier

	// Used by runTables only.
	recorder string // from which the changes come since the tables were copied; "": unknown
	// behind is where the log of the master ended when the tables were copied, if the log here was shorter. It can still bring messages of
	// topics that were deleted before that. So the topics are copied again when it is complete up to there. Otherwise behind is 0.
	behind int64

	stale    atomic.Bool // they must be copied again although recorder is the same
	java     atomic.Bool // the master does not support GET_STATE
	copied   atomic.Bool // at least once
	complete chan struct{}
}

const (
	tablesInterval = 10 * time.Second // between two copies of all tables of a Java master
	tablesPause    = time.Second      // at least between two copies
	tablePageSize  = 2000             // topics or groups in one response
)

// runTables copies the tables while the log is copied: a broker that has the log of another master must keep its own.
func (s *slave) runTables(ctx context.Context) error {
	var failed faultlog.Fault
	for {
		waitFor(ctx, tablesInterval, s.wake)
		if ctx.Err() != nil {
			return nil
		}
		if _, copying := s.follower.Origin(); copying {
			if err := s.updateTables(ctx); err == nil {
				failed.Resolved(s.log, "topics, groups and offsets of the master are copied again")
			} else if reopen, ok := errors.AsType[*reopenError](err); ok {
				return reopen
			} else if ctx.Err() == nil {
				failed.FailedBecause(s.log, slog.LevelWarn, "cannot copy topics, groups and offsets of the master, retrying", err)
				s.wakeTables()
			}
		}
		waitFor(ctx, tablesPause, nil)
	}
}

// forgetTables makes runTables copy the tables again.
func (s *slave) forgetTables() {
	s.tables.stale.Store(true)
	s.wakeTables()
}

// updateTables copies the tables, unless all changes since the last time come with the log.
func (s *slave) updateTables(ctx context.Context) error {
	t := &s.tables
	stale := t.stale.Swap(false)
	t.applier.Hold() // what is applied already must be in the tables that are requested from now on
	from, copied, err := s.copyState(ctx, stale)
	t.applier.Continue(from)
	if err != nil {
		if stale {
			t.stale.Store(true)
		}
		return err
	}
	t.copied.Store(true)
	if t.java.Load() {
		return nil
	}
	if copied {
		if err := t.offsets.Flush(); err != nil { // with the others: see syncState
			return err
		}
	}
	if t.behind > 0 {
		s.wakeTables()
		return nil
	}
	select {
	case <-t.complete:
	default:
		close(t.complete)
	}
	return nil
}

// copyState copies the tables if that is needed. They contain the state records below the physical offset from.
func (s *slave) copyState(ctx context.Context, stale bool) (from int64, copied bool, err error) {
	t := &s.tables
	resp, err := s.getState(ctx, protocol.GetStateHeader{})
	switch {
	case err != nil:
		return 0, false, err
	case resp == nil: // a Java master
		t.recorder = ""
		return 0, true, s.copyJavaTables(ctx)
	}
	var master protocol.GetStateResponse
	if err := header.Decode(resp.Fields, &master); err != nil {
		return 0, false, err
	}
	if !stale && master.Recorder == t.recorder {
		return 0, false, s.copyTopicsAgain(ctx)
	}
	s.log.Info("copying topics, groups and offsets of the master")
	var c snapshot
	if err := javajson.Unmarshal(resp.Body, &c); err != nil {
		return 0, false, err
	}
	if err := s.copyLocks(ctx, &master, &c); err != nil {
		return 0, false, err
	}
	behind := master.LogOffset
	if s.store.LogEnd() >= behind {
		behind = 0
	}
	if err := s.copyTables(ctx); err != nil {
		return 0, false, err
	}
	s.state.restore(&c)
	t.recorder, t.behind = master.Recorder, behind
	s.log.Info("copied topics, groups and offsets of the master; their changes come with its log from now on", "offset", master.LogOffset)
	return master.LogOffset, true, s.copyTopicsAgain(ctx)
}

// copyLocks adds the queue locks that were not in the first response to GET_STATE.
func (s *slave) copyLocks(ctx context.Context, first *protocol.GetStateResponse, c *snapshot) error {
	for after := first.Next; after != ""; {
		resp, err := s.callWithin(ctx, tableTimeout, &remoting.Command{Code: protocol.GetState, Header: header.Of(&protocol.GetStateHeader{After: after})})
		if err != nil {
			return err
		}
		var head protocol.GetStateResponse
		var part snapshot
		if err := decodePage(resp, &head, &part); err != nil {
			return fmt.Errorf("decode the response of the master to GET_STATE: %w", err)
		}
		if head.Recorder != first.Recorder {
			return errors.New("the master has restarted while its queue locks were copied")
		}
		c.Locks, after = append(c.Locks, part.Locks...), head.Next
	}
	return nil
}

// connected is called when the log of a master begins to be copied. It does not block.
func (s *slave) connected() {
	s.tables.java.Store(false)
	s.wakeTables()
}

// refusedWith reports whether an error is a response with one of these codes.
func refusedWith(err error, codes ...int32) bool {
	e, ok := errors.AsType[*protocol.Error](err)
	return ok && slices.Contains(codes, e.Code)
}

// getState sends GET_STATE. The response is nil if the master is a Java broker.
func (s *slave) getState(ctx context.Context, h protocol.GetStateHeader) (*remoting.Command, error) {
	if s.tables.java.Load() {
		return nil, nil
	}
	resp, err := s.callWithin(ctx, tableTimeout, &remoting.Command{Code: protocol.GetState, Header: header.Of(&h)})
	if refusedWith(err, protocol.RequestCodeNotSupported) {
		s.tables.java.Store(true)
		return nil, nil
	}
	return resp, err
}

// copyTopicsAgain copies the topics again if the log was too short the last time and is not any longer. Changes of topics must not be
// applied meanwhile: one that was created again since the first copy would get its old place in the log.
func (s *slave) copyTopicsAgain(ctx context.Context) error {
	if t := &s.tables; t.behind == 0 || s.store.LogEnd() < t.behind {
		return nil
	}
	if err := s.copyTopics(ctx); err != nil {
		return err
	}
	s.tables.behind = 0
	return nil
}

// waitFor blocks for d, until wake has an element, or until ctx ends.
func waitFor(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-wake:
	case <-timer.C:
	}
}

// copyTables copies all tables once.
func (s *slave) copyTables(ctx context.Context) error {
	if err := s.copyTopics(ctx); err != nil {
		return err
	}
	if err := s.copyGroups(ctx); err != nil {
		return err
	}
	if err := s.copyModes(ctx); err != nil {
		return err
	}
	if err := s.copyOffsets(ctx); err != nil {
		return err
	}
	resp, err := s.call(ctx, &remoting.Command{Code: protocol.GetAllDelayOffset})
	if err != nil {
		return err
	}
	return s.tables.delay.Apply(resp.Body)
}

func (s *slave) copyModes(ctx context.Context) error {
	all := map[string]map[string]*protocol.MessageRequestMode{}
	for after := ""; ; {
		resp, err := s.callWithin(ctx, tableTimeout, &remoting.Command{Code: protocol.GetAllMessageRequestMode, Header: header.Of(&protocol.AllModesHeader{After: &after})})
		if err != nil {
			return err
		}
		var head protocol.AllModesResponse
		var body protocol.MessageRequestModes
		if err := decodePage(resp, &head, &body); err != nil {
			return fmt.Errorf("decode the response of the master to %s: %w", protocol.CodeName(protocol.GetAllMessageRequestMode), err)
		}
		for topic, groups := range body.MessageRequestModeMap {
			if all[topic] == nil {
				all[topic] = groups
			} else {
				maps.Copy(all[topic], groups)
			}
		}
		if after = head.Next; after == "" {
			return s.tables.modes.Replace(all)
		}
	}
}

func (s *slave) copyOffsets(ctx context.Context) error {
	var parts [][]byte
	for after := ""; after != "" || parts == nil; {
		resp, err := s.callWithin(ctx, tableTimeout, &remoting.Command{Code: protocol.GetAllConsumerOffset, Header: header.Of(&protocol.AllOffsetsHeader{Complete: new(true), After: after})})
		if err != nil {
			return err
		}
		parts, after = append(parts, resp.Body), resp.Fields.Text("next")
	}
	return s.tables.offsets.Restore(parts...)
}

// copyJavaTables copies the tables of a Java master, and how far it has delivered timed messages.
func (s *slave) copyJavaTables(ctx context.Context) error {
	if err := s.copyTables(ctx); err != nil {
		return err
	}
	resp, err := s.call(ctx, &remoting.Command{Code: protocol.GetTimerCheckPoint})
	if refusedWith(err, protocol.RequestCodeNotSupported, protocol.SystemError) {
		return nil // it has no timed messages: RocketMQ 4, or timerWheelEnable=false
	}
	if err != nil {
		return err
	}
	c, ok := timerfile.DecodeJava(resp.Body)
	if !ok {
		return fmt.Errorf("decode the response of the master to %s: %x", protocol.CodeName(protocol.GetTimerCheckPoint), resp.Body)
	}
	_, end := s.store.QueueRange(protocol.TopicWheelTimer, 0)
	p := &timer.Progress{ReadTime: c.ReadTime, Decided: -1, LogOffset: s.store.LogEnd()}
	for _, last := range s.store.Entries(protocol.TopicWheelTimer, 0, min(c.QueueOffset, c.MasterOffset, end)-1, 1) {
		p.Decided = last.PhysicalOffset
	}
	s.state.setTimerProgress(p)
	return nil
}

// copyLastTables copies the tables of a Java master again before this broker becomes the master, if the old one still responds.
func (s *slave) copyLastTables(ctx context.Context) {
	if !s.tables.java.Load() {
		return
	}
	if err := s.copyJavaTables(ctx); err != nil {
		s.log.Warn("the last changes of topics, groups and offsets are missing, because the old master does not respond", "max_age", tablesInterval, "err", err)
	}
}

func (s *slave) copyTopics(ctx context.Context) error {
	end := s.store.LogEnd() // topics that have messages below it, but are not in the responses, were deleted
	all, createdAt := map[string]*protocol.TopicConfig{}, map[string]int64{}
	err := s.eachPage(ctx, protocol.GetAllTopicConfig, func(first, limit int32, version, after string) header.Encoder {
		return header.Of(&protocol.AllTopicConfigHeader{TopicSeq: &first, MaxTopicNum: &limit, DataVersion: version, CreatedAt: new(true), After: &after})
	}, func(resp *remoting.Command) (page tablePage, err error) {
		var body protocol.TopicConfigWrapper
		var head protocol.AllTopicConfigResponse
		if err = decodePage(resp, &head, &body); err == nil {
			page = tablePage{len(body.TopicConfigTable), int(head.TotalTopicNum), body.DataVersion, head.Next}
			maps.Copy(all, body.TopicConfigTable)
			maps.Copy(createdAt, body.CreatedAt)
		}
		return page, err
	})
	if err != nil {
		return err
	}
	// A deletion may be undone while it is not committed, but not the removal of queues.
	if _, err := s.getState(ctx, protocol.GetStateHeader{Committed: true}); err != nil {
		return err
	}
	deleted, err := s.tables.topics.Replace(all)
	if err != nil {
		return err
	}
	for _, name := range deleted {
		if err := s.state.removeCopied(name, end); err != nil {
			return err
		}
	}
	s.state.newTypes.copied(end)
	if err := s.removeOldQueues(maps.Clone(createdAt), end); err != nil {
		return err
	}
	return s.checkQueueTypes(createdAt, end)
}

// removeOldQueues removes the messages of deleted topics: those that were created again since the last copy, and those that this broker
// has only from the log. createdAt has the physical offsets where the topics of the master begin. end is where the log ended here before
// they were requested.
func (s *slave) removeOldQueues(createdAt map[string]int64, end int64) error {
	maps.DeleteFunc(createdAt, func(name string, at int64) bool {
		c := s.tables.topics.Get(name)
		return c == nil || c.Since == at || at > end // the log here has not reached the creation
	})
	for _, q := range s.store.Queues() {
		if t := s.tables.topics; t.Get(q.Topic) == nil && !t.IsSystem(q.Topic) && !protocol.IsLMQ(q.Topic) {
			createdAt[q.Topic] = end
		}
	}
	if len(createdAt) == 0 {
		return nil
	}
	if err := s.store.RemoveOldQueues(createdAt); err != nil {
		return err
	}
	return s.tables.topics.SetSince(createdAt)
}

func (s *slave) copyGroups(ctx context.Context) error {
	all, forbidden := map[string]*protocol.SubscriptionGroupConfig{}, map[string]map[string]int32{}
	err := s.eachPage(ctx, protocol.GetAllSubscriptionGroupConfig, func(first, limit int32, version, after string) header.Encoder {
		return header.Of(&protocol.AllGroupConfigHeader{GroupSeq: &first, MaxGroupNum: &limit, DataVersion: version, After: &after})
	}, func(resp *remoting.Command) (page tablePage, err error) {
		var body protocol.SubscriptionGroupWrapper
		var head protocol.AllGroupConfigResponse
		if err = decodePage(resp, &head, &body); err == nil {
			page = tablePage{len(body.SubscriptionGroupTable), int(head.TotalGroupNum), body.DataVersion, head.Next}
			maps.Copy(all, body.SubscriptionGroupTable)
			maps.Copy(forbidden, body.ForbiddenTable)
		}
		return page, err
	})
	if err != nil {
		return err
	}
	return s.tables.groups.Replace(all, forbidden)
}

// tablePage describes a part of a table.
type tablePage struct {
	entries int
	total   int // entries of the whole table; 0: the response has all of them, as from brokers before 5.3
	version protocol.DataVersion
	next    *string // last name if others follow, otherwise ""; nil: the master is a Java broker
}

// eachPage requests a table in parts, because a large one does not fit into a frame. Each part begins behind the last name of the one before.
// Changes in parts that were copied already come with the log: see copyState. A Java master numbers the entries instead, and starts
// again with the first part if the table changes meanwhile.
func (s *slave) eachPage(ctx context.Context, code int32, head func(first, limit int32, version, after string) header.Encoder, use func(*remoting.Command) (tablePage, error)) error {
	var version protocol.DataVersion
	for first, known, after := 0, "", ""; ; {
		resp, err := s.callWithin(ctx, tableTimeout, &remoting.Command{Code: code, Header: head(int32(first), tablePageSize, known, after)})
		if err != nil {
			return err
		}
		page, err := use(resp)
		if err != nil {
			return fmt.Errorf("decode the response of the master to %s: %w", protocol.CodeName(code), err)
		}
		if page.next != nil {
			if after = *page.next; after == "" {
				return nil
			}
			continue
		}
		if known != "" && !page.version.Equal(version) {
			first = 0
		}
		first += page.entries
		if page.entries == 0 || first >= page.total {
			return nil
		}
		version, known = page.version, string(javajson.Marshal(page.version, javajson.Bare))
	}
}

func decodePage(resp *remoting.Command, head, body any) error {
	if err := header.Decode(resp.Fields, head); err != nil {
		return err
	}
	return javajson.Unmarshal(resp.Body, body)
}
