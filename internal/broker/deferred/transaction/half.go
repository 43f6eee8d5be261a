// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Half is a decoded half message. Its slices alias the record.
type Half struct {
	Record  *message.Record
	Topic   []byte // to which the message is delivered when the transaction is committed
	QueueID int32
	Group   []byte          // producer group
	ID      []byte          // UNIQ_KEY, the transaction id
	First   relocate.Origin // where and when the message was stored first
	Due     int64           // the earliest time of delivery in Unix milliseconds, or 0

	immunity []byte // CHECK_IMMUNITY_TIME_IN_SECONDS
	checks   []byte // TRANSACTION_CHECK_TIMES, set by a Java broker
}

var errNotHalf = errors.New("the message is not part of a transaction")

var halfProperties = []string{
	message.PropRealTopic, message.PropRealQueueID, message.PropProducerGroup, message.PropUniqueKey, message.PropCheckImmunity,
	message.PropCheckTimes, message.PropHalfDeliverMs,
}

// Decode returns the half message in a record.
func Decode(r *message.Record) (Half, error) {
	if string(r.Topic) != protocol.TopicTransHalf {
		return Half{}, errNotHalf
	}
	var values [7][]byte
	message.FindProperties(r.Properties, halfProperties, values[:])
	queue, err := strconv.ParseInt(string(values[1]), 10, 32)
	if len(values[0]) == 0 || err != nil || queue < 0 {
		return Half{}, fmt.Errorf("the half message has no valid target: %s=%q %s=%q", message.PropRealTopic, values[0], message.PropRealQueueID, values[1])
	}
	first, _ := relocate.OriginOf(r)
	var due int64
	if values[6] != nil {
		due, _ = strconv.ParseInt(string(values[6]), 10, 64)
	}
	return Half{
		Due:   due,
		First: first, Record: r, Topic: values[0], QueueID: int32(queue), Group: values[2], ID: values[3], immunity: values[4], checks: values[5],
	}, nil
}

// Immunity returns the time from the creation of the message until producers are asked for the outcome, if the message sets it.
func (h *Half) Immunity() (time.Duration, bool) {
	if h.immunity == nil {
		return 0, false
	}
	seconds, err := strconv.ParseInt(string(h.immunity), 10, 32)
	if err != nil || seconds < 0 {
		return 0, false
	}
	return time.Duration(seconds) * time.Second, true
}

// Final returns the message that is delivered when the transaction is committed. topic is Half.Topic. The properties are appended
// to buffer.
func (h *Half) Final(topic string, buffer []byte) store.Message {
	r := h.Record
	m := h.copyTo(topic, h.QueueID, appendWithout(buffer, r.Properties, message.PropRealTopic, message.PropRealQueueID, message.PropCRC32))
	m.SysFlag, m.PreparedOffset = message.WithTransaction(r.SysFlag, message.TransactionCommit), r.PhysicalOffset
	return m
}

func (h *Half) copyTo(topic string, queueID int32, properties []byte) store.Message {
	r := h.Record
	return store.Message{
		Topic: topic, QueueID: queueID, Flag: r.Flag, SysFlag: r.SysFlag, BornTimestamp: r.BornTimestamp, BornHost: r.BornHost,
		StoreHost: r.StoreHost, ReconsumeTimes: r.ReconsumeTimes, Body: r.Body, Properties: properties, Copy: true,
	}
}

// appendWithout appends the properties in p to dst, without those with three names.
func appendWithout(dst, p []byte, a, b, c string) []byte {
	message.EachProperty(p, func(name, value []byte) bool {
		if string(name) != a && string(name) != b && string(name) != c {
			dst = append(dst, name...)
			dst = append(dst, 0x01)
			dst = append(dst, value...)
			dst = append(dst, 0x02)
		}
		return true
	})
	return dst
}

// appendIfFits appends a property, unless there would be more than limit bytes: the sender may have used all of them.
func appendIfFits(p []byte, limit int, name, value string) []byte {
	if longer := message.AppendProperty(p, name, value); len(longer) <= limit {
		return longer
	}
	return p
}

// opProperties are the properties of op messages: the tag with which a Java broker recognizes them.
var opProperties = []byte(message.PropTags + "\x01d\x02")

// Op returns the message that ends the transaction of the half message at a queue offset. The body is appended to buffer.
func Op(queueOffset int64, host netip.AddrPort, buffer []byte) store.Message {
	return store.Message{
		Topic: protocol.TopicTransOpHalf, BornTimestamp: time.Now().UnixMilli(), BornHost: host, StoreHost: host,
		Body: append(strconv.AppendInt(buffer, queueOffset, 10), ','), Properties: opProperties,
	}
}
