// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package httpconsumer

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// popAll pops until b is full or no source has a message. It returns an error if all sources have failed.
func (m *member) popAll(ctx context.Context, sources []source, b *batch, retriesOnly bool) (err error) {
	succeeded := false
	for _, i := range rand.Perm(len(sources)) {
		for more := true; more && !b.full() && ctx.Err() == nil; {
			before := len(b.messages)
			err = m.pop(ctx, &sources[i], b, retriesOnly)
			succeeded, more = succeeded || err == nil, len(b.messages) > before || b.need > 0
		}
	}
	if succeeded {
		return nil
	}
	return err
}

// pop makes one request, and adds its messages to b. If a message cannot be given back or removed, it returns after b.invisible.
func (m *member) pop(call context.Context, from *source, b *batch, retriesOnly bool) error {
	ctx := context.WithoutCancel(call) // what the broker hands out has to be given back
	memory := b.reserve(call)
	if memory == nil {
		return nil
	}
	defer b.keep(memory)
	answer, err := m.s.admin.Call(ctx, from.Addr, request(protocol.PopMessage, &protocol.PopHeader{
		ConsumerGroup: m.Group, Topic: m.Topic, QueueID: protocol.AnyQueue, MaxMessages: int32(min(b.limit-len(b.messages), protocol.MaxPopMessages)),
		InvisibleTime: b.invisible.Milliseconds(), InitMode: protocol.PopFromMin, ExpType: protocol.ExpressionTag, Exp: m.filter.SubString,
		Order: from.Orderly, RetriesOnly: retriesOnly, MaxBytes: int32(memory.Limit()),
		ClientAddr: b.addr, MemberFields: m.fields(),
	}))
	resp, err := admin.SuccessOf(answer, err)
	if err != nil {
		memory.Release()
	}
	switch {
	case hasCode(err, protocol.FlowControl): // the quota of the topic only delays the messages
		sleep.For(call, retryPause)
		return nil
	case hasCode(err, protocol.PollingTimeout):
		var more protocol.PopResponse
		_ = header.Decode(answer.Fields, &more) // only Goddard's brokers send fields
		b.need = int(more.NeedBytes)
		return nil
	case err != nil:
		return fmt.Errorf("receive from %s: %w", from.Broker, err)
	}
	memory.Received(len(resp.Body))
	var head protocol.PopResponse
	records, err := message.DecodeAll(resp.Body)
	if err == nil {
		err = header.Decode(resp.Fields, &head)
	}
	if err != nil {
		return fmt.Errorf("decode the messages of %s: %w", from.Broker, err)
	}
	for _, record := range records {
		stored := &messageadmin.Stored{Record: record, Broker: from.Name}
		d, err := m.deliveryOf(from, head, stored)
		if err != nil {
			return err
		}
		if tags := m.filter.TagsSet; len(tags) > 0 && !slices.Contains(tags, stored.Tag()) { // brokers compare only hashes
			_ = d.ack(ctx, false)
		} else if b.full() || call.Err() != nil {
			_ = d.hide(ctx, 0, true)
		} else if body, err := b.content(call, &record); b.short {
			_ = d.hide(ctx, 0, true)
		} else if err != nil {
			d.last = true
			_ = d.fail(ctx, err.Error())
		} else {
			b.add(d.message(stored, body))
		}
	}
	return nil
}

func (m *member) deliveryOf(from *source, head protocol.PopResponse, stored *messageadmin.Stored) (*delivery, error) {
	own := stored.Property(message.PropPopCK)
	unchanged := protocol.UnchangedRetry(m.Group, m.Topic, string(stored.Topic))
	popped, err := head.Handle(from.Name, unchanged, stored.QueueID, stored.QueueOffset, own)
	failures := max(popped.Redeliveries, stored.ReconsumeTimes)
	return &delivery{admin: m.s.admin, broker: from.Broker, group: m.Group,
		topic: m.Topic, handle: popped.Handle, attempt: int(failures) + 1, last: failures >= from.Retries}, err
}

func (d *delivery) message(stored *messageadmin.Stored, body []byte) Message {
	properties := map[string]string{}
	message.EachProperty(stored.Properties, func(name, value []byte) bool {
		if !message.IsReserved(string(name)) && string(name) != message.PropOriginGroup && string(name) != message.PropOriginMember {
			properties[string(name)] = string(value)
		}
		return true
	})
	return Message{
		Receipt: d.String(), ID: stored.ID(), Topic: d.topic, Tag: stored.Tag(), Keys: stored.Keys(), Properties: properties, Body: body,
		Queue: client.Queue{Topic: d.topic, Broker: d.broker.Name, ID: int(stored.QueueID)}, Offset: stored.QueueOffset, Stored: stored.StoredAt(), Attempt: d.attempt,
	}
}

// await blocks until a source may have messages, or for a time.
func (m *member) await(ctx context.Context, sources []source, addr string, wait time.Duration) {
	ctx, found := context.WithTimeout(ctx, wait)
	defer found()
	var waiting sync.WaitGroup
	for _, from := range sources {
		waiting.Go(func() {
			resp, err := admin.SuccessOf(m.s.admin.CallUntilDone(ctx, from.Addr, request(protocol.Notification, &protocol.NotificationHeader{
				ConsumerGroup: m.Group, Topic: m.Topic, QueueID: protocol.AnyQueue, PollTime: wait.Milliseconds(), Order: from.Orderly,
				ExpType: protocol.ExpressionTag, Exp: m.filter.SubString, ClientAddr: addr, MemberFields: m.fields(),
			})))
			var answer protocol.NotificationResponse
			if err == nil && header.Decode(resp.Fields, &answer) == nil && answer.HasMessage {
				sleep.For(ctx, gatherTime)
				found()
			}
		})
	}
	<-ctx.Done()
	waiting.Wait()
}
