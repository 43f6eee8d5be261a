// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// This file takes the messages of a send request to their masters.
//
// The messages are divided by broker group, and the groups are served at the same time. A group gets its messages in the
// order of the request, as a series (see package multisend). If one fails, so do the later ones for that group. All
// messages of a message group go to the same broker group, so none of them can overtake one that has failed.

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// groupsAtOnce is the number of broker groups that get the messages of one request at the same time.
const groupsAtOnce = 16

// storeBytes returns the memory that cluster.store needs beside the request, for series and for expanded bodies.
func storeBytes(messages []*outgoing) int {
	if len(messages) == 1 {
		return messages[0].expanded
	}
	total, largest := 0, 0
	for _, m := range messages {
		total += min(m.size(), multisend.MaxBytes)
		largest = max(largest, m.expanded)
	}
	return max(largest, min(total, groupsAtOnce*multisend.MaxBytes))
}

// store sends messages of one topic, and sets their results. It repeats those that can be repeated, as withRoute does.
func (c *cluster) store(ctx context.Context, from netip.AddrPort, messages []*outgoing) {
	atOnce := groupsAtOnce
	if slices.ContainsFunc(messages, func(m *outgoing) bool { return m.expanded > multisend.MaxBytes }) {
		atOnce = 1 // storeBytes counts only one such body.
	}
	var failed []string // the broker groups at which earlier attempts have failed
	var last error
	err := c.withRoute(ctx, messages[0].topic, func(r *topicRoute) error {
		parallel.Each(atOnce, c.divide(r, messages, failed), func(_ int, list []*outgoing) {
			c.storeInOrder(ctx, r, from, list, slices.Contains(failed, list[0].broker))
		})
		var again []*outgoing
		last = nil
		for _, m := range messages {
			if m.err == nil || !repeatable(m.err) {
				continue
			}
			again, last = append(again, m), m.err
			if !slices.Contains(failed, m.broker) {
				failed = append(failed, m.broker)
			}
		}
		messages = again
		return last
	})
	if !errors.Is(err, last) { // The route could not be read.
		for _, m := range messages {
			m.err = err
		}
	}
}

// divide chooses the queue of each message, and returns a list of messages for each broker group. It sets the error of
// a message that has no queue.
func (c *cluster) divide(r *topicRoute, messages []*outgoing, failed []string) (lists [][]*outgoing) {
	for _, m := range messages {
		m.broker, m.header.QueueID, m.err = c.queueFor(r, m, failed)
		if m.err != nil {
			continue
		}
		if i := slices.IndexFunc(lists, func(list []*outgoing) bool { return list[0].broker == m.broker }); i >= 0 {
			lists[i] = append(lists[i], m)
		} else {
			lists = append(lists, []*outgoing{m})
		}
	}
	return lists
}

// queueFor returns the queue for a message. failed holds the groups of earlier attempts.
func (c *cluster) queueFor(r *topicRoute, m *outgoing, failed []string) (broker string, id int32, err error) {
	var ok bool
	switch {
	case m.key != "":
		broker, id, ok = r.queueOfKey(m.key)
	case r.dedup != nil:
		home := c.homes.Of(r.dedup, r.dedup.Identity(m.id, m.keys), time.Now())
		if broker, id, ok = r.queueAt(func(g *brokerGroup) bool { return g.name == home }, r.turns.next); !ok && home != "" {
			return "", 0, fmt.Errorf("%w: broker group %s, which has the deduplication window for this message, has no master", remoting.ErrNotSent, home)
		}
	default:
		broker, id, ok = r.nextQueue(failed)
	}
	if !ok {
		return "", 0, errNotWritable
	}
	return broker, id, nil
}

// storeInOrder sends messages to their common broker group, and sets their results. The first message that fails and all
// later ones get the same error. failedBefore is true if an earlier attempt has failed at this group.
func (c *cluster) storeInOrder(ctx context.Context, r *topicRoute, from netip.AddrPort, list []*outgoing, failedBefore bool) {
	b, err := c.master(ctx, r, list[0].topic, list[0].broker)
	maybeStored, declined := false, false
	for err == nil && len(list) > 0 {
		n := 0
		if series := firstSeries(list); len(series) > 1 && !declined {
			n, maybeStored, err = sendSeries(ctx, b, from, series)
			if protocol.CodeOf(err) == multisend.Declined && !maybeStored { // The master is a Java broker, or is short of memory.
				declined, err = true, nil
			}
		} else {
			m := list[0]
			body := m.storedBody()
			m.sent, err = b.Send(ctx, from, &m.header, body)
			maybeStored = m.sent.MaybeStored
			if err == nil {
				n = 1
			}
		}
		list = list[n:]
	}
	switch {
	case err == nil:
	case repeatable(err) && maybeStored && r.dedup == nil:
		err = refuse(pb.Code_INTERNAL_SERVER_ERROR, "the message may or may not be stored: %s", statusOf(err).Message)
	case errors.Is(err, protocol.ErrTopicFull) && failedBefore: // No other group is left, and waiting does not help.
		status := statusOf(err)
		err = refuse(status.Code, "%s", status.Message)
	}
	for _, m := range list {
		m.err = err
	}
}

// firstSeries returns the beginning of a list that can share a request.
func firstSeries(list []*outgoing) []*outgoing {
	if len(list) == 1 {
		return list
	}
	bytes := 0
	for i, m := range list {
		bytes += m.size()
		part := multisend.Message{Properties: m.header.Properties}
		if i == multisend.MaxMessages || bytes > multisend.MaxBytes || !part.Mergeable() {
			return list[:i]
		}
	}
	return list
}

// size returns the most bytes that the message takes in a series.
func (o *outgoing) size() int {
	part := multisend.Message{Properties: o.header.Properties}
	return part.Size() + max(len(o.body), o.expanded)
}

// sendSeries sends messages in one request, and sets the results of the first n, which have succeeded. An error concerns
// the next message. maybeStored reports whether that message or a later one may be stored nevertheless.
func sendSeries(ctx context.Context, b Broker, from netip.AddrPort, series []*outgoing) (n int, maybeStored bool, err error) {
	parts := make([]multisend.Message, len(series))
	for i, m := range series {
		body, h := m.storedBody(), &m.header
		parts[i] = multisend.Message{QueueID: h.QueueID, SysFlag: h.SysFlag, BornTimestamp: h.BornTimestamp, Properties: h.Properties, Body: body}
	}
	first := &series[0].header
	results, maybeStored, err := b.SendSeries(ctx, from, &multisend.Header{ProducerGroup: first.ProducerGroup, Topic: first.Topic}, parts)
	if err != nil {
		return 0, maybeStored, err
	}
	for ; n < len(results) && results[n].Code == protocol.Success; n++ {
		series[n].sent = results[n].Header
	}
	if n == len(results) {
		return n, false, nil
	}
	maybeStored = slices.ContainsFunc(results[n:], func(r multisend.Result) bool { return !r.Header.Refused || r.Header.MaybeStored })
	return n, maybeStored, &protocol.Error{Code: results[n].Code, Remark: results[n].Remark}
}
