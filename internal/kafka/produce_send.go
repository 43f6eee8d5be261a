// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/admin/numbering"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/transport/bornhost"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/sequence"
)

// producerGroup is the name under which brokers see the sends of all Kafka clients.
const producerGroup = "KAFKA_PRODUCER"

// flush sends the batches of the wave, and fills in their answers. Those for one partition keep their order.
func (p *production) flush() {
	type partition struct {
		topic  string
		number int32
	}
	var lanes [][]*sending
	index := map[partition]int{}
	for _, s := range p.wave {
		if s.request.err != nil {
			s.err = s.request.err
			continue
		}
		key := partition{s.name, s.answer.Partition}
		if _, known := index[key]; !known {
			index[key] = len(lanes)
			lanes = append(lanes, nil)
		}
		lanes[index[key]] = append(lanes[index[key]], s)
	}
	memory := &p.conn.memory
	rest := memory.Used() - p.bytes
	if len(lanes) < len(p.wave) {
		memory.Set(rest + 2*p.bytes) // Batches are copied when they are joined.
	}
	ctx, cancel := p.context()
	defer cancel()
	parallel.Each(backend.Parallel, lanes, func(_ int, lane []*sending) {
		for len(lane) > 0 {
			n := joinable(lane)
			p.sendJoined(ctx, lane[:n])
			lane = lane[n:]
		}
	})
	for _, s := range p.wave {
		p.finish(s)
	}
	memory.Set(rest)
	p.wave, p.bytes = nil, 0
}

// finish completes the answer for a batch, and returns its memory.
func (p *production) finish(s *sending) {
	if s.release != nil {
		s.release()
	}
	if s.request.err != nil {
		return
	}
	call := s.request.call
	s.answer.ErrorCode, s.answer.ErrorMessage = call.Code(s.err, kerr.NotLeaderForPartition), backend.Text(s.err)
	switch {
	case s.err == nil:
		p.conn.server.metrics.produced.Add(float64(s.count))
		call.Actor.Add(activity.Send, []byte(s.topic.Name), int(s.count))
	case s.request.silent: // A closed connection is the only sign of a failure for a producer with acks=0.
		p.conn.fault = refusef("%s with acks=0: %w", call.Request, s.err)
	}
}

// joinable returns how many of the first batches for a partition can be sent as one, which is at least 1.
func joinable(lane []*sending) int {
	for n := 1; n < len(lane); n++ {
		before, s := lane[n-1], lane[n]
		follows := s.first.Epoch == before.first.Epoch && s.first.Number == before.nextNumber()
		if before.err != nil || s.err != nil || s.topic.Numbers != before.topic.Numbers || s.order != before.order || (s.order != nil && !follows) {
			return n
		}
	}
	return len(lane)
}

func (s *sending) nextNumber() int32 { return sequence.Add(s.first.Number, s.count) }

// sendJoined stores some batches that follow each other, and sets the errors of those that are not stored completely.
func (p *production) sendJoined(ctx context.Context, batches []*sending) {
	first, last := batches[0], batches[len(batches)-1]
	mayOvertake := first.order != nil && !first.order.arrived(first.first)
	if first.err != nil {
		return
	}
	err := p.send(ctx, batches, mayOvertake)
	for _, s := range batches {
		switch {
		case s.placed == s.count:
		case s.placed > 0:
			s.err, s.answer.BaseOffset = maybeStored(err), -1
		default:
			s.err = err
		}
	}
	if first.order != nil {
		first.order.ended(last, err == nil)
	}
}

// send stores the records of some batches. It needs several requests if they are many, or if a broker has the first ones.
func (p *production) send(ctx context.Context, batches []*sending, mayOvertake bool) error {
	s := batches[0]
	rest := s.body
	if len(batches) > 1 {
		size := 0
		for _, b := range batches {
			size += len(b.body)
		}
		joined, release := remoting.Borrow(size)
		defer release()
		for _, b := range batches {
			joined = append(joined, b.body...)
		}
		rest = joined
	}
	for len(rest) > 0 {
		body, count := firstItems(rest, len(rest), p.settings.BodyBytes, len(s.topic.Name)+recordOverhead-message.BatchItemOverhead)
		result, err := s.ask(ctx, body, mayOvertake)
		if err != nil {
			return err
		}
		places, err := protocol.ParseSentPlaces(string(result.Duplicates))
		if err != nil || len(places) > count {
			return maybeStored(errors.New("the broker's response has invalid places"))
		}
		if len(places) == 0 {
			batches = place(batches, result.QueueOffset, int32(count))
		} else {
			body, _ = firstItems(body, len(places), len(body), 0)
		}
		for _, at := range places {
			batches = place(batches, at.QueueOffset, 1)
		}
		rest, mayOvertake = rest[len(body):], false
	}
	return nil
}

// firstItems returns the first item of an encoded batch, and as many further ones as the limits allow. Each item counts
// with its size and an overhead.
func firstItems(batch []byte, maxCount, maxBytes, overhead int) (items []byte, count int) {
	end := 0
	for end < len(batch) && count < maxCount {
		next := end + int(binary.BigEndian.Uint32(batch[end:]))
		if count > 0 && next+(count+1)*overhead > maxBytes {
			break
		}
		end = next
		count++
	}
	return batch[:end], count
}

// place records that the next count records of some batches are stored from an offset on, and returns the batches that
// have more records. A batch gets no offset if other messages have come between its records.
func place(batches []*sending, offset int64, count int32) []*sending {
	for count > 0 {
		s := batches[0]
		if s.placed == 0 {
			s.answer.BaseOffset = offset
		} else if s.answer.BaseOffset+int64(s.placed) != offset {
			s.answer.BaseOffset = -1
		}
		n := min(count, s.count-s.placed)
		s.placed += n
		offset += int64(n)
		count -= n
		if s.placed == s.count {
			batches = batches[1:]
		}
	}
	return batches
}

// ask sends a body to the queue of s. Its error has the code that makes producers do the right thing.
func (s *sending) ask(ctx context.Context, body []byte, mayOvertake bool) (result protocol.SendResponse, err error) {
	call, topic := s.request.call, []byte(s.topic.Name)
	h := &protocol.SendRequest{
		ProducerGroup: []byte(producerGroup), Topic: topic, DefaultTopic: topic, BrokerName: []byte(s.queue.Broker),
		QueueID: s.queue.ID, BornTimestamp: time.Now().UnixMilli(), Batch: true,
	}
	req := &remoting.Command{Code: protocol.SendBatchMessage, Body: body, Header: h}
	req.Fields.Add(numbering.Field, s.topic.Numbers)
	if s.order != nil {
		h.SysFlag = message.FlagSequenced
	}
	if mayOvertake {
		req.Fields.Add(sequence.FieldMayOvertake, "true")
	}
	bornhost.Set(req, call.Addr)
	resp, err := call.Cluster.Ask(ctx, s.queue.Broker, req)
	if resp != nil {
		if err := result.Decode(resp.Fields); err != nil {
			return result, maybeStored(err)
		}
	}
	switch {
	case err == nil:
	case errors.Is(err, backend.ErrUnanswered):
		err = backend.Refuse(kerr.RequestTimedOut, "the records may be stored: %v", err)
	case result.MaybeStored, protocol.HasCode(err, protocol.FlushDiskTimeout, protocol.FlushSlaveTimeout, protocol.SlaveNotAvailable):
		err = maybeStored(err)
	case errors.Is(err, sequence.ErrOvertakes):
		err = errOvertakes
	case errors.Is(err, sequence.ErrOutdated):
		err = backend.Refuse(kerr.OutOfOrderSequenceNumber, "%v", err)
	case protocol.HasCode(err, protocol.TopicNotExist, protocol.InvalidParameter): // The topic may have been created again.
		call.Cluster.ForgetTopic(s.topic.Name)
		err = backend.Refuse(kerr.UnknownTopicOrPartition, "%v", err)
	}
	return result, err
}

// maybeStored gives an error the code after which clients do not report a record as not produced.
func maybeStored(err error) error {
	return backend.Refuse(kerr.NotEnoughReplicasAfterAppend, "%v", err)
}
