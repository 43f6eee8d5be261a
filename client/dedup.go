// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

// Sends to topics with a deduplication window. All attempts go to one broker group, whose window drops what it has already.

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

// ErrDuplicate is wrapped by the error of [Producer.SendInTransaction] and [Producer.Request] if the topic's
// deduplication window already contains a message with the same keys. The new message was not stored. The other
// send methods return no error in this case, but set [SendResult.Duplicate].
var ErrDuplicate = errors.New("the deduplication window of the topic has a message with the same keys")

// refuseDuplicate returns an error if res describes the message of another send, and not an earlier attempt to send o.
func refuseDuplicate(op string, o *outgoing, res SendResult, consequence string) *Error {
	if !res.Duplicate || res.ID == o.id {
		return nil
	}
	return &Error{Code: CodeClient, Op: op, Err: fmt.Errorf("%w, %s: %s", ErrDuplicate, res.ID, consequence)}
}

// homeOf returns the broker group for a message with keys and an id, or "" if no group accepts messages.
func (p *Producer) homeOf(r *route.Route, keys []string, id string) string {
	return p.homes.Of(r, r.Identity(id, strings.Join(keys, message.KeySeparator)), time.Now())
}

// homeFor returns the broker group that gets all attempts to send o.
func (p *Producer) homeFor(r *route.Route, o *outgoing) string {
	return cmp.Or(o.home, p.homeOf(r, o.keys, o.id), r.Write[0].BrokerName)
}

// repeatDeadline returns the deadline of an attempt that can be repeated at the same broker group.
func (p *Producer) repeatDeadline(deadline time.Time, retries int) time.Time {
	if try := time.Now().Add(p.cfg.tryTimeout); p.cfg.tryTimeout > 0 && retries > 0 && try.Before(deadline) {
		return try
	}
	return deadline
}

// homeQueue returns the next queue of a group. If the group has no master, a send to the queue fails.
func (p *Producer) homeQueue(r *route.Route, home string) Queue {
	q := p.rotation.next(r.Topic, r.Write, func(broker string) bool { return broker == home })
	if q.BrokerName != home {
		q.BrokerName, q.QueueID = home, protocol.AnyQueue
	}
	return queueOf(q)
}

// sendDeduplicated sends o to q, or to the group of its id or keys if q is zero. It repeats the send there, also if the message may have been stored.
// While the group cannot be reached or has no master, it does so until the deadline.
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
		if last == nil || err.Code != CodeTimeout || err.MaybeStored { // no time left to connect: the error before tells more
			last = err
		}
		if !err.retryable() || retries == 0 || !waitForMaster(ctx, deadline) {
			break
		}
		if !err.isNetwork() && !err.unreachable() && int32(err.Code) != protocol.ServiceNotAvailable { // an election takes many attempts
			retries--
		}
	}
	last.MaybeStored = maybeStored
	if attempts > 1 {
		last.Op = fmt.Sprintf("send to topic %s, failed %d times, last attempt: %s", o.topic, attempts, last.Op)
	}
	return SendResult{}, last
}

// splitByHome divides the part of a batch by the groups of its keys, if these count.
func (p *Producer) splitByHome(r *route.Route, part batchPart, batch []*Message) []batchPart {
	if !r.DedupByKey || part.queue != (Queue{}) {
		return []batchPart{part}
	}
	var parts []batchPart
	index := map[string]int{}
	for _, i := range part.messages {
		home := "" // that of the batch's ids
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

// setPlace changes the result of a message in a send that contained duplicates.
func (r *SendResult) setPlace(p protocol.SentPlace) {
	r.ID, r.Queue.ID, r.Offset, r.Duplicate = cmp.Or(p.FirstID, r.ID), int(p.QueueID), p.QueueOffset, p.Duplicate
}

// setPlaces changes the results of a batch, at the given indexes, if it contained duplicates.
func setPlaces(results []SendResult, indexes []int, places []protocol.SentPlace) {
	if len(places) != len(indexes) {
		return
	}
	for i, at := range indexes {
		results[at].setPlace(places[i])
	}
}
