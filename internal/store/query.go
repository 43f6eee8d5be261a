// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// QueryResult is the result of a query by key.
type QueryResult struct {
	Records            []byte // in the order of the log
	Count              int
	LastTimestamp      int64 // of the index: indexLastUpdateTimestamp
	LastPhysicalOffset int64 // indexLastUpdatePhyoffset
	AllFrom            int64 // physical offset from which on all messages with the key were found; math.MaxInt64: unknown
	Topics             int   // number of topics that were searched
	More               bool  // a limit ended the query: older messages may have the key, too
}

// Limits of one query. The newest messages are found first.
const (
	queryBytes = 15 << 20        // size of the result: it must fit into one response
	queryReads = 64 << 20        // bytes that are read to find it
	queryTime  = 3 * time.Second // then the query returns what it has found: the client has given up
)

// keySearch finds messages by key or by tags in the key index, and reads them from the log.
type keySearch struct {
	cfg          *atomic.Pointer[Config]
	log          *commitlog.Log
	queues       *queueTable
	index        *indexer // nil if the key index is disabled
	recordReader *recordReader
}

// Query returns the newest messages of a topic with a key or unique key that were stored in [begin, end], ms: at most most
// messages and 15 MiB, but always one if there is one. If ctx ends, it returns what it has found. If ctx has a budget.Reservation,
// Query waits for memory before it reads the messages; the error may wrap budget.ErrNoMemory.
func (k *keySearch) Query(ctx context.Context, topic, key string, most int, begin, end int64) (QueryResult, error) {
	return k.QueryBefore(ctx, topic, key, most, begin, end, math.MaxInt64)
}

// QueryBefore is like Query for the messages before a physical offset. That of the first record of a result continues the query.
func (k *keySearch) QueryBefore(ctx context.Context, topic, key string, most int, begin, end, before int64) (QueryResult, error) {
	return k.query(ctx, []string{topic}, search{key: key, most: most, begin: begin, end: end, before: before})
}

// QueryTopics is like Query for several topics, with at most most messages of each. If the time or the size of the result is used up,
// it does not search the last ones.
func (k *keySearch) QueryTopics(ctx context.Context, topics []string, key string, most int, begin, end int64) (QueryResult, error) {
	return k.query(ctx, topics, search{key: key, most: most, begin: begin, end: end, before: math.MaxInt64})
}

// QueryTags returns the newest messages of a topic with these tags. It finds only messages that were stored with
// tagsIndexEnable.
func (k *keySearch) QueryTags(ctx context.Context, topic, tags string, most int, begin, end int64) (QueryResult, error) {
	return k.query(ctx, []string{topic}, search{key: tags, tags: true, most: most, begin: begin, end: end, before: math.MaxInt64})
}

func (k *keySearch) query(ctx context.Context, topics []string, q search) (QueryResult, error) {
	res := QueryResult{AllFrom: math.MaxInt64}
	if k.index == nil {
		return res, nil
	}
	confirmed := k.log.Confirmed()
	if err := k.index.catchUp(); err != nil {
		return res, err
	}
	caughtUp := k.index.pos.Load() >= confirmed
	res.LastTimestamp, res.LastPhysicalOffset = k.index.x.Last()
	q.most = min(q.most, int(k.cfg.Load().Limits.QueryMatches))
	if q.most <= 0 || q.key == "" {
		return res, nil
	}
	walk, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	q.keys = k
	q.ctx = walk
	complete := true
	for _, topic := range topics {
		if walk.Err() != nil || q.answer > queryBytes || q.read >= queryReads {
			complete = false
			break
		}
		all, err := q.topic(topic)
		if err != nil {
			return res, fmt.Errorf("query by key: %w", err)
		}
		complete = complete && all
		res.Topics++
	}
	res.More = !complete
	if caughtUp && complete {
		res.AllFrom = k.index.from.Load()
	}
	if err := budget.FromContext(ctx).GrowOrWait(walk, q.size); err != nil {
		return res, err
	}
	res.Records = slices.Grow(res.Records, q.size)
	slices.Sort(q.found)
	var r message.Record
	for _, physical := range q.found {
		if ctx.Err() != nil {
			break
		}
		records, err := k.recordReader.readRecord(res.Records, physical, &r, false)
		if err != nil {
			continue // removed meanwhile
		}
		res.Records = records
		res.Count++
	}
	return res, nil
}

// search is the state of a query.
type search struct {
	keys       *keySearch
	ctx        context.Context
	key        string
	tags       bool
	most       int // messages of a topic
	begin, end int64
	before     int64 // physical offset

	found        []int64 // physical offsets
	answer, read int     // bytes
	size         int     // bytes of the records in found
	scratch      []byte
}

// topic finds the messages of one topic. all reports whether these are all that the index has.
func (q *search) topic(topic string) (all bool, err error) {
	k := q.keys
	var r message.Record
	before := len(q.found)
	last := int64(-1) // the last message examined; it may be found by several keys
	topicStart, _ := k.queues.topicStart(topic)
	first := max(k.log.Min(), topicStart) // older messages are gone
	passed, unreadable := false, false    // first; a message that may have the key
	all, err = k.index.x.Query([]byte(topic), []byte(q.key), q.tags, q.begin, q.end, func() bool { return q.ctx.Err() == nil }, func(physical int64) bool {
		if physical >= q.before || physical == last || slices.Contains(q.found[before:], physical) {
			return true
		}
		if physical < first {
			passed = true
			return false
		}
		last = physical
		var err error
		if q.scratch, err = k.log.ReadWithoutBody(q.scratch[:0], physical, &r); err != nil {
			unreadable = true
			return physical >= k.log.Min()
		}
		q.read += len(q.scratch)
		if string(r.Topic) == topic && r.StoreTimestamp >= q.begin && r.StoreTimestamp <= q.end && matches(r.Properties, q.key, q.tags) {
			if q.answer += int(r.Size); q.answer > queryBytes && len(q.found) > 0 {
				return false
			}
			q.found, q.size = append(q.found, physical), q.size+int(r.Size)
		}
		return len(q.found)-before < q.most && q.read < queryReads
	})
	return (all || passed) && !unreadable, err
}

// matches reports whether a message has the key or, if tags, these tags.
func matches(properties []byte, key string, tags bool) bool {
	if tags {
		value, _ := message.FindProperty(properties, message.PropTags)
		return string(value) == key
	}
	return hasKey(properties, key)
}

// hasKey reports whether a message has the key, as its unique key or in KEYS.
func hasKey(properties []byte, key string) bool {
	if unique, ok := message.FindProperty(properties, message.PropUniqueKey); ok && string(unique) == key {
		return true
	}
	keys, _ := message.FindProperty(properties, message.PropKeys)
	for len(keys) > 0 {
		one, rest, _ := bytes.Cut(keys, []byte{' '})
		if string(one) == key {
			return true
		}
		keys = rest
	}
	return false
}
