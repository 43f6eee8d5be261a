// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"bufio"
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// endLists is like endsByTopic, with lists that are sorted by queue id. A map for each idle lite topic would need three times the memory.
type endLists map[string][]numberedEnd

type numberedEnd struct {
	id int32
	queueEnd
}

func (m endLists) search(topic string, id int32) (i int, found bool) {
	return slices.BinarySearchFunc(m[topic], id, func(end numberedEnd, id int32) int { return cmp.Compare(end.id, id) })
}

// apply replaces the topics that are in an encoded endsByTopic. null removes a topic.
func (m endLists) apply(content []byte) error {
	return javajson.EachMember(content, func(key, value []byte) error {
		var ends map[int32]queueEnd
		err := javajson.Unmarshal(value, &ends)
		topic := string(key)
		delete(m, topic)
		for _, id := range slices.Sorted(maps.Keys(ends)) {
			m[topic] = append(m[topic], numberedEnd{id, ends[id]})
		}
		return err
	})
}

// appendMember appends a topic as a member of an encoded endsByTopic.
func (m endLists) appendMember(b []byte, topic string) []byte {
	b = append(javajson.Append(b, topic, javajson.Standard), ':')
	if m[topic] == nil {
		return append(b, "null"...)
	}
	ends := map[int32]queueEnd{}
	for _, end := range m[topic] {
		ends[end.id] = end.queueEnd
	}
	return javajson.Append(b, ends, javajson.Standard)
}

// endsFile holds the queue ends, and saves their changes. It is guarded by queueEnds.mu.
type endsFile struct {
	byTopic endLists
	unsaved map[string]struct{} // topics
	path    string
	file    *statefile.Table
}

func (f *endsFile) init(s *State) {
	f.byTopic, f.unsaved, f.path = endLists{}, map[string]struct{}{}, filepath.Join(s.d.Dir, queueEndsFile)
	f.file = statefile.NewTable(statefile.TableOptions{FS: s.d.FS, Path: f.path, Logger: s.log, Strict: true, Encode: f.encode, AllowJournal: s.AllowJournal})
}

func (f *endsFile) encode(w *bufio.Writer) error {
	b := []byte{'{'}
	for i, topic := range slices.Sorted(maps.Keys(f.byTopic)) {
		if i > 0 {
			b = append(b, ',')
		}
		b = f.byTopic.appendMember(b, topic)
		if _, err := w.Write(b); err != nil {
			return err
		}
		b = b[:0]
	}
	_, err := w.Write(append(b, '}'))
	return err
}

// get returns the end of a queue, or the zero value.
func (f *endsFile) get(topic string, id int32) queueEnd {
	if i, found := f.byTopic.search(topic, id); found {
		return f.byTopic[topic][i].queueEnd
	}
	return queueEnd{}
}

func (f *endsFile) set(topic string, id int32, end queueEnd) {
	list := f.byTopic[topic]
	if i, found := f.byTopic.search(topic, id); found {
		list[i].queueEnd = end
	} else {
		list = slices.Insert(list, i, numberedEnd{id, end})
	}
	f.replace(topic, list)
}

// replace sets all ends of a topic.
func (f *endsFile) replace(topic string, list []numberedEnd) {
	if len(list)+len(f.byTopic[topic]) == 0 {
		return
	}
	if f.byTopic[topic], f.unsaved[topic] = list, struct{}{}; len(list) == 0 {
		delete(f.byTopic, topic)
	}
}

func (e *queueEnds) load() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	f := &e.ends
	if _, err := f.file.Load(f.byTopic.apply, f.byTopic.apply); err != nil {
		e.s.log.Warn("the file of queue ends is damaged, and is rebuilt from the consume queues", "file", f.path, "err", err)
		clear(f.byTopic)
		f.file.Replaced()
	}
	return nil
}

func (e *queueEnds) flush() error { return e.save(e.ends.file.Flush) }

func (e *queueEnds) close() error { return e.save(e.ends.file.Complete) }

func (e *queueEnds) save(write func() error) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	f := &e.ends
	for topic := range f.unsaved {
		f.file.Append(append(f.byTopic.appendMember([]byte{'{'}, topic), '}'))
	}
	f.unsaved = map[string]struct{}{}
	if err := write(); err != nil {
		return fmt.Errorf("save the ends of idle queues: %w", err)
	}
	return nil
}

func (e *queueEnds) backup(b *Backup) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.ends.byTopic) > 0 {
		b.Files[queueEndsFile] = statefile.Encoded(e.ends.encode)
	}
}
