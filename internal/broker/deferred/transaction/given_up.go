// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

// A transaction that was given up has a copy of its message in TRANS_CHECK_MAX_TIME_TOPIC. It has been resumed if the
// log has a later half message of it. The copy can outlive that record, so package resume adds it to Config.Resends.

import (
	"context"
	"errors"
	"math"
	"strconv"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// sent identifies the message of a transaction in all its records.
type sent struct {
	identity
	born int64
}

// newestRecord is the newest known record of a transaction.
type newestRecord struct {
	position
	of sent
}

func (h *Half) asNewest() *newestRecord {
	r := h.Record
	return &newestRecord{position{r.QueueOffset, r.PhysicalOffset}, sent{h.identity(), r.BornTimestamp}}
}

// decodeGivenUp is like Decode, but also accepts the copy in TRANS_CHECK_MAX_TIME_TOPIC.
func decodeGivenUp(r *message.Record) (Half, error) {
	asHalf := *r
	if string(r.Topic) == protocol.TopicTransCheckMax {
		asHalf.Topic = []byte(protocol.TopicTransHalf)
	}
	return Decode(&asHalf)
}

func (m *Manager) resends() *protocol.Resends {
	if m.cfg.Resends == nil {
		return &protocol.Resends{}
	}
	return new(m.cfg.Resends())
}

// findNewest moves each of newest to the last record of its transaction in a topic, if there is a later one. It asks the
// key index, and reads the topic where the index is off or incomplete.
func (m *Manager) findNewest(topic string, newest ...*newestRecord) error {
	wanted := map[sent][]*newestRecord{}
	for _, t := range newest {
		wanted[t.of] = append(wanted[t.of], t)
	}
	note := func(h *Half) bool {
		found := h.asNewest()
		for _, t := range wanted[found.of] {
			if found.physicalOffset > t.physicalOffset {
				t.position = found.position
			}
		}
		return true
	}
	readFrom := int64(math.MaxInt64)
	for _, t := range newest {
		res, err := m.store.Query(context.Background(), topic, t.of.id, math.MaxInt32, 0, math.MaxInt64)
		if err != nil || res.AllFrom > t.physicalOffset {
			readFrom = min(readFrom, t.physicalOffset)
			continue
		}
		var r message.Record
		for rest := res.Records; len(rest) > 0; rest = rest[r.Size:] {
			if _, err := message.DecodeRecord(rest, &r, false); err != nil {
				return err
			}
			if h, err := decodeGivenUp(&r); err == nil {
				note(&h)
			}
		}
	}
	if readFrom == math.MaxInt64 {
		return nil
	}
	return m.eachMessage(topic, redelivery.QueueOffset(m.store, store.QueueName{Topic: topic}, readFrom), note)
}

// errEnough ends Manager.each early.
var errEnough = errors.New("enough messages were read")

// eachMessage calls use for the half messages or copies in a topic, from a queue offset on, until use returns false.
// The records have no bodies.
func (m *Manager) eachMessage(topic string, from int64, use func(*Half) bool) error {
	var r record
	err := m.each(topic, from, func(_ int64, e store.QueueEntry) (err error) {
		if e.Filler() {
			return nil
		}
		r.memory, err = m.store.ReadProperties(r.memory[:0], e.PhysicalOffset, &r.Record)
		if errors.Is(err, store.ErrNoMessage) {
			return nil
		}
		if err != nil {
			return err
		}
		if h, err := decodeGivenUp(&r.Record); err == nil && !use(&h) {
			return errEnough
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// GivenUp describes a copy in TRANS_CHECK_MAX_TIME_TOPIC.
type GivenUp struct {
	protocol.PendingTransaction
	Unasked bool // It was given up only because no producer could be asked.
	Resumed bool // The log has a later half message of it.
}

// ReadGivenUp returns the next copies that are not in Config.Resends, from a queue offset on, and the offset at which to
// continue. The other arguments are those of List. The page is empty only at the end of the queue.
func (m *Manager) ReadGivenUp(topic, group string, from int64, most int) (page []GivenUp, next int64, err error) {
	if most <= 0 || most > defaultList {
		most = defaultList
	}
	resends := m.resends()
	var newest []*newestRecord
	text := 0
	next = from
	err = m.eachMessage(protocol.TopicTransCheckMax, from, func(h *Half) bool {
		t := h.listed()
		next = t.QueueOffset + 1
		selected := (topic == "" || topic == t.Topic) && (group == "" || group == t.Group)
		if selected && resends.Find(0, t.QueueOffset) == nil {
			_, unasked := message.FindProperty(h.Record.Properties, propUnasked)
			page = append(page, GivenUp{PendingTransaction: t, Unasked: unasked})
			newest = append(newest, h.asNewest())
			text += len(t.ID) + len(t.Topic) + len(t.Group)
		}
		return len(page) < most && text <= protocol.MaxListText
	})
	if err == nil {
		err = m.findNewest(protocol.TopicTransHalf, newest...)
	}
	if err != nil {
		return nil, from, err
	}
	for i := range page {
		page[i].Resumed = newest[i].physicalOffset != page[i].PhysicalOffset
	}
	return page, next, nil
}

// ListGivenUp is like List for the transactions that were given up, and neither resumed nor resent since.
func (m *Manager) ListGivenUp(topic, group string, from int64, most int) (protocol.TransactionList, error) {
	list := protocol.TransactionList{GivenUp: true, Transactions: []protocol.PendingTransaction{}}
	for more := true; more && len(list.Transactions) == 0; {
		page, next, err := m.ReadGivenUp(topic, group, from, most)
		if err != nil {
			return list, err
		}
		for _, t := range page {
			if !t.Resumed {
				list.Transactions = append(list.Transactions, t.PendingTransaction)
			}
		}
		from = next
		more = len(page) > 0
	}
	_, end := m.store.QueueRange(protocol.TopicTransCheckMax, 0)
	list.Total = len(list.Transactions) + int(max(end-from, 0))
	return list, nil
}

// listed describes a copy in TRANS_CHECK_MAX_TIME_TOPIC.
func (h *Half) listed() protocol.PendingTransaction {
	checks, _ := strconv.ParseInt(string(h.checks), 10, 32) // The property is missing if it did not fit.
	return protocol.PendingTransaction{
		ID:             string(h.ID),
		Topic:          string(h.Topic),
		Group:          string(h.Group),
		QueueOffset:    h.Record.QueueOffset,
		PhysicalOffset: h.Record.PhysicalOffset,
		StoreTimestamp: h.Record.BornTimestamp,
		Checks:         int32(checks),
	}
}
