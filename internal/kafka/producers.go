// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"context"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/wire/sequence"
)

// This file has what idempotent producers need. Such a producer numbers the records of each partition, and has several
// batches under way at once. Two rules give it Kafka's guarantees:
//   - The numbers become the message ids of a sequenced batch, which a master stores only once (package wire/sequence).
//   - A batch that could overtake an earlier one is stored only if it continues the stored numbers (see order.arrived).

var errTransactions = backend.Refuse(kerr.TransactionalIDAuthorizationFailed,
	"Kafka's transactions are not supported: remove transactional.id, and set processing.guarantee to at_least_once")

// initProducerID returns a random id. A producer that asks for a new epoch gets a new id, as in Kafka.
func initProducerID(_ context.Context, call *backend.Call, req *kmsg.InitProducerIDRequest, resp *kmsg.InitProducerIDResponse) {
	if req.TransactionalID != nil {
		resp.ErrorCode = call.Code(errTransactions, nil)
		return
	}
	resp.ProducerID, resp.ProducerEpoch = rand.Int64(), 0
}

// producers holds the order of each partition to which an idempotent producer writes through one connection.
type producers map[producerPartition]*order

type producerPartition struct {
	producer  int64
	topic     string
	partition int32
}

// of returns the order of a producer in a partition.
func (all *producers) of(producer int64, topic string, partition int32) *order {
	key := producerPartition{producer, topic, partition}
	o := (*all)[key]
	if o == nil {
		if *all == nil || len(*all) >= maxPartitions { // A forgotten producer only has to send one batch again.
			*all = producers{}
		}
		o = &order{last: -1, next: -1}
		(*all)[key] = o
	}
	return o
}

// order is what a connection knows about the batches of one producer for one partition.
type order struct {
	epoch int16
	last  int32 // is the first number of the last batch that has arrived, or -1
	next  int32 // is the number after that batch if it was stored, and otherwise -1
}

// errOvertakes has a code after which all clients send the batch again.
var errOvertakes error = kerr.NotEnoughReplicas

// arrived notes the first id of a batch, and reports whether all earlier batches are stored or given up. That is known in
// three cases:
//   - The batch is the producer's first.
//   - It follows a batch that this connection has stored.
//   - The producer has gone back to send it again. Producers do so only with their oldest unacknowledged batch.
//
// It is not known after a failed batch. Nor is it on a new connection, because the batch before may still be under way at
// another server, and fail there.
func (o *order) arrived(id sequence.ID) bool {
	if id.Epoch != o.epoch {
		*o = order{epoch: id.Epoch, last: -1, next: -1}
	}
	isFirst := id.Number == 0 && o.last < 0
	goesBack := o.last >= 0 && sequence.Distance(o.last, id.Number) <= 0
	known := isFirst || id.Number == o.next || goesBack
	o.last, o.next = id.Number, -1
	return known
}

// ended notes the result of the batches that were sent together with the one that has arrived last. s is the last of them.
func (o *order) ended(s *sending, stored bool) {
	o.last = s.first.Number
	if stored {
		o.next = s.nextNumber()
	}
}
