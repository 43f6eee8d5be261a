// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Master is the broker from which compacted queues are fetched. A slave fetches from its master, and a mirror from its
// source. A master that repairs a queue fetches from one of its slaves.
type Master interface {
	// Call sends a request, and blocks until the response arrives. A response code other than SUCCESS is returned as a
	// *protocol.Error.
	Call(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error)
}

const fetchTimeout = 30 * time.Second

// errCompacted ends a fetch that could bring a deleted key back: the replica reads a value, the master removes the value and its tombstone,
// and the replica reads on behind the tombstone.
var errCompacted = errors.New("the master has compacted the queue while it was read")

// errNotKept ends a fetch from a master that does not compact, and has removed messages of the queue. Another broker may still have them.
var errNotKept = errors.New("the master has not kept them: upgrade it, or elect a broker that has them")

// Fetch replaces the segments of the queues that lack messages by the messages of the master. It returns when they are durable.
// A queue whose old messages the master lacks, too, keeps its segments and stays Incomplete.
func (c *Compactor) Fetch(ctx context.Context, m Master) (err error) {
	var names []store.QueueName
	begin, logEnd := c.store.Load().LogRange()
	for name := range c.queues() {
		// If the log has no message of a queue, only the master knows whether there were any.
		if _, end := c.local(name); c.lacks(name) || end == 0 && c.next(name) == 0 && (begin > 0 || logEnd == 0) {
			names = append(names, name)
		}
	}
	var existing map[string]bool
	if len(names) > 0 {
		if err = c.lacksSpace(); err != nil {
			return err
		}
		if existing, err = c.segmentFiles(); err != nil {
			return err
		}
	}
	from, notKept, began := &source{master: m}, map[store.QueueName]bool{}, time.Now()
	for _, name := range names {
		if err := c.fetchQueue(ctx, from, name, existing); errors.Is(err, errNotKept) {
			notKept[name] = true
		} else if err != nil && !errors.Is(err, errDeleted) {
			if protocol.HasCode(err, protocol.TopicNotExist) { // the replica does not know of the deletion yet
				c.d.CopyAgain()
			}
			if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
				c.noteShortage(err, time.Since(began))
			}
			return fmt.Errorf("fetch queue %d of topic %s: %w", name.QueueID, name.Topic, err)
		}
	}
	c.notKept.Store(&notKept)
	c.accepted.Store(true)
	if len(notKept) == 0 { // otherwise the round would ask for the next fetch at once
		background.Notify(c.wake)
	}
	return c.Flush()
}

// fetchQueue fetches one queue. If that fails, it leaves no segments besides the existing ones.
func (c *Compactor) fetchQueue(ctx context.Context, from *source, name store.QueueName, existing map[string]bool) error {
	c.working.Lock()
	defer c.working.Unlock()
	low, end := c.local(name)
	h := protocol.ReadCompactedHeader{Topic: name.Topic, QueueID: name.QueueID, End: low}
	if end == 0 {
		h.End = math.MaxInt64
	}
	w := c.newWriter(name, 0)
	w.reset(logBegin(c.store.Load()))
	defer w.discard(existing)
	count, next, err := from.each(ctx, h, w.add)
	if err != nil {
		return err
	}
	if from.pulls && count > 0 { // pulls have no version. Compaction only removes messages, so an equal number means the same messages
		h.End = next
		again, _, err := from.each(ctx, h, func([]byte, *message.Record) error { return nil })
		if err != nil {
			return err
		}
		if again != count {
			return errCompacted
		}
	}
	if next = max(next, low); next == 0 && w.old == nil {
		return nil
	}
	c.d.Logger.Info("fetched the old messages of a compacted topic", "topic", name.Topic, "queue", name.QueueID, "messages", count)
	return w.commit(next)
}

// source reads queues of a master.
type source struct {
	master Master
	pulls  bool // the master does not know READ_COMPACTED
}

// each calls use for the records in the range of h. It returns their number, and the queue offset up to which it has read.
func (s *source) each(ctx context.Context, h protocol.ReadCompactedHeader, use func([]byte, *message.Record) error) (count, next int64, err error) {
	for version := ""; h.Offset < h.End; {
		head, records, err := s.read(ctx, &h)
		if err != nil {
			return 0, 0, err
		}
		if version != "" && head.Version != version {
			return 0, 0, errCompacted
		}
		for r := new(message.Record); len(records) > 0; records = records[r.Size:] {
			if err := decodeFor(store.QueueName{Topic: h.Topic, QueueID: h.QueueID}, records, r); err != nil {
				return 0, 0, err
			}
			if r.QueueOffset >= h.End {
				break
			}
			if count++; s.pulls {
				setImportedPosition(records, r)
			}
			if err := use(records[:r.Size], r); err != nil {
				return 0, 0, err
			}
		}
		if head.Next <= h.Offset {
			break
		}
		version, h.Offset = head.Version, min(head.Next, h.End)
	}
	return count, h.Offset, nil
}

// decodeFor decodes and checks the first record that another broker has for a queue.
func decodeFor(name store.QueueName, records []byte, r *message.Record) error {
	if _, err := message.DecodeRecord(records, r, true); err != nil {
		return err
	}
	if string(r.Topic) != name.Topic || r.QueueID != name.QueueID || r.QueueOffset < 0 || r.QueueOffset >= store.BeyondLog {
		return fmt.Errorf("found a record of topic %.255q, queue %d, offset %d", r.Topic, r.QueueID, r.QueueOffset)
	}
	return nil
}

func (s *source) read(ctx context.Context, h *protocol.ReadCompactedHeader) (head protocol.ReadCompactedResponse, records []byte, err error) {
	if !s.pulls {
		resp, err := s.master.Call(ctx, fetchTimeout, &remoting.Command{Code: protocol.ReadCompacted, Header: header.Of(h)})
		if err == nil {
			err = header.Decode(resp.Fields, &head)
			return head, resp.Body, err
		}
		if s.pulls = protocol.HasCode(err, protocol.RequestCodeNotSupported); !s.pulls {
			return head, nil, err
		}
	}
	head.Next, records, err = s.pull(ctx, h)
	return head, records, err
}

// pull reads like a consumer, from a Java broker.
func (s *source) pull(ctx context.Context, h *protocol.ReadCompactedHeader) (next int64, records []byte, err error) {
	resp, err := s.master.Call(ctx, fetchTimeout, &remoting.Command{Code: protocol.PullMessage, Header: &protocol.PullRequest{
		Group: []byte(protocol.GroupTools), Topic: []byte(h.Topic), QueueID: h.QueueID, QueueOffset: h.Offset, MaxMessages: readCount,
		SysFlag: protocol.PullSubscription, Subscription: []byte(protocol.SubscribeAll), MaxBytes: math.MaxInt32,
	}})
	switch {
	case protocol.HasCode(err, protocol.PullNotFound):
		return h.Offset, nil, nil
	case protocol.HasCode(err, protocol.PullOffsetMoved): // this master does not compact: its queue begins with its log
		req := &remoting.Command{Code: protocol.GetMinOffset}
		req.Fields.Add("topic", h.Topic)
		req.Fields.Add("queueId", strconv.Itoa(int(h.QueueID)))
		if resp, err = s.master.Call(ctx, fetchTimeout, req); err == nil {
			next, err = strconv.ParseInt(resp.Fields.Text("offset"), 10, 64)
		}
		if err == nil && h.Offset == 0 && next > 0 {
			err = errNotKept
		}
		return next, nil, err
	case err != nil:
		return 0, nil, err
	}
	var head protocol.PullResponse
	err = head.Decode(resp.Fields)
	return head.NextBeginOffset, resp.Body, err
}
