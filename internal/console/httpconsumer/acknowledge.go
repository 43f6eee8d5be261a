// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package httpconsumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Outcome is what a program has done with messages of a group.
type Outcome struct {
	Group        string
	Done, Failed []string // receipts
	Reason       string   // of the failures
	// MayRead reports whether the caller may consume a topic. The receipts of other topics are not valid.
	MayRead func(topic string) bool
}

// Acknowledge ends deliveries, and returns the receipts that are not valid. After an error, some deliveries may have ended.
func (s *Service) Acknowledge(ctx context.Context, o Outcome) (unknown []string, err error) {
	reason, receipts := cmp.Or(o.Reason, "failed"), slices.Concat(o.Done, o.Failed)
	valid, routes := make([]bool, len(receipts)), map[string][]admin.Broker{}
	var popped []numbered
	for i, text := range receipts {
		r, ok := parseReceipt(text)
		if !ok {
			valid[i] = s.answerPulled(o.Group, text, i >= len(o.Done), reason)
			continue
		}
		brokers, asked := routes[r.topic]
		if !asked && o.MayRead(r.topic) {
			if brokers, err = s.admin.MastersOfTopic(ctx, admin.Target{}, r.topic); err != nil && !errors.Is(err, admin.ErrNoTopic) {
				return nil, err
			}
			routes[r.topic] = brokers
		}
		if at := slices.IndexFunc(brokers, func(b admin.Broker) bool { return b.Name == r.handle.Broker }); at >= 0 {
			popped = append(popped, numbered{&delivery{r, s.admin, brokers[at], o.Group}, i})
		}
	}
	if popped, err = ackTogether(ctx, popped, valid[:len(o.Done)]); err != nil {
		return nil, err
	}
	_, err = admin.Change("acknowledge", popped, func(d numbered) (err error) {
		if d.i < len(o.Done) {
			err = d.ack(ctx, false)
		} else {
			err = d.fail(ctx, reason)
		}
		if valid[d.i] = err == nil; hasCode(err, protocol.NoMessage, protocol.MessageIllegal, protocol.TopicNotExist) {
			return nil
		}
		return err
	})
	if failure, ok := errors.AsType[*admin.PartialError](err); ok {
		return nil, failure.Errs[0] // its text would list all receipts
	}
	for i, text := range receipts {
		if !valid[i] {
			unknown = append(unknown, text)
		}
	}
	return unknown, nil
}

// numbered is a delivery with the index of its receipt in a request.
type numbered struct {
	*delivery
	i int
}

// ackTogether acknowledges the deliveries whose indexes valid has, with one request for each broker, and sets their elements
// of valid. It returns the other deliveries, and those of brokers that refuse such a request.
func ackTogether(ctx context.Context, popped []numbered, valid []bool) (rest []numbered, err error) {
	byBroker := map[admin.Broker][]numbered{}
	for _, d := range popped {
		if d.i < len(valid) {
			byBroker[d.broker] = append(byBroker[d.broker], d)
		} else {
			rest = append(rest, d)
		}
	}
	refused, err := admin.Each("acknowledge", slices.Collect(maps.Keys(byBroker)), func(b admin.Broker) ([]numbered, error) {
		all := byBroker[b]
		body := javajson.Marshal(&protocol.BatchAckBody{BrokerName: b.Name, Reported: batchAcks(all)}, javajson.Bare)
		resp, err := all[0].admin.ChangeMaster(ctx, &b, &remoting.Command{Code: protocol.BatchAckMessage, Body: body})
		switch {
		case hasCode(err, protocol.NoMessage, protocol.MessageIllegal, protocol.RequestCodeNotSupported):
			return all, nil
		case err != nil:
			return nil, err
		case len(resp.Body) != len(all):
			return nil, fmt.Errorf("%s has returned %d results for %d receipts", b, len(resp.Body), len(all))
		}
		for n, d := range all {
			valid[d.i] = resp.Body[n] == protocol.AckEnded
		}
		return nil, nil
	})
	if failure, ok := errors.AsType[*admin.PartialError](err); ok {
		err = failure.Errs[0]
	}
	return append(rest, slices.Concat(refused...)...), err
}

// batchAcks returns entries that name the deliveries in their order.
func batchAcks(all []numbered) (acks []protocol.BatchAck) {
	var last *delivery
	for _, d := range all {
		h := &d.handle
		if !d.follows(last) {
			acks = append(acks, protocol.BatchAck{
				ConsumerGroup: d.group, Topic: d.topic, Retry: strconv.Itoa(int(h.Retry)), QueueID: h.QueueID, StartOffset: h.Offset,
				PopTime: h.PopTime, InvisibleTime: h.InvisibleTime, ReviveQueue: h.ReviveQueue,
			})
		}
		a := &acks[len(acks)-1]
		bit := h.Offset - a.StartOffset
		if bit%8 == 0 {
			a.Bits = append(a.Bits, 0)
		}
		a.Bits[bit/8] |= 1 << (bit % 8)
		last = d.delivery
	}
	return acks
}

// follows reports whether d is the next message of the pop and the queue of last, which may be nil.
func (d *delivery) follows(last *delivery) bool {
	if last == nil || last.topic != d.topic {
		return false
	}
	next := last.handle
	next.Offset++
	next.PhysicalOffset = d.handle.PhysicalOffset
	return next == d.handle
}

// delivery is a popped message at its broker.
type delivery struct {
	receipt
	admin  *admin.Conn
	broker admin.Broker
	group  string
}

func (d *delivery) header() protocol.AckHeader {
	h := d.handle
	return protocol.AckHeader{ConsumerGroup: d.group, Topic: h.StoredTopic(d.group, d.topic), QueueID: h.QueueID, ExtraInfo: h.String(), Offset: h.Offset}
}

func (d *delivery) ack(ctx context.Context, failed bool) error {
	h := d.header()
	h.Strict, h.Failed = true, failed
	_, err := d.admin.ChangeMaster(ctx, &d.broker, request(protocol.AckMessage, &h))
	return err
}

// hide lets the message return after a time, and updates the handle.
func (d *delivery) hide(ctx context.Context, invisible time.Duration, uncounted bool) error {
	return d.change(ctx, protocol.ChangeInvisibleHeader{InvisibleTime: invisible.Milliseconds(), Suspend: uncounted})
}

// change completes a request for another invisible time, sends it, and updates the handle.
func (d *delivery) change(ctx context.Context, h protocol.ChangeInvisibleHeader) error {
	h.AckHeader = d.header()
	resp, err := d.admin.ChangeMaster(ctx, &d.broker, request(protocol.ChangeMessageInvisibleTime, &h))
	if err != nil {
		return err
	}
	var changed protocol.ChangeInvisibleResponse
	err = header.Decode(resp.Fields, &changed)
	d.handle.PopTime = changed.PopTime
	return err
}

// maxDoublings limits the pause before the retry of an ordered message, which starts at a second: 512 s.
const maxDoublings = 9

// fail has the message delivered again later. An ordered message keeps its place. Any other is sent back as a pull consumer does it, so
// it has the same delays, and keeps the reason.
func (d *delivery) fail(ctx context.Context, reason string) error {
	// A message that is sent back would reach all members of a group with deliver.to=all.
	ofMember := protocol.MemberOfReviveQueue(d.handle.ReviveQueue) > 0
	if (d.handle.Ordered() || ofMember) && !d.last {
		pause := time.Second << min(d.attempt-1, maxDoublings)
		return d.change(ctx, protocol.ChangeInvisibleHeader{InvisibleTime: pause.Milliseconds(), Retry: true})
	}
	if err := d.hide(ctx, ackTime, false); err != nil { // proves that the group has this message
		return err
	}
	if d.sendBack(ctx, reason) == nil { // otherwise the end of the lease has the same effect, only without the reason
		return d.ack(ctx, true)
	}
	return nil
}

func (d *delivery) sendBack(ctx context.Context, reason string) error {
	m, err := messageadmin.InQueue(ctx, d.admin, d.broker, d.header().Topic, d.handle.QueueID, d.handle.Offset)
	if err != nil {
		return err
	}
	back := &protocol.SendBackRequest{
		Offset: m.PhysicalOffset, Group: d.group, OriginMessageID: m.ID(), OriginTopic: d.topic, FailureReason: message.CleanFailureReason(reason),
	}
	if d.last {
		back.DelayLevel = -1
	}
	_, err = d.admin.Ask(ctx, d.broker.Addr, request(protocol.ConsumerSendMsgBack, back))
	return err
}
