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

// draftInner prepares m for the commit log as an inner batch, and adds it to the list b. An inner batch is one record
// that contains several messages, and takes one queue offset for each of them. The commit log assigns these offsets
// later. If seal is true, the record gets a property for its checksum.
func (a *appender) draftInner(b *draftList, q *queue, m *Message, seal bool) (Status, error) {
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
	properties, offset := b.innerProperties(m.Properties, count, commitlog.Digits(a.log.NextOffset(&q.counter)), seal)
	b.list = append(b.list, commitlog.Draft{HasRecordCRC: seal})
	d := &b.list[len(b.list)-1]
	a.draft(d, q, m, m.Body, properties, m.Flag)
	d.Record.SysFlag |= innerFlags
	d.Messages = int32(count)
	d.Offset = offset
	return OK, nil
}

// innerProperties returns the encoded properties of an inner batch, which is a batch that is stored as one record. It
// takes the sender's properties from the argument "own", and adds INNER_NUM and INNER_BASE. The properties are in the
// order in which a Java broker writes them.
//
// INNER_BASE must hold the queue offset of the batch, which is not assigned yet. It is filled in as follows:
//  1. The caller predicts the number of digits from the queue's next offset, for example 3 for offset 998.
//  2. innerProperties writes the placeholder "000". Its second result is a slice that points to these three bytes.
//  3. The commit log overwrites the placeholder with the queue offset. If the prediction was wrong, it returns
//     ErrDigits instead, and the append starts again.
func (b *draftList) innerProperties(own []byte, count, digits int, seal bool) (properties, offset []byte) {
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
	if seal {
		b.properties = commitlog.AppendRecordCRC(b.properties)
	}
	properties = b.properties[from:len(b.properties):len(b.properties)]
	offset, _ = message.FindProperty(properties, message.PropInnerBase)
	return properties, offset
}
