// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// When all messages of a queue have left the log, the log does not show at which offset the queue continues. A broker that builds its queues
// from the log would begin at 0 again, and consumers would skip the new messages. The table of queue ends has these offsets. It needs no
// state records: each later change of a queue is in the log.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// queueEnd says that a queue had reached the offset Next when the log ended at the physical offset At.
type queueEnd struct {
	Next int64 `json:"next"`
	At   int64 `json:"at"`
}

// endsByTopic has queue ends by topic and queue id. It is also the content of the file, and of a page.
type endsByTopic map[string]map[int32]queueEnd

func (m endsByTopic) set(topic string, id int32, end queueEnd) {
	if m[topic] == nil {
		m[topic] = map[int32]queueEnd{}
	}
	m[topic][id] = end
}

// queueEnds is the table.
type queueEnds struct {
	s *State

	mu    sync.Mutex
	ends  endsByTopic
	dirty bool // the file differs

	// Used by State.runCopies only.
	copied bool // the master has the table
	asked  bool // a master without it was asked for its queues
}

const queueEndsFile = "queueEnds.json"

func (s *State) queueEndsTable() Table {
	e := &queueEnds{s: s, ends: endsByTopic{}}
	return Table{
		Name: "queue ends", Kind: "ends", Page: e.page, Restore: e.restore, CaughtUp: e.caughtUp,
		Files: []string{queueEndsFile}, Derived: true, Open: e.load, Flush: e.flush, Cleaned: e.update, RemoveTopic: e.removeTopic,
		Lead: e.continueQueues,
	}
}

func (e *queueEnds) path() string { return filepath.Join(e.s.d.Dir, queueEndsFile) }

func (e *queueEnds) load() error {
	var ends endsByTopic
	content, err := vfs.ReadFile(e.s.d.FS, e.path())
	if err == nil {
		err = javajson.Unmarshal(content, &ends)
	}
	if err == nil {
		maps.Copy(e.ends, ends)
	} else if !errors.Is(err, fs.ErrNotExist) {
		e.s.log.Warn("the file of queue ends is damaged, and is rebuilt from the consume queues", "file", e.path(), "err", err)
		e.dirty = true
	}
	return nil
}

func (e *queueEnds) flush() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.dirty {
		return nil
	}
	if err := vfs.ReplaceFile(e.s.d.FS, e.path(), javajson.Marshal(e.ends, javajson.Standard)); err != nil {
		return fmt.Errorf("save the ends of idle queues: %w", err)
	}
	e.dirty = false
	return nil
}

// update saves the ends of the queues without messages, in case their files are lost.
func (e *queueEnds) update() {
	st := e.s.store
	e.mu.Lock()
	begin, at := st.LogRange()
	for _, q := range st.Queues() {
		if last := st.Local().PhysicalEnd(q.Topic, q.QueueID); last == 0 || last > begin {
			continue
		}
		if next, _ := st.Local().Range(q.Topic, q.QueueID); next > e.ends[q.Topic][q.QueueID].Next {
			e.ends.set(q.Topic, q.QueueID, queueEnd{next, at})
			e.dirty = true
		}
	}
	e.mu.Unlock()
	if err := e.flush(); err != nil {
		e.s.log.Warn("only the consume queues have the offsets of idle queues", "err", err)
	}
}

func (e *queueEnds) removeTopic(name string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.dirty = e.dirty || e.ends[name] != nil
	delete(e.ends, name)
}

// pageQueues is the number of queues in a page, about.
const pageQueues = 20_000

// page returns where the queues begin in the log of the master. A slave without a message of a queue continues there.
func (e *queueEnds) page(after string) (page []byte, next string) {
	st, ends, n := e.s.store, endsByTopic{}, 0
	at := st.LogEnd() // first: a topic may be deleted meanwhile
	queues := slices.DeleteFunc(st.Queues(), func(q store.QueueName) bool { return q.Topic <= after })
	slices.SortFunc(queues, func(a, b store.QueueName) int { return cmp.Compare(a.Topic, b.Topic) })
	for i, q := range queues {
		if n >= pageQueues && q.Topic != queues[i-1].Topic {
			next = queues[i-1].Topic
			break
		}
		if first, _ := st.Local().Range(q.Topic, q.QueueID); first > 0 {
			ends.set(q.Topic, q.QueueID, queueEnd{first, at})
			n++
		}
	}
	return javajson.Marshal(ends, javajson.Standard), next
}

func (e *queueEnds) restore(pages [][]byte) error {
	if e.copied = len(pages) > 0; !e.copied {
		return nil
	}
	all := endsByTopic{}
	for _, page := range pages {
		var part endsByTopic
		if err := javajson.Unmarshal(page, &part); err != nil {
			return fmt.Errorf("decode the queue ends of the master: %w", err)
		}
		maps.Copy(all, part)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ends, e.dirty = all, e.dirty || len(all)+len(e.ends) > 0
	return nil
}

func (e *queueEnds) caughtUp(ctx context.Context, m Master) error {
	if e.copied {
		return e.continueQueues()
	}
	if begin, end := e.s.store.LogRange(); e.asked || begin == 0 && end > 0 {
		return nil
	}
	err := e.ask(ctx, m)
	e.asked = err == nil
	return cmp.Or(err, e.flush())
}

// ask gets the ends of the queues that this broker lacks from a Java master or an earlier release. Their messages may still be on the way, so
// these ends are used only when this broker becomes the master.
func (e *queueEnds) ask(ctx context.Context, m Master) error {
	s := e.s
	_, topics := s.d.Topics.All()
	topics = slices.Clone(topics)
	for _, name := range s.d.Offsets.Topics() {
		if c := s.d.Topics.Get(name); c != nil && protocol.IsLMQ(name) {
			topics = append(topics, c)
		}
	}
	for _, c := range topics {
		name, lacks := c.TopicName, false
		for id := range min(c.Queues(), protocol.MaxQueues) {
			lacks = lacks || s.store.NextOffset(name, id) == 0
		}
		if !lacks {
			continue
		}
		resp, err := m.Call(ctx, requestTimeout, &remoting.Command{Code: protocol.GetTopicStatsInfo, Header: header.Of(&protocol.TopicHeader{Topic: name})})
		if _, refused := errors.AsType[*protocol.Error](err); refused && !protocol.HasCode(err, protocol.SystemBusy) {
			continue
		}
		var stats protocol.TopicStats
		if err == nil {
			err = javajson.Unmarshal(resp.Body, &stats)
		}
		if err != nil {
			return fmt.Errorf("get the offsets of topic %s: %w", name, err)
		}
		e.mu.Lock()
		for q, offsets := range stats.OffsetTable {
			if offsets.MaxOffset > 0 {
				e.ends.set(name, q.QueueID, queueEnd{offsets.MaxOffset, max(s.store.LogEnd(), s.since(name)+1)})
				e.dirty = true
			}
		}
		e.mu.Unlock()
	}
	return nil
}

// continueQueues creates the queues that the store lacks.
func (e *queueEnds) continueQueues() error {
	defer e.update()
	e.mu.Lock()
	defer e.mu.Unlock()
	for name, queues := range e.ends {
		for id, end := range queues {
			if end.At <= e.s.since(name) { // of a deleted topic
				delete(queues, id)
				e.dirty = true
			} else if e.s.d.Topics.Get(name) != nil {
				if err := e.s.store.Local().Continue(name, id, end.Next); err != nil && !errors.Is(err, store.ErrNoTopic) {
					return fmt.Errorf("continue queue %d of topic %s as %s says: %w", id, name, e.path(), err)
				}
			}
		}
	}
	return nil
}
