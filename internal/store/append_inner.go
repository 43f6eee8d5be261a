// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// maxInner is the maximum number of messages in an inner batch, which is a batch that is stored as one record. The
// limit comes from the consume queue, whose entries store the message count as an int16.
const maxInner = math.MaxInt16

// innerFlags are the system flags of an inner batch, which is a batch that is stored as one record.
const innerFlags = message.FlagInnerBatch | message.FlagNeedUnwrap

// draftInner adds the record for an inner batch to b. An inner batch is one record that contains several messages, and
// takes one queue offset for each of them. If addCRC is true, the record gets a checksum property.
func (a *appender) draftInner(b *draftList, q *queue, m *Message, addCRC bool) (Status, error) {
	if q.Layout() != consumequeue.Batch {
		return MessageIllegal, fmt.Errorf("inner batch for topic %s, which has no batch queues (attribute "+
			"queue.type=BatchCQ)", m.Topic)
	}
	if _, delayed := message.FindProperty(m.Properties, message.PropDelay); delayed {
		return MessageIllegal, errors.New("batches cannot be delayed")
	}
	count := 0
	err := message.EachBatchItem(m.Body, func(message.BatchItem) error {
		count++
		return nil
	})
	if err != nil {
		return MessageIllegal, err
	}
	if count < 1 || count > maxInner {
		return MessageIllegal, fmt.Errorf("batch has %d messages, it must have 1 to %d", count, maxInner)
	}
	properties, offset := b.innerProperties(m.Properties, count, commitlog.Digits(a.log.NextOffset(&q.counter)), addCRC)
	b.list = append(b.list, commitlog.Draft{HasRecordCRC: addCRC})
	d := &b.list[len(b.list)-1]
	a.draft(d, q, m, m.Body, properties, m.Flag)
	d.Record.SysFlag |= innerFlags
	d.Messages = int32(count)
	d.Offset = offset
	return OK, nil
}

// innerProperties returns the encoded properties of an inner batch (a batch that is stored as one record), in the same
// order as a Java broker. They are the sender's properties, the number of messages (INNER_NUM), and the queue offset of
// the first message (INNER_BASE).
//
// The queue offset is not assigned yet, so it is filled in later:
//  1. The caller predicts its number of digits, for example 3 if the queue's next offset is 998.
//  2. innerProperties writes "000", and returns these three bytes of the properties as the placeholder.
//  3. The commit log overwrites the placeholder with the queue offset. If the prediction was wrong, the log returns
//     ErrDigits, and the append starts again.
func (b *draftList) innerProperties(own []byte, count, digits int, addCRC bool) (properties, placeholder []byte) {
	var number [20]byte
	all := append(make([]byte, 0, len(own)+64), own...)
	if n := len(all); n > 0 && all[n-1] != 0x02 {
		all = append(all, 0x02)
	}
	all = message.AppendProperty(all, message.PropInnerNum, string(strconv.AppendInt(number[:0], int64(count), 10)))
	for i := range digits {
		number[i] = '0'
	}
	all = message.AppendProperty(all, message.PropInnerBase, string(number[:digits]))
	from := len(b.properties)
	isOldChecksum := func(name []byte) bool { return string(name) == commitlog.RecordCRCName }
	b.properties = message.AppendInMapOrder(b.properties, all, isOldChecksum)
	if addCRC {
		b.properties = commitlog.AppendRecordCRC(b.properties)
	}
	properties = b.properties[from:len(b.properties):len(b.properties)]
	placeholder, _ = message.FindProperty(properties, message.PropInnerBase)
	return properties, placeholder
}
