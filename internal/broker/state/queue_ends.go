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
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// queueEnd says that a queue had reached the offset Next when the log ended at the physical offset At.
type queueEnd struct {
	Next int64 `json:"next"`
	At   int64 `json:"at"`
}

// endsByTopic has queue ends by topic and queue id. It is the content of the file, of a record of its journal, and of a page.
type endsByTopic map[string]map[int32]queueEnd

func (m endsByTopic) set(topic string, id int32, end queueEnd) {
	if m[topic] == nil {
		m[topic] = map[int32]queueEnd{}
	}
	m[topic][id] = end
}

// queueEnds is the table.
type queueEnds struct {
	s     *State
	pager versioned.Pager

	mu   vsync.Mutex
	ends endsFile

	// Used by State.runCopies only.
	copied    bool // the master has the table
	continued bool // the queues of the last copy were created
	asked     bool // a master without it was asked for its queues
}

const queueEndsFile = "queueEnds.json"

func (s *State) queueEndsComponent() Component {
	e := &queueEnds{s: s}
	e.ends.init(s)
	return Component{
		Name: "queue ends", Kind: "ends", Page: e.page, Restore: e.restore, CaughtUp: e.caughtUp,
		Files: []string{queueEndsFile}, Derived: true, Open: e.load, Close: e.close, Flush: e.flush, Cleaned: e.update, RemoveTopic: e.removeTopic,
		Lead: e.continueQueues, Backup: e.backup,
	}
}

// update saves the ends of the queues without messages, in case their files are lost.
func (e *queueEnds) update() {
	st := e.s.store
	e.mu.Lock()
	begin, at := st.LogRange()
	var queues []store.QueueName
	if begin > 0 { // otherwise no message has left the log
		queues = st.Queues()
	}
	for _, q := range queues {
		if last := st.Local().PhysicalEnd(q.Topic, q.QueueID); last == 0 || last > begin {
			continue
		}
		if next, _ := st.Local().Range(q.Topic, q.QueueID); next > e.ends.get(q.Topic, q.QueueID).Next {
			e.ends.set(q.Topic, q.QueueID, queueEnd{next, at})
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
	e.ends.replace(name, nil)
}

// pageQueues is the number of queues in a page, about.
const pageQueues = 20_000

// page returns where the queues begin in the log of the master. A slave without a message of a queue continues there.
func (e *queueEnds) page(after string) (page []byte, next string) {
	st, ends := e.s.store, endsByTopic{}
	at := st.LogEnd() // first: a topic may be deleted meanwhile
	queues := 0
	next = e.pager.Page(after, e.shortenedTopics, func(topic string) (full bool) {
		for _, id := range st.QueueIDs(topic) {
			if first, _ := st.Local().Range(topic, id); first > 0 {
				ends.set(topic, id, queueEnd{first, at})
				queues++
			}
		}
		return queues >= pageQueues
	})
	return javajson.Marshal(ends, javajson.Standard), next
}

// shortenedTopics returns the topic of each queue that has lost its first message.
func (e *queueEnds) shortenedTopics() (topics []string) {
	for _, q := range e.s.store.Queues() {
		if first, _ := e.s.store.Local().Range(q.Topic, q.QueueID); first > 0 {
			topics = append(topics, q.Topic)
		}
	}
	return topics
}

func (e *queueEnds) restore(pages [][]byte) error {
	if e.copied, e.continued = len(pages) > 0, false; !e.copied {
		return nil
	}
	all := endLists{}
	for _, page := range pages {
		if err := all.apply(page); err != nil {
			return fmt.Errorf("decode the queue ends of the master: %w", err)
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(all)+len(e.ends.byTopic) > 0 {
		e.ends.file.Replaced()
	}
	e.ends.byTopic = all
	return nil
}

func (e *queueEnds) caughtUp(ctx context.Context, m Master) error {
	if e.copied {
		return e.completeCopy(ctx, m)
	}
	if begin, end := e.s.store.LogRange(); e.asked || begin == 0 && end > 0 {
		return nil
	}
	err := e.ask(ctx, m)
	e.asked = err == nil
	return cmp.Or(err, e.flush())
}

// completeCopy creates the queues in the table of the master. That table has only what has left the master's log. The log here can begin later,
// because it was first copied from another master. Then queues whose messages all lie in between are missing in both.
func (e *queueEnds) completeCopy(ctx context.Context, m Master) error {
	if !e.continued { // a second attempt must not use the results of ask
		if err := e.continueQueues(); err != nil {
			return err
		}
		e.continued = true
	}
	begin, _ := e.s.store.LogRange()
	if begin == 0 {
		return nil
	}
	if other, err := logBeginAt(ctx, m); err == nil && other >= begin {
		return nil
	}
	return cmp.Or(e.ask(ctx, m), e.flush())
}

// logBeginAt returns the physical offset at which the log of a master begins.
func logBeginAt(ctx context.Context, m Master) (int64, error) {
	resp, err := m.Call(ctx, requestTimeout, &remoting.Command{Code: protocol.GetBrokerRuntimeInfo})
	if err != nil {
		return 0, err
	}
	var info protocol.KVTable
	if err := javajson.Unmarshal(resp.Body, &info); err != nil {
		return 0, err
	}
	return strconv.ParseInt(info.Table["commitLogMinOffset"], 10, 64)
}

// ask gets the ends of the queues of which this broker has had no message. Their messages may still be on the way, so
// these ends are used only when this broker becomes the master.
func (e *queueEnds) ask(ctx context.Context, m Master) error {
	s := e.s
	begin, _ := s.store.LogRange()
	_, topics := s.d.Topics.All()
	topics = slices.Clone(topics)
	for _, name := range s.d.Offsets.Topics() {
		if c := s.d.Topics.Get(name); c != nil && protocol.IsLMQ(name) {
			topics = append(topics, c)
		}
	}
	var queries []RangeQuery
	for _, c := range topics {
		name, lacks := c.TopicName, false
		for id := range min(c.Queues(), protocol.MaxQueues) {
			lacks = lacks || s.store.NextOffset(name, id) == 0 || s.store.Local().PhysicalEnd(name, id) == begin // as after Copier.Continue
		}
		if lacks {
			queries = append(queries, RangeQuery{Topic: name})
		}
	}
	return RangesAt(ctx, m, queries, func(q RangeQuery, ranges []QueueRange, err error) error {
		if isRefusal(err) {
			return nil
		}
		e.mu.Lock()
		defer e.mu.Unlock()
		for _, r := range ranges {
			e.ends.set(q.Topic, r.ID, queueEnd{r.Max, max(s.store.LogEnd(), s.Since(q.Topic)+1)})
		}
		return err
	})
}

// continueQueues creates the queues that the store lacks.
func (e *queueEnds) continueQueues() error {
	defer e.update()
	e.mu.Lock()
	defer e.mu.Unlock()
	for name, all := range e.ends.byTopic {
		since := e.s.Since(name)
		queues := slices.DeleteFunc(all, func(end numberedEnd) bool { return end.At <= since }) // of a deleted topic
		if len(queues) < len(all) {
			e.ends.replace(name, queues)
		}
		if !e.s.d.Topics.Exists(name) {
			continue
		}
		for _, end := range queues {
			if err := e.s.store.Copier().Continue(name, end.id, end.Next); err != nil && !errors.Is(err, store.ErrNoTopic) {
				return fmt.Errorf("continue queue %d of topic %s as %s says: %w", end.id, name, e.ends.path, err)
			}
		}
	}
	return nil
}
