// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin/numbering"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/kafka/records"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/sequence"
)

// recordOverhead is about what a broker adds to each message of a batch, apart from the topic.
const recordOverhead = 128

// sending is the batch for one partition on its way to the queue.
type sending struct {
	request *produceRequest
	name    string // is the client's name of the topic
	answer  *kmsg.ProduceResponseTopicPartition
	topic   *backend.Topic
	queue   numbering.Queue

	order   *order      // is nil if the producer is not idempotent
	first   sequence.ID // is the id of the first record if the producer is idempotent
	count   int32
	body    []byte // has the records as the items of a batch for a broker
	release func() // returns the memory of body, or is nil

	placed int32 // is the number of records that are known to be stored
	err    error
}

// prepare checks and converts a batch, and sets s.err if it is refused. The order of the producer learns of a refused
// batch too, because the next one must not overtake it.
func (p *production) prepare(s *sending, encoded []byte) {
	b, err := records.ReadBatch(encoded)
	if err == nil && b.ProducerID >= 0 {
		s.first = sequence.ID{Producer: b.ProducerID, Epoch: b.ProducerEpoch, Partition: uint16(s.answer.Partition), Number: b.FirstSequence}
		s.order = p.conn.producers.of(b.ProducerID, s.name, s.answer.Partition)
		if b.FirstSequence < 0 {
			err = backend.Refuse(kerr.InvalidRecord, "the batch of an idempotent producer has the sequence number %d", b.FirstSequence)
		}
	}
	if s.err = cmp.Or(s.err, err); s.err != nil {
		return
	}
	s.count = b.NumRecords
	ctx, cancel := p.context()
	defer cancel()
	config, err := s.findQueue()
	if err == nil && b.IsPacked() {
		err = p.unpack(ctx, b)
	}
	if err == nil {
		err = p.convert(ctx, s, b, protocol.IsCompacted(config.Attributes))
	}
	if err == nil {
		err = p.charge(ctx, s, len(b.Records))
	}
	s.err = err
}

// findQueue sets s.queue, and returns the settings of its topic. It returns an error unless the queue accepts records.
func (s *sending) findQueue() (config *protocol.TopicConfig, err error) {
	t := s.topic
	if s.queue, err = t.Queue(s.answer.Partition); err != nil {
		return nil, err
	}
	config = t.Configs[s.queue.Broker]
	switch {
	case config == nil:
		s.request.call.Cluster.ForgetTopic(t.Name)
		return nil, kerr.NotLeaderForPartition
	case !protocol.CanWrite(config.Perm):
		return nil, backend.Refuse(kerr.KafkaStorageError,
			"topic %s is closed for writing at %s: see 'goddard topic describe %[1]s'", t.Name, s.queue.Broker)
	case protocol.DedupOf(config.Attributes).On() && protocol.DedupOf(config.Attributes).ByKey:
		return nil, backend.Refuse(kerr.InvalidRecord,
			"topic %s has dedup.by=key, which would drop the updates of a key: write to another topic, or deduplicate by id", t.Name)
	}
	return config, nil
}

func (p *production) unpack(ctx context.Context, b *records.Batch) (err error) {
	noMemory := p.conn.memory.Expand(ctx, len(b.Records), maxBatchBytes, func(limit int) (used int, fits bool) {
		if err = b.Unpack(limit); err != nil {
			return 0, !errors.Is(err, message.ErrTooLarge)
		}
		return len(b.Records), true
	})
	return cmp.Or(noMemory, err)
}

// convert writes the records of a batch into s.body.
func (p *production) convert(ctx context.Context, s *sending, b *records.Batch, compacted bool) (err error) {
	const propertyBytes = 96 // is about what the endpoint adds to each record
	estimate := len(b.Records) + propertyBytes*min(int(b.NumRecords), len(b.Records))
	if estimate > 4*maxBatchBytes {
		return backend.Refuse(kerr.MessageTooLarge, "the batch has %d records, which is too many: lower batch.size", b.NumRecords)
	}
	if s.body, s.release, err = p.conn.borrow(ctx, estimate); err != nil {
		return err
	}
	var id, properties []byte
	next, now := s.first, time.Now()
	return b.Each(func(r *records.Record) error {
		if s.order != nil {
			id = next.Append(id[:0])
			next.Number = sequence.Add(next.Number, 1)
		} else {
			id = message.AppendUniqueIDAt(id[:0], now)
		}
		properties = r.AppendProperties(properties[:0], id)
		size := len(r.Value) + len(properties) + len(s.topic.Name) + recordOverhead
		switch {
		case len(properties) > p.settings.PropertyBytes:
			return backend.Refuse(kerr.InvalidRecord, "the key and the headers of a record take %d bytes, and at most %d are allowed: "+
				"put large data into the value", len(properties), p.settings.PropertyBytes)
		case size > p.settings.BodyBytes:
			return backend.Refuse(kerr.MessageTooLarge, "a record takes %d bytes, and at most %d are allowed (maxMessageSize)", size, p.settings.BodyBytes)
		case compacted && r.Key == nil:
			return backend.Refuse(kerr.InvalidRecord, "topic %s is compacted, so each record needs a key", s.topic.Name)
		}
		s.body = message.AppendBatchItem(s.body, message.BatchItem{Body: r.Value, Properties: properties})
		return nil
	})
}

// charge counts a batch of a size against the quotas. As in Kafka, a client above its quota is slowed down by waiting.
func (p *production) charge(ctx context.Context, s *sending, size int) error {
	call := s.request.call
	if !call.Quotas.Active() {
		return nil
	}
	pass := call.Quota(s.topic.Name)
	for {
		err := pass.Send(int(s.count), size, time.Now())
		exceeded, ok := errors.AsType[*quota.Exceeded](err)
		if !ok {
			return err
		}
		deadline, _ := ctx.Deadline()
		endsInTime := exceeded.Wait > 0 && exceeded.Wait <= time.Until(deadline)/2 // The other half is for storing the batch.
		if !endsInTime || !sleep.For(p.conn.server.leaving, exceeded.Wait) {
			return backend.Refuse(kerr.KafkaStorageError, "%v", err)
		}
	}
}
