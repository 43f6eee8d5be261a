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

// refuseDuplicate returns an error that wraps ErrDuplicate if the broker has dropped o as a duplicate of another
// message. The error text ends with the last argument, which explains the effect on the application.
//
// The broker also reports a duplicate when a retry finds that an earlier attempt of the same send was stored. The
// stored message then has the id of o. That send has succeeded, so refuseDuplicate returns nil.
func refuseDuplicate(op string, o *outgoing, res SendResult, consequence string) *Error {
	if !res.Duplicate || res.ID == o.id {
		return nil
	}
	return &Error{Code: CodeClient, Op: op, Err: fmt.Errorf("%w, %s: %s", ErrDuplicate, res.ID, consequence)}
}

// homeOf computes the name of the broker group that must receive a message and all its duplicates. It uses the message
// keys if the topic deduplicates by key and the message has keys. Otherwise it uses the message id. It returns "" if no
// broker group accepts messages.
func (p *Producer) homeOf(r *route.Route, keys []string, id string) string {
	return p.homes.Of(r, r.Identity(id, strings.Join(keys, message.KeySeparator)), time.Now())
}

// homeFor returns the name of the broker group to which o is sent in a topic with deduplication. That is o.home, if a
// batch send or an asynchronous send has already chosen the group. Otherwise Producer.homeOf chooses. If it finds no
// group, homeFor uses the group of the first writable queue.
func (p *Producer) homeFor(r *route.Route, o *outgoing) string {
	return cmp.Or(o.home, p.homeOf(r, o.keys, o.id), r.Write[0].BrokerName)
}

// repeatDeadline returns the deadline for one attempt to send to a topic whose brokers drop duplicates. If TryTimeout
// is set and retries remain, the attempt ends after TryTimeout, to leave time for a retry. The result is never later
// than the given deadline of the whole send.
func (p *Producer) repeatDeadline(deadline time.Time, retries int) time.Time {
	if try := time.Now().Add(p.cfg.tryTimeout); p.cfg.tryTimeout > 0 && retries > 0 && try.Before(deadline) {
		return try
	}
	return deadline
}

// homeQueue chooses a writable queue of the given broker group, by round robin. It never chooses another group, because
// only the group that has stored a message can recognize a retry as a duplicate.
//
// The route may show no writable queue in that group, for example during a failover. The result then has the queue id
// protocol.AnyQueue. If the attempt reaches a master of the group, that master chooses the queue. Otherwise the attempt
// fails, and the caller can retry at the same group.
func (p *Producer) homeQueue(r *route.Route, home string) Queue {
	q := p.rotation.next(r.Topic, r.Write, func(broker string) bool { return broker == home })
	if q.BrokerName != home {
		q.BrokerName, q.QueueID = home, protocol.AnyQueue
	}
	return queueOf(q)
}

// sendDeduplicated sends o to the queue q of a topic whose brokers drop duplicates. If q is the zero Queue, it uses any
// queue of the broker group that Producer.homeFor selects for the message.
//
// All retries go to the same broker group, which drops duplicates. So the send is retried even if a failed attempt may
// have stored the message. While the broker group cannot be reached or has no master, the retries continue until the
// deadline, unless SendRetries is 0.
func (p *Producer) sendDeduplicated(ctx context.Context, deadline time.Time, o *outgoing, r *route.Route, q Queue) (SendResult, *Error) {
	home := ""
	if q == (Queue{}) {
		home = p.homeFor(r, o)
	}
	var last *Error
	maybeStored, attempts := false, 0
	for retries := p.cfg.retriesOf(o); ; r = p.recentRoute(ctx, deadline, r) {
		if home != "" {
			q = o.nextQueue(func() Queue { return p.homeQueue(r, home) })
		}
		res, err := p.sendOnce(ctx, p.repeatDeadline(deadline, retries), o, r, q)
		if err == nil || err.Result != nil {
			return res, err
		}
		attempts++
		maybeStored = maybeStored || err.MaybeStored
		// Choose the error to return if all attempts fail. Normally that is the newest error. But keep the previous
		// error if this attempt timed out before its request was sent (CodeTimeout without MaybeStored). Such a timeout
		// only means that no time was left to connect. The previous error shows the real cause.
		if last == nil || err.Code != CodeTimeout || err.MaybeStored {
			last = err
		}
		if !err.retryable() || retries == 0 || !waitForMaster(ctx, deadline) {
			break
		}
		// While the broker is unreachable or unavailable, keep trying until the deadline, and do not count the
		// attempts. The master may have failed, and a few retries could be used up before the failover ends. The send
		// must wait for the new master, because another broker group could not recognize a duplicate.
		if !err.isNetwork() && !err.unreachable() && int32(err.Code) != protocol.ServiceNotAvailable {
			retries--
		}
	}
	last.MaybeStored = maybeStored
	if attempts > 1 {
		last.Op = fmt.Sprintf("send to topic %s, failed %d times, last attempt: %s", o.topic, attempts, last.Op)
	}
	return SendResult{}, last
}

// splitByHome divides part.messages into one batchPart for each broker group that must receive some of them. If a topic
// deduplicates by key, messages with the same keys must reach the same group, so that it can drop duplicates.
//
// The messages stay together if the topic does not deduplicate by key, or if their queue has already been chosen.
func (p *Producer) splitByHome(r *route.Route, part batchPart, batch []*Message) []batchPart {
	if !r.DedupByKey || part.queue != (Queue{}) {
		return []batchPart{part}
	}
	var parts []batchPart
	index := map[string]int{}
	for _, i := range part.messages {
		// Messages without keys get no broker group yet (""). Their group is chosen later, from their message ids.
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

// setPlace updates r with the queue and the offset that the broker has reported in p.
//
// A duplicate is not stored, so p describes the original message instead. r.ID then becomes the id of the original
// message, if the broker has reported that id.
func (r *SendResult) setPlace(p protocol.SentPlace) {
	r.ID, r.Queue.ID, r.Offset, r.Duplicate = cmp.Or(p.FirstID, r.ID), int(p.QueueID), p.QueueOffset, p.Duplicate
}

// setPlaces corrects the results of a batch in which the broker has found duplicates. A duplicate gets the queue and
// the offset of its original message, so the broker reports these separately for each message of the batch. places[i]
// is the report for message i of the request, and setPlaces copies it to results[indexes[i]].
//
// For a batch without duplicates, "places" is empty and setPlaces does nothing. The offsets of such a batch are
// consecutive, so the broker reports only the first one.
func setPlaces(results []SendResult, indexes []int, places []protocol.SentPlace) {
	if len(places) != len(indexes) {
		return
	}
	for i, at := range indexes {
		results[at].setPlace(places[i])
	}
}
