// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// A run consists of consecutive messages that the producer sends as one batch. These limits keep it below maxMessageSize.
const (
	runMessages  = 256
	batchedBytes = 4 << 10 // of one message; a larger one is sent compressed
)

type batchInput struct {
	api.TopicName
	Messages []BatchMessage `json:"messages" need:"true" most:"1000" secret:"true" doc:"1 to 1,000 messages, each with the fields of a single send"`
}

// BatchMessage is a message of SendBatch.
type BatchMessage struct {
	NewMessage
	api.Item
}

// SentBatch is the result of SendBatch.
type SentBatch struct {
	Failed  int          `json:"failed" doc:"number of results that have an error"`
	Results []sendResult `json:"results" doc:"result of each message, in the order of the request"`
}

type sendResult struct {
	Status      int    `json:"status" doc:"HTTP status of the message: 200 if it is stored, 400 if it is invalid, 424 if it was not sent because of an earlier failure, and otherwise as for a single send"`
	ID          string `json:"id,omitempty" doc:"message id; absent after an error"`
	Place       string `json:"place,omitempty" doc:"position of the message, in the form broker:queue@offset; absent after an error, and for a message that is delivered later"`
	Handle      string `json:"handle,omitempty" doc:"value for POST /timers/cancel that cancels the delivery; present only for a message that is delivered later"`
	Duplicate   bool   `json:"duplicate,omitempty" doc:"true if the message was not stored because it is a duplicate; id, place and handle then refer to the first message"`
	Warning     string `json:"warning,omitempty" doc:"present if the message was stored, but is not yet as durable as the broker's settings require; the text gives the cause"`
	Error       string `json:"error,omitempty" doc:"why the send has failed; absent if the message is stored"`
	MaybeStored bool   `json:"maybeStored,omitempty" doc:"true if the message may be stored despite the error, so that sending it again can create a duplicate"`
}

// batchSend is a running SendBatch.
type batchSend struct {
	c       *api.Call
	topic   string
	results []sendResult
	run     []*client.Message // holds messages that are not sent yet
	first   int               // is the index of the first message of run
	// stopped is the first failure that would also affect the next message. No later message is sent.
	stopped error
}

// SendBatch sends messages in their order. An invalid message fails alone, and any other failure ends the sending.
func SendBatch(ctx context.Context, c *api.Call, in *batchInput) (*SentBatch, error) {
	if len(in.Messages) == 0 {
		return nil, apierror.Invalid("%s is missing", "messages")
	}
	ctx = withBornHost(ctx, c)
	b := &batchSend{c: c, topic: in.Topic, results: make([]sendResult, len(in.Messages))}
	plain := isPlainTopic(ctx, c, in.Topic)
	for i := 0; i < len(in.Messages) && b.stopped == nil; i++ {
		m, err := in.Messages[i].message(in.Topic)
		err = cmp.Or(in.Messages[i].Invalid, err)
		invalid := err != nil
		if !invalid {
			err = c.CountSend(m)
		}
		if err == nil && plain && fitsBatch(m) {
			b.add(ctx, i, m)
			continue
		}
		b.flush(ctx)
		if err != nil {
			b.fail(i, err, invalid)
		} else {
			b.sendAlone(ctx, i, m)
		}
	}
	b.flush(ctx)
	return b.outcome()
}

// isPlainTopic reports whether a topic is known to treat the messages of a batch like single ones.
func isPlainTopic(ctx context.Context, c *api.Call, topic string) bool {
	if !c.PlainTopics.Has(topic) {
		if places, err := messageadmin.NewKeyPlaces(ctx, c.Admin, topic); places != nil || err != nil {
			return false
		}
		c.PlainTopics.Add(topic)
	}
	return !strings.HasPrefix(topic, "%")
}

// fitsBatch reports whether brokers treat a message alike in a batch and alone.
func fitsBatch(m *client.Message) bool {
	for name := range m.Properties {
		if strings.HasPrefix(name, "_") || message.IsReserved(name) { // such as a priority or a lite topic
			return false
		}
	}
	return api.SizeOf(m) < batchedBytes && m.Delivery.Immediate() && !m.Tombstone
}

// add adds the message with the index i to the run.
func (b *batchSend) add(ctx context.Context, i int, m *client.Message) {
	if len(b.run) == 0 {
		b.first = i
	}
	b.run = append(b.run, m)
	if len(b.run) == runMessages {
		b.flush(ctx)
	}
}

// flush sends the run. If it is refused, its messages are sent alone, so that only the bad ones fail.
func (b *batchSend) flush(ctx context.Context) {
	run := b.run
	b.run = nil
	if len(run) == 0 {
		return
	}
	results, err := b.c.Producer.SendBatch(ctx, run)
	for n, m := range run {
		switch {
		case n < len(results) && results[n].Stored():
			b.stored(b.first+n, m, &results[n], err)
		case maybeStored(err):
			b.fail(b.first+n, err, false)
		default:
			b.sendAlone(ctx, b.first+n, m)
		}
	}
}

func (b *batchSend) sendAlone(ctx context.Context, i int, m *client.Message) {
	if b.stopped != nil {
		return
	}
	r, err := sendByKey(ctx, b.c, m)
	switch failure := sendFailure(b.topic, err); {
	case failure == nil:
		b.stored(i, m, &r, err)
	case maybeStored(err):
		b.fail(i, err, false)
	default:
		code := client.CodeOf(err)
		b.fail(i, failure, (code == client.CodeClient || code == client.CodeMessageIllegal) && !errors.Is(err, client.ErrNotWritable))
	}
}

func maybeStored(err error) bool {
	failure, ok := errors.AsType[*client.Error](err)
	return ok && failure.MaybeStored
}

// stored sets the result of a stored message. err is the error of its request.
func (b *batchSend) stored(i int, m *client.Message, r *client.SendResult, err error) {
	result := sendResult{Status: http.StatusOK, ID: r.ID, Handle: r.RecallHandle, Duplicate: r.Duplicate}
	if m.Delivery.Immediate() {
		result.Place = naming.PlaceText(r.Queue.Broker, r.Queue.ID, r.Offset)
	}
	if errors.Is(err, client.ErrNotDurable) {
		result.Warning = err.Error()
	}
	b.results[i] = result
	b.c.Did(activity.Send, b.topic, 1)
}

// fail sets the result of a message that has failed. Unless the message itself is invalid, that ends the sending.
func (b *batchSend) fail(i int, err error, invalid bool) {
	text := apierror.Text(&display.Printer{Lang: b.c.Lang}, err)
	b.results[i] = sendResult{Status: apierror.StatusOf(err), Error: text, MaybeStored: maybeStored(err)}
	if b.stopped == nil && !invalid {
		b.stopped = err
	}
}

// outcome completes the results. If the sending has ended before any message could be stored, the request fails as a whole.
func (b *batchSend) outcome() (*SentBatch, error) {
	b.c.Note("messages", len(b.results))
	if b.stopped != nil && !slices.ContainsFunc(b.results, func(r sendResult) bool { return r.Status == http.StatusOK || r.MaybeStored }) {
		return nil, b.stopped
	}
	sent := &SentBatch{Results: b.results}
	for i, r := range b.results {
		if r.Status == 0 {
			b.results[i] = sendResult{Status: http.StatusFailedDependency, Error: "not sent, because an earlier message has failed"}
		}
		if r.Status != http.StatusOK {
			sent.Failed++
		}
	}
	b.c.Note("failed", sent.Failed)
	return sent, nil
}
