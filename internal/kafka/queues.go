// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/multiread"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxReadBytes limits the records of one read. With its heads, the response then fits into a pooled buffer.
const maxReadBytes = 960 << 10

// numbered returns the topic that a request names with some of its partitions. It checks the client's right to the topic.
func numbered[P any](
	ctx context.Context, call *backend.Call, name string, actions auth.Actions, partitions []P, number func(*P) int32,
) (*backend.Topic, error) {
	stored, err := call.Topic(name, actions)
	if err != nil {
		return nil, err
	}
	highest := int32(0)
	for i := range partitions {
		highest = max(highest, number(&partitions[i]))
	}
	return call.Cluster.Numbered(ctx, stored, highest)
}

// source holds the queues that one request reads at one broker group. A is the type of the answer for a partition.
type source[A any] struct {
	group   string
	queues  []multiread.Queue
	answers []A  // has an element for each queue
	search  bool // see multiread.Header

	// read sets these fields.
	results []multiread.Result
	bytes   int
	buffer  int    // is the size of the memory to which results point
	release func() // returns that memory, or is nil
	err     error
}

// sources holds the queues of a request by broker group, in the order of the request.
type sources[A any] []*source[A]

// add adds the queue of a partition, to be read at an offset.
func (all *sources[A]) add(t *backend.Topic, partition int32, at multiread.Queue, answer A) error {
	q, err := t.Queue(partition)
	if err != nil {
		return err
	}
	var s *source[A]
	for _, known := range *all {
		if known.group == q.Broker {
			s = known
		}
	}
	if s == nil {
		s = &source[A]{group: q.Broker}
		*all = append(*all, s)
	}
	if len(s.queues) == maxPartitions {
		return backend.Refuse(kerr.InvalidRequest, "the request has more than %d partitions at one broker group", maxPartitions)
	}
	at.Topic, at.ID = t.Name, q.ID
	s.queues, s.answers = append(s.queues, at), append(s.answers, answer)
	return nil
}

func readQueues(h multiread.Header, body []byte) *remoting.Command {
	return &remoting.Command{Code: protocol.ReadQueues, Header: header.Of(&h), Body: body}
}

// read gets the bounds of the queues, and up to limit bytes of records. Those are valid until the next read or drop.
func (s *source[A]) read(ctx context.Context, call *backend.Call, limit int) {
	ctx, cancel := context.WithTimeout(ctx, backend.Timeout)
	defer cancel()
	s.drop()
	s.results, s.bytes = nil, 0
	h := multiread.Header{MaxBytes: int32(limit), Client: call.Client(), Search: s.search}
	req := readQueues(h, multiread.AppendQueues(nil, s.queues))
	var release func()
	if limit > 0 {
		req.ResponseBuffer, release = remoting.Borrow(limit + len(s.queues)*multiread.ResultHead)
	}
	resp, err := call.Cluster.Ask(ctx, s.group, req)
	if s.err = err; err == nil { // After an error, the buffer is left to the garbage collector.
		s.bytes, s.buffer, s.release = len(resp.Body), cap(req.ResponseBuffer), release
		s.results, s.err = multiread.DecodeResults(resp.Body, len(s.queues))
	}
}

// drop returns the memory of the records. The other fields of the results stay.
func (s *source[A]) drop() {
	if s.release != nil {
		s.release()
	}
	s.buffer, s.release = 0, nil
	for i := range s.results {
		s.results[i].Records = nil
	}
}

// errorAt returns why the queue with an index was not read, or nil.
func (s *source[A]) errorAt(c *backend.Cluster, i int) error {
	if protocol.HasCode(s.err, protocol.NoPermission) { // After the usual code, clients would try again in silence.
		return backend.Refuse(kerr.TopicAuthorizationFailed, "the master of %s refuses this server: %v", s.group, s.err)
	}
	if s.err != nil {
		return s.err
	}
	q := s.queues[i]
	switch s.results[i].Status {
	case multiread.OK:
		return nil
	case multiread.OutOfRange:
		return kerr.OffsetOutOfRange
	case multiread.NoQueue:
		c.ForgetTopic(q.Topic)
		return kerr.UnknownTopicOrPartition
	case multiread.Forbidden:
		return backend.Refuse(kerr.KafkaStorageError, "topic %s is closed for reading at %s: see 'goddard topic describe %[1]s'", q.Topic, s.group)
	}
	return backend.Refuse(kerr.KafkaStorageError, "%s cannot read queue %d of topic %s at offset %d now: see its log", s.group, q.ID, q.Topic, q.Offset)
}
