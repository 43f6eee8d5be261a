// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/keyindex"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// QueryResult is the result of a query by message key.
type QueryResult struct {
	Records []byte // holds the records that were found, in the order of the log
	Count   int
	// LastTimestamp is the store time of the newest indexed message. RocketMQ calls it indexLastUpdateTimestamp.
	LastTimestamp int64
	// LastPhysicalOffset is the position of the newest indexed message. RocketMQ calls it indexLastUpdatePhyoffset.
	LastPhysicalOffset int64
	// AllFrom says which part of the log was searched completely: the result has every match at or above this physical
	// offset. Older matches may be missing, because they may have been stored while the key index was turned off.
	//
	// AllFrom is math.MaxInt64 if no part is known to be complete, for example because the query has reached its limit
	// on count, size or time.
	AllFrom int64
	Topics  int  // is the number of topics that were searched
	More    bool // is true if matches may be missing, because the query hit a limit or an unreadable record
}

// These constants limit one query. A query finds the newest messages first, so a limit cuts off the oldest messages.
const (
	queryBytes = 15 << 20        // limits the size of the result, which must fit into one response
	queryReads = 64 << 20        // limits the bytes that are read from the log to find the result
	queryTime  = 3 * time.Second // limits the duration, because a client gives up after this time
)

// keySearch finds messages by key or by tags in the key index, and reads them from the log.
type keySearch struct {
	cfg          *vsync.Pointer[Config]
	log          *commitlog.Log
	queues       *queueTable
	index        *indexer // nil if the key index is disabled
	recordReader *recordReader
	repairer     *Repairer
}

// QueryBefore returns the newest messages of a topic that have the given key, either as a message key or as their unique id
// (the producer's message id). It finds only messages whose store time in milliseconds lies in [begin, end].
//
// The result has at most maxCount messages and 15 MiB. The newest match is returned even if it alone exceeds that size.
// If ctx ends before the search is complete, QueryBefore stops, and sets QueryResult.More.
//
// QueryBefore finds a message immediately after it was sent. But if the key index is more than 64 MiB behind the log, QueryBefore
// does not wait for the index, and may miss the newest messages.
//
// QueryBefore reserves the memory for the result in the budget.Reservation of ctx, if there is one. It waits while no memory
// is free. If the wait fails, the error may wrap budget.ErrNoMemory.
//
// It searches only the log, below the physical offset beforeOffset. To page from newer to older messages, pass the physical
// offset of the first (oldest) record of the previous result.
func (k *keySearch) QueryBefore(
	ctx context.Context, topic, key string, maxCount int, begin, end, beforeOffset int64,
) (QueryResult, error) {
	q := search{key: key, maxCount: maxCount, begin: begin, end: end, before: beforeOffset}
	return k.query(ctx, []string{topic}, q)
}

// QueryTopics is like QueryBefore for several topics. The limit on the number of messages applies to each topic separately.
// If the query reaches its time limit or its size limit, the remaining topics are not searched.
func (k *keySearch) QueryTopics(
	ctx context.Context, topics []string, key string, maxCount int, begin, end int64,
) (QueryResult, error) {
	return k.query(ctx, topics, search{key: key, maxCount: maxCount, begin: begin, end: end, before: math.MaxInt64})
}

// QueryTags is like QueryBefore, but finds messages by their tags. It finds only messages that were stored while the setting
// tagsIndexEnable was on.
func (k *keySearch) QueryTags(
	ctx context.Context, topic, tags string, maxCount int, begin, end int64,
) (QueryResult, error) {
	q := search{key: tags, tags: true, maxCount: maxCount, begin: begin, end: end, before: math.MaxInt64}
	return k.query(ctx, []string{topic}, q)
}

// maxQueryAttempts limits how many times one query searches the key index. A search is repeated if it finds the index
// damaged, or if the index is rebuilt during the search.
const maxQueryAttempts = 8

// query searches the given topics. It repeats the search in two cases, because messages may have been missed:
//   - The search has found the key index damaged. The index is rebuilt before the next attempt.
//   - Another goroutine has rebuilt the index during the search.
//
// After maxQueryAttempts attempts, query gives up and returns an error.
func (k *keySearch) query(ctx context.Context, topics []string, q search) (QueryResult, error) {
	if k.index == nil {
		return QueryResult{AllFrom: math.MaxInt64}, nil
	}
	memory := budget.FromContext(ctx)
	for range maxQueryAttempts {
		rebuilds := k.index.awaitRemoval()
		res, err := k.queryOnce(ctx, topics, q)
		if errors.Is(err, keyindex.ErrDamaged) {
			err = k.index.rebuildDamaged()
		} else if err == nil && k.index.rebuilds.Load() == rebuilds {
			return res, nil
		}
		if err != nil {
			return res, err
		}
		memory.Shrink(len(res.Records))
	}
	return QueryResult{AllFrom: math.MaxInt64}, fmt.Errorf("query by key: %w", errRepairing)
}

// completeIndex adds missing records to the key index before a search. Two kinds of records can be missing:
//   - New records that the indexer has not reached yet. completeIndex indexes them only if their total size is at most
//     64 MiB. Otherwise the query would take too long.
//   - Records that the indexer has skipped because they were damaged. completeIndex tries to replace them in the log
//     with copies from other brokers, so that the search can find them.
func (k *keySearch) completeIndex(ctx context.Context) error {
	if err := k.index.catchUp(); err != nil {
		return err
	}
	if _, skipped := k.index.skipped.first(); !skipped {
		return nil
	}
	if err := k.repairer.forClient(func() error { return k.index.skipped.repairAll(ctx, k.repairer) }); err != nil {
		return fmt.Errorf("query by key: %w", err)
	}
	return nil
}

func (k *keySearch) queryOnce(ctx context.Context, topics []string, q search) (QueryResult, error) {
	res := QueryResult{AllFrom: math.MaxInt64}
	confirmed := k.log.Confirmed()
	if err := k.completeIndex(ctx); err != nil {
		return res, err
	}
	caughtUp := k.index.pos.Load() >= confirmed
	res.LastTimestamp, res.LastPhysicalOffset = k.index.x.Last()
	q.maxCount = min(q.maxCount, int(k.cfg.Load().Limits.QueryMatches))
	if q.maxCount <= 0 || q.key == "" {
		return res, nil
	}
	walk, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	q.keys = k
	q.ctx = walk
	complete := true
	for _, topic := range topics {
		if walk.Err() != nil || q.matchedBytes > queryBytes || q.readBytes >= queryReads {
			complete = false
			break
		}
		all, err := q.searchTopic(topic)
		if err != nil {
			return res, fmt.Errorf("query by key: %w", err)
		}
		complete = complete && all
		res.Topics++
	}
	indexedFrom := k.index.from.Load()
	if err := budget.FromContext(ctx).GrowOrWait(walk, q.foundBytes); err != nil {
		return res, err
	}
	res.Records = slices.Grow(res.Records, q.foundBytes)
	slices.Sort(q.found)
	var r message.Record
	for _, physical := range q.found {
		if ctx.Err() != nil {
			break
		}
		records, err := k.recordReader.readRecord(res.Records, physical, &r, false)
		if temporary(err) {
			return res, fmt.Errorf("query by key: %w", err)
		}
		if err != nil {
			continue // The message is lost, or was removed after the search found it.
		}
		res.Records = records
		res.Count++
	}
	res.More = !complete || res.Count < len(q.found)
	if caughtUp && !res.More {
		res.AllFrom = indexedFrom
	}
	return res, nil
}

// temporary reports whether err, an error from reading a record, may go away later, for example when the record has
// been repaired. A temporary error makes the whole query fail. After a permanent error, the query skips the record and
// continues.
func temporary(err error) bool {
	return err != nil && !errors.Is(err, commitlog.ErrNoRecord) && !vfs.DataLost(err)
}

// search holds the conditions of one query by message key or by tags, and the matches that were found so far.
type search struct {
	keys       *keySearch
	ctx        context.Context
	key        string
	tags       bool
	maxCount   int // limits the matches returned for each topic; one query can search several topics
	begin, end int64
	before     int64 // is a physical offset; only messages below it are searched

	found []int64 // holds the physical offsets of the matching records
	// matchedBytes is the total size of all matching records, including one that did not fit into the result. The
	// search stops when this size exceeds 15 MiB (queryBytes). A search of several topics (QueryTopics) then skips the
	// topics that it has not reached yet.
	matchedBytes int
	readBytes    int // counts the bytes that were read from the log
	foundBytes   int // is the total size of the records in found
	scratch      []byte
}

// searchTopic searches one of the query's topics, and adds the matching messages to q.found. It returns true if it has
// found every match that the key index has.
func (q *search) searchTopic(topic string) (all bool, err error) {
	k := q.keys
	var r message.Record
	before := len(q.found)
	// The index can return a record twice, if two of its keys have the same hash. The search skips the duplicate by
	// remembering the physical offset of the record that it read last.
	lastRead := int64(-1)
	firstReadable := max(k.log.Min(), k.queues.HiddenBelow(topic)) // Older messages are expired or purged.
	// The search goes from new to old. Once it reaches an expired or purged message, all remaining messages are expired
	// or purged too. So it can stop there without missing a match.
	reachedExpired := false
	unreadable := false // becomes true if a message that may have the key cannot be read
	// If the callback below cannot read a record because of a temporary error, it saves the error in failure and stops
	// the search. searchTopic then returns that error.
	var failure error
	inTime := func() bool { return q.ctx.Err() == nil }
	all, err = k.index.x.Query([]byte(topic), []byte(q.key), q.tags, q.begin, q.end, inTime, func(physical int64) bool {
		if physical >= q.before || physical == lastRead || slices.Contains(q.found[before:], physical) {
			return true
		}
		if physical < firstReadable {
			reachedExpired = true
			return false
		}
		lastRead = physical
		var err error
		q.scratch, err = k.log.ReadFields(q.scratch[:0], physical, &r)
		if err != nil {
			// The record may be damaged. readRecord tries to repair it, and then reads it again.
			q.scratch, err = k.recordReader.readRecord(q.scratch[:0], physical, &r, false)
		}
		if temporary(err) {
			failure = err
			return false
		}
		if err != nil {
			unreadable = true
			return physical >= k.log.Min()
		}
		q.readBytes += len(q.scratch)
		inPeriod := r.StoreTimestamp >= q.begin && r.StoreTimestamp <= q.end
		kept := physical >= k.queues.Purges()[topic].Below(r.QueueID)
		if string(r.Topic) == topic && inPeriod && kept && matches(r.Properties, q.key, q.tags) {
			q.matchedBytes += int(r.Size)
			if q.matchedBytes > queryBytes && len(q.found) > 0 {
				return false
			}
			q.found = append(q.found, physical)
			q.foundBytes += int(r.Size)
		}
		return len(q.found)-before < q.maxCount && q.readBytes < queryReads
	})
	return (all || reachedExpired) && !unreadable, cmp.Or(err, failure)
}

// matches reports whether a message has the wanted text as its tags (if byTags is true), or as one of its keys.
func matches(properties []byte, want string, byTags bool) bool {
	if byTags {
		value, _ := message.FindProperty(properties, message.PropTags)
		return string(value) == want
	}
	return hasKey(properties, want)
}

// hasKey reports whether the given key equals a message's property UNIQ_KEY, or one word of its property KEYS.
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
