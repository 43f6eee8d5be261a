// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	importPatience = 30 * time.Second // for a broker group that refuses messages, as during a failover
	importPause    = 250 * time.Millisecond
	compressAbove  = 4 << 10 // bytes, as in RocketMQ's clients
)

// Errors of Importer.Send.
var (
	ErrRefused     = errors.New("the broker refuses this message")
	ErrMaybeStored = errors.New("the broker did not confirm the send, so the message may be stored")
)

// FileMessage is the message of one line of a file. Package messagefile has the parser, which the SDK must not depend on.
type FileMessage struct {
	Line  int
	Bytes int    // is the length of the line
	Topic string // to which it was first sent; "" if the line names none
	// Broker and Queue are where it was stored in Topic. Queue is -1 if that is unknown. For a new queue of a grown
	// topic, it is the oldest ancestor, which has the earlier messages of the same keys.
	Broker     string
	Queue      int32
	Born       time.Time // zero if the line has no time
	Stored     time.Time // zero if the line has no time in the form of an export
	Flag       int32
	Properties map[string]string // including id, tag and keys, with RocketMQ's names
	Body       []byte
}

// Importer sends messages of a file to one topic. The stored messages are always the beginning of the file. It is not safe for
// concurrent use.
type Importer struct {
	a      *admin.Conn
	layout *route.Route // from the start, so that the queue of a key does not change during a failover
	sender *bulkSender
	moved  map[protocol.MessageQueue]protocol.MessageQueue
	places *KeyPlaces // nil: the topic is not compacted
	turn   int
	limit  int // of a body, bytes; 0: not requested yet
}

// NewImporter returns an Importer for an existing topic.
func NewImporter(ctx context.Context, a *admin.Conn, topic string) (*Importer, error) {
	if protocol.IsSystemTopic(topic) || protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic) {
		return nil, admin.Invalid("only brokers write to topic %s: name a topic of an application", topic)
	}
	data, err := a.TopicRoute(ctx, topic)
	if err != nil {
		return nil, err
	}
	rt := route.New(topic, data)
	if len(rt.Write) == 0 {
		return nil, fmt.Errorf("topic %s: %w", topic, ErrNotWritable)
	}
	places, err := placesIfPermitted(ctx, a, topic)
	if err != nil {
		return nil, err
	}
	if places != nil {
		places.once = true
	}
	sender := newBulkSender(a)
	sender.learn(rt)
	return &Importer{a: a, places: places, layout: rt, sender: sender, moved: map[protocol.MessageQueue]protocol.MessageQueue{}}, nil
}

// Imported is the result for one message of a file.
type Imported struct {
	Line int
	// Confirmed is false if the message is stored, but not yet on disk or on replicas.
	Confirmed bool
}

// Send stores messages for immediate delivery, also if a deduplication window has their ids or keys, and yields the result of each.
// The end of ctx does not interrupt a request.
//
// Every error but ErrRefused ends the iteration. After any error but ErrMaybeStored, the message is not stored, and no later one is.
func (im *Importer) Send(ctx context.Context, msgs []*FileMessage) iter.Seq2[Imported, error] {
	return func(yield func(Imported, error) bool) {
		copies, unprepared := im.prepareAll(ctx, msgs)
		for at := 0; at < len(copies); {
			n, err := im.sendPatiently(ctx, copies[at:])
			for end := at + n; at < end; at++ {
				if !yield(Imported{msgs[at].Line, copies[at].code == protocol.Success}, nil) {
					return
				}
			}
			if err == nil {
				continue
			}
			if open, ok := errors.AsType[unanswered](err); ok && open.later > 0 {
				err = fmt.Errorf("%w; so may those up to line %d", err, msgs[at+open.later].Line)
			}
			if !yield(Imported{Line: msgs[at].Line}, err) || !errors.Is(err, ErrRefused) {
				return
			}
			at++
		}
		if unprepared != nil {
			yield(Imported{Line: msgs[len(copies)].Line}, unprepared)
		}
	}
}

// prepareAll returns the copies of msgs, up to the first error.
func (im *Importer) prepareAll(ctx context.Context, msgs []*FileMessage) (copies []*outgoing, err error) {
	for _, m := range msgs {
		o, err := im.prepare(ctx, m)
		if err != nil {
			return copies, err
		}
		copies = append(copies, o)
	}
	return copies, nil
}

// prepare returns the copy of a message, with its queues.
func (im *Importer) prepare(ctx context.Context, m *FileMessage) (*outgoing, error) {
	properties := maps.Clone(m.Properties)
	if properties[message.PropUniqueKey] == "" {
		properties[message.PropUniqueKey] = message.NewUniqueID()
	}
	if properties[message.PropLiteTopic] != "" {
		delete(properties, message.PropMultiDispatch) // names the lite queue below the old topic
	}
	o, err := outgoingOf(m, properties)
	if err != nil {
		return nil, err
	}
	tombstone := len(m.Body) == 0 && properties[message.PropNoBody] != message.BodyEmpty
	if o.queues, err = im.places.Queues(ctx, properties[message.PropKeys], tombstone); err != nil {
		return nil, err
	}
	if len(o.queues) == 0 {
		o.queues = append(o.queues, im.queueOf(m, properties))
	}
	for _, q := range o.queues {
		im.places.sent(properties[message.PropKeys], q, tombstone)
	}
	return o, nil
}

// sendPatiently is like bulkSender.send, but repeats the send for importPatience while the broker group refuses it.
func (im *Importer) sendPatiently(ctx context.Context, copies []*outgoing) (n int, err error) {
	for deadline := time.Now().Add(importPatience); ctx.Err() == nil; {
		n, err := im.sender.send(ctx, copies)
		switch {
		case errors.As(err, new(unanswered)):
			return n, fmt.Errorf("%w: %w", ErrMaybeStored, err)
		case admin.IsCode(err, protocol.MessageIllegal):
			return n, fmt.Errorf("%w: %w", ErrRefused, err)
		case err == nil || !passes(err) || time.Now().After(deadline):
			return n, err
		}
		sleep.For(ctx, importPause)
		if data, err := im.a.TopicRoute(ctx, im.layout.Topic); err == nil {
			clear(im.sender.masters)
			im.sender.learn(route.New(im.layout.Topic, data))
		}
	}
	return 0, ctx.Err()
}

// Compacted reports whether the topic is compacted.
func (im *Importer) Compacted() bool { return im.places != nil }

// Check returns an error if brokers would refuse a message for its size, or for a missing key.
func (im *Importer) Check(ctx context.Context, m *FileMessage) error {
	if im.Compacted() && m.Properties[message.PropKeys] == "" {
		return errors.New("the topic is compacted, so each message needs the field keys")
	}
	return im.checkSize(ctx, m)
}

// checkSize returns an error if all brokers of the topic would refuse a message for its size, or if clients could not read it.
// The limit of the brokers applies after compression. It is not checked if they do not show it to this user.
func (im *Importer) checkSize(ctx context.Context, m *FileMessage) error {
	if len(m.Body) <= compressAbove {
		return nil
	}
	if len(m.Body) > message.DefaultMaxDecompressed {
		return fmt.Errorf("the body has %d bytes, but clients unpack at most %d", len(m.Body), message.DefaultMaxDecompressed)
	}
	if im.limit == 0 {
		im.limit = im.bodyLimit(ctx)
	}
	if len(m.Body) <= im.limit {
		return nil
	}
	o, err := outgoingOf(m, nil)
	if err == nil && len(o.body) > im.limit {
		err = fmt.Errorf("the body has %d bytes, and is too large also when compressed: the limit is %d (maxMessageSize)", len(m.Body), im.limit)
	}
	return err
}

// bodyLimit returns the highest maxMessageSize of the masters of the topic, or math.MaxInt if one is not known.
func (im *Importer) bodyLimit(ctx context.Context) (highest int) {
	asked := map[string]bool{}
	for _, q := range im.layout.Write {
		if asked[q.BrokerName] {
			continue
		}
		asked[q.BrokerName] = true
		b, _ := im.layout.Broker(q.BrokerName)
		values, _ := im.a.SettingsAt(ctx, admin.SettingsServer{Addr: b.Master(), Get: protocol.GetBrokerConfig})
		limit, err := strconv.Atoi(values["maxMessageSize"])
		if err != nil {
			return math.MaxInt
		}
		highest = max(highest, limit)
	}
	return highest
}

// passes reports whether the cause of a failed send usually ends by itself.
func passes(err error) bool {
	response, ok := errors.AsType[*protocol.Error](err)
	return !ok || slices.Contains([]int32{protocol.SystemBusy, protocol.ServiceNotAvailable, protocol.FlowControl}, response.Code)
}

func outgoingOf(m *FileMessage, properties map[string]string) (*outgoing, error) {
	o := &outgoing{flag: m.Flag, born: time.Now().UnixMilli(), body: m.Body, properties: copiedProperties(message.AppendProperties(nil, properties))}
	o.source = protocol.UnknownSource
	if protocol.CheckTopic(m.Topic) == nil {
		o.source = m.Topic
	}
	if !m.Born.IsZero() {
		o.born = m.Born.UnixMilli()
	}
	if len(m.Body) > compressAbove { // the original may have fitted into the broker's limit only this way
		packed, err := message.Compress(m.Body, message.CompressionZlib)
		if err != nil {
			return nil, err
		}
		if len(packed) < len(m.Body) {
			o.body, o.sysFlag = packed, message.FlagCompressed|message.CompressionZlib
		}
	}
	return o, nil
}

// queueOf selects a queue. Messages with the same sharding key, or else from the same queue, stay in one queue. In a topic with a deduplication
// window, other messages go to the group at which a producer would repeat them.
func (im *Importer) queueOf(m *FileMessage, properties map[string]string) protocol.MessageQueue {
	rt := im.layout
	if q, keyed := producerQueue(rt, func(name string) string { return properties[name] }, im.places != nil); keyed {
		return q
	}
	if m.Queue >= 0 {
		return im.successor(protocol.MessageQueue{Topic: rt.Topic, BrokerName: m.Broker, QueueID: m.Queue})
	}
	if im.places != nil {
		return rt.Write[message.QueueOfKey(properties[message.PropKeys], len(rt.Write))]
	}
	return im.next(topicadmin.HomeQueues(rt, properties[message.PropUniqueKey], properties[message.PropKeys]))
}

// successor returns the queue for the messages of an exported queue: the one with the same name if the topic has it.
func (im *Importer) successor(old protocol.MessageQueue) protocol.MessageQueue {
	queues := im.layout.Write
	q, ok := im.moved[old]
	if ok {
		return q
	}
	if i := slices.IndexFunc(queues, func(q protocol.MessageQueue) bool {
		return q.QueueID == old.QueueID && (q.BrokerName == old.BrokerName || old.BrokerName == "")
	}); i >= 0 {
		q = queues[i]
	} else { // not by turns, so that an import that is continued chooses the same
		q = queues[(message.QueueOfKey(old.BrokerName, len(queues))+int(old.QueueID))%len(queues)]
	}
	if len(im.moved) < protocol.MaxQueues {
		im.moved[old] = q
	}
	return q
}

func (im *Importer) next(queues []protocol.MessageQueue) protocol.MessageQueue {
	im.turn++
	return queues[(im.turn-1)%len(queues)]
}
