// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

// This file sends messages to topics that have a deduplication window: a period in which brokers store a repeated
// message only once.
//
// A broker group (a master and its slaves) recognizes only the messages that it has stored itself. All attempts to send
// a message therefore go to the same broker group, which the code calls the home of the message.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrDuplicate means that the broker did not store a message, because the topic deduplicates messages and has recently
// stored one with the same keys. The errors of [Producer.SendInTransaction] and [Producer.Request] wrap it. The other
// send methods return no error for a duplicate, but set [SendResult.Duplicate].
var ErrDuplicate = errors.New("the deduplication window of the topic has a message with the same keys")

// refuseDuplicate returns an error that wraps ErrDuplicate if the broker has dropped the message o as a duplicate of
// another message with the same keys. res is the result of sending o.
//
// The text in consequence is appended to the error, for example "this request was not stored, and gets no reply".
func refuseDuplicate(op string, o *outgoing, res SendResult, consequence string) *Error {
	// For a duplicate, res.ID is the id of the message that was stored first. If that is the id of o itself, an earlier
	// attempt has stored o, and the broker has only dropped a retry.
	if !res.Duplicate || res.ID == o.id {
		return nil
	}
	return &Error{Code: CodeClient, Op: op, Err: fmt.Errorf("%w, %s: %s", ErrDuplicate, res.ID, consequence)}
}

// homeOf returns the name of the broker group that must receive a message and all its duplicates. It returns "" if no
// broker group accepts messages.
//
// If the topic deduplicates by key and the message has keys, the keys determine the group. Otherwise id does.
func (p *Producer) homeOf(r *route.Route, keys []string, id string) string {
	return p.homes.Of(r, r.Identity(id, strings.Join(keys, message.KeySeparator)), time.Now())
}

// homeFor returns the name of the broker group to which all attempts to send o must go, so that this group can
// recognize duplicates. It takes the first of these that exists:
//  1. The group that SendAsync or a batch has already chosen (o.home).
//  2. The group that the message's keys or id determine.
//  3. The group of the topic's first writable queue.
func (p *Producer) homeFor(r *route.Route, o *outgoing) string {
	return cmp.Or(o.home, p.homeOf(r, o.keys, o.id), r.Write[0].BrokerName)
}

// dedupTryDeadline returns the deadline for one attempt to send to a topic whose brokers drop duplicates. The attempt
// normally ends after TryTimeout, to leave time for a retry. The last attempt may use all the time up to the deadline
// of the whole send.
func (p *Producer) dedupTryDeadline(deadline time.Time, retries int) time.Time {
	if try := time.Now().Add(p.cfg.tryTimeout); p.cfg.tryTimeout > 0 && retries > 0 && try.Before(deadline) {
		return try
	}
	return deadline
}

// homeQueue chooses a writable queue of the given broker group, by round robin. It never chooses another broker group,
// because only the brokers that have stored a message can recognize a retry as a duplicate.
func (p *Producer) homeQueue(r *route.Route, home string) Queue {
	q := p.rotation.next(r.Topic, r.Write, func(broker string) bool { return broker == home })
	// The route may list no writable queue of the requested broker group, for example during a failover. Round robin
	// has then chosen a queue of another group. Send to the requested group anyway, and let its master choose a queue.
	// If that group has no master, the attempt fails and can be retried.
	if q.BrokerName != home {
		q.BrokerName, q.QueueID = home, protocol.AnyQueue
	}
	return queueOf(q)
}

// sendDeduplicated sends o to the queue q of a topic whose brokers drop duplicates. If q is the zero Queue, it uses any
// queue of the broker group that Producer.homeFor selects.
//
// All retries go to the same broker group, which drops duplicates. So it is safe to retry even if a failed attempt may
// have stored the message.
func (p *Producer) sendDeduplicated(ctx context.Context, deadline time.Time, o *outgoing, r *route.Route, q Queue) (SendResult, *Error) {
	home := ""
	if q == (Queue{}) {
		home = p.homeFor(r, o)
	}
	var last *Error
	maybeStored, attempts := false, 0
	for retries := p.cfg.retries; ; r = p.recentRoute(ctx, deadline, r) {
		if home != "" {
			q = o.nextQueue(func() Queue { return p.homeQueue(r, home) })
		}
		res, err := p.sendOnce(ctx, p.dedupTryDeadline(deadline, retries), o, r, q)
		if err == nil || err.Result != nil {
			return res, err
		}
		attempts++
		maybeStored = maybeStored || err.MaybeStored
		// Remember the newest error, to return it if all attempts fail.
		//
		// The exception is a timeout before the request was sent (CodeTimeout with MaybeStored false). It only shows
		// that the send ran out of time. It must not replace an earlier error, which shows the real cause.
		if last == nil || err.Code != CodeTimeout || err.MaybeStored {
			last = err
		}
		if !err.retryable() || retries == 0 || !waitForMaster(ctx, deadline) {
			break
		}
		// The master may have failed, and electing a new one can take longer than a few retries. The send cannot switch
		// to another broker group, which would not recognize a duplicate. So keep trying until the deadline: a network
		// error, a timeout or an unavailable broker does not use up a retry.
		unavailable := err.Code == CodeNotAvailable && !err.Is(protocol.ErrTopicFull)
		if !err.isNetwork() && !err.unreachable() && !unavailable {
			retries--
		}
	}
	last.MaybeStored = maybeStored
	if attempts > 1 {
		last.Op = fmt.Sprintf("send to topic %s, failed %d times, last attempt: %s", o.topic, attempts, last.Op)
	}
	return SendResult{}, last
}

// splitByHome splits part into one batchPart for each broker group that must receive some of its messages. It does so
// only if the topic deduplicates by key and the messages may go to any queue. Otherwise it returns the part unchanged.
func (p *Producer) splitByHome(r *route.Route, part batchPart, batch []*Message) []batchPart {
	if !r.DedupByKey || part.queue != (Queue{}) {
		return []batchPart{part}
	}
	var parts []batchPart
	index := map[string]int{}
	for _, i := range part.messages {
		// home is the broker group that must receive the message. Equal keys give the same home, so that one group sees
		// both a message and its duplicate.
		//
		// For a message without keys, home stays "". Its broker group is chosen later, when it is sent.
		home := ""
		if len(batch[i].Keys) > 0 {
			home = p.homeOf(r, batch[i].Keys, "")
		}
		at, found := index[home]
		if !found {
			at, index[home] = len(parts), len(parts)
			parts = append(parts, batchPart{batchKey: part.batchKey, home: home})
		}
		parts[at].messages = append(parts[at].messages, i)
	}
	return parts
}

// setPlace sets the queue id and the offset of r to the values that the broker has reported in p.
//
// If the broker has dropped the message as a duplicate, these values belong to the original message. r then also gets
// the id of the original, if p contains it.
func (r *SendResult) setPlace(p protocol.SentPlace) {
	r.ID, r.Queue.ID, r.Offset, r.Duplicate = cmp.Or(p.FirstID, r.ID), int(p.QueueID), p.QueueOffset, p.Duplicate
}

// setPlaces corrects the results of a batch request that contained duplicates.
//
// The messages of a request normally get consecutive offsets. A duplicate breaks that sequence, because it gets the
// queue id and the offset of the original message. The broker then reports these values for each message: places[i]
// belongs to results[indexes[i]].
func setPlaces(results []SendResult, indexes []int, places []protocol.SentPlace) {
	// Without duplicates, the broker reports only the first offset, and places is empty.
	if len(places) != len(indexes) {
		return
	}
	for i, at := range indexes {
		results[at].setPlace(places[i])
	}
}
