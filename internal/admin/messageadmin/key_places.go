// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	maxKeySearches = 100         // after so many keys, reading the whole topic once is cheaper than a search for each key
	maxKeyVersions = 1024        // messages that a search for one key reads from each broker
	maxScanAge     = time.Second // of what KeyPlaces has read, before it reads the newer messages
)

// KeyPlaces finds the queues of a compacted topic that have a key. It looks at the stored messages, because classic clients and gRPC
// clients hash keys differently, and applications can choose any queue. It is not safe for concurrent use.
type KeyPlaces struct {
	a       *admin.Conn
	topic   string
	configs map[string]*protocol.TopicConfig // by broker group
	// once is set if the topic is read only at the first call. The caller reports its own messages to sent.
	once bool

	searches int
	warned   bool
	keys     map[string]keyHolders           // what scan has read
	ends     map[protocol.MessageQueue]int64 // where scan continues
	scanned  time.Time                       // zero before the first scan
	scanErr  error
}

// keyHolder is the last message of a key in one queue.
type keyHolder struct {
	place     topicadmin.Place
	stored    int64 // ms
	tombstone bool
}

// keyHolders has at most one entry for each queue.
type keyHolders []keyHolder

func (all keyHolders) with(m *Stored) keyHolders {
	next := keyHolder{m.Place(), m.StoreTimestamp, m.IsTombstone()}
	i := slices.IndexFunc(all, func(h keyHolder) bool { return h.place.Broker == m.Broker && h.place.QueueID == m.QueueID })
	if i < 0 {
		return append(all, next)
	}
	if m.QueueOffset > all[i].place.Offset {
		all[i] = next
	}
	return all
}

// NewKeyPlaces returns nil if a topic is not compacted. It returns an error if no broker shows the settings of the topic.
func NewKeyPlaces(ctx context.Context, a *admin.Conn, topic string) (*KeyPlaces, error) {
	configs, err := topicadmin.TopicConfigs(ctx, a, admin.Target{}, topic)
	if len(configs) == 0 {
		return nil, err
	}
	for _, c := range configs {
		if protocol.IsCompacted(c.Attributes) {
			return &KeyPlaces{a: a, topic: topic, configs: configs, keys: map[string]keyHolders{}, ends: map[protocol.MessageQueue]int64{}}, nil
		}
	}
	return nil, nil
}

// Writable returns the queues to which producers write.
func (k *KeyPlaces) Writable() (queues []protocol.MessageQueue) {
	for _, broker := range admin.SortedKeys(k.configs) {
		if c := k.configs[broker]; protocol.CanWrite(c.Perm) {
			for id := range min(c.WriteQueueNums, protocol.MaxQueues) {
				queues = append(queues, protocol.MessageQueue{Topic: k.topic, BrokerName: broker, QueueID: id})
			}
		}
	}
	return queues
}

// Queues returns where a message with the property KEYS has to go. A value goes to the queue with the newest message of the key, and a
// tombstone to each queue that has a value. The result is empty for a new key, and if k is nil: the caller chooses a queue then.
func (k *KeyPlaces) Queues(ctx context.Context, key string, tombstone bool) ([]protocol.MessageQueue, error) {
	if k == nil || strings.TrimSpace(key) == "" {
		return nil, nil
	}
	holders, err := k.find(ctx, key, tombstone)
	switch {
	case err == nil:
	case !tombstone:
		k.warn("a new value may not replace the old one", err)
	case admin.IsCode(err, protocol.NoPermission):
		k.warn("each queue gets the tombstones", err)
		return k.Writable(), nil
	default:
		return nil, fmt.Errorf("key %.100q is not deleted, because not all queues of topic %s can be searched for it: %w", key, k.topic, err)
	}
	slices.SortStableFunc(holders, func(a, b keyHolder) int { return cmp.Compare(b.stored, a.stored) })
	var newest, withValue []protocol.MessageQueue
	writable := k.Writable()
	for _, h := range holders {
		q := protocol.MessageQueue{Topic: k.topic, BrokerName: h.place.Broker, QueueID: h.place.QueueID}
		if newest == nil && slices.Contains(writable, q) {
			newest = append(newest, q)
		}
		if !h.tombstone {
			withValue = append(withValue, q)
		}
	}
	if tombstone && len(withValue) > 0 {
		return withValue, nil
	}
	return newest, nil
}

// sent records that a queue has got the newest message of a key. k may be nil.
func (k *KeyPlaces) sent(key string, q protocol.MessageQueue, tombstone bool) {
	if k != nil {
		others := slices.DeleteFunc(k.keys[key], func(h keyHolder) bool { return h.place.Broker == q.BrokerName && h.place.QueueID == q.QueueID })
		k.keys[key] = append(others, keyHolder{topicadmin.Place{Broker: q.BrokerName, QueueID: q.QueueID}, math.MaxInt64, tombstone})
	}
}

func (k *KeyPlaces) warn(effect string, cause error) {
	if !k.warned {
		k.warned = true
		k.a.Notice("%s, because the keys of topic %s cannot be read: %v", effect, k.topic, cause)
	}
}

// find returns the queues with a key. With all, it is an error if a queue with the key may be missing in the result.
func (k *KeyPlaces) find(ctx context.Context, key string, all bool) (keyHolders, error) {
	if all {
		if err := k.a.NeedAllQueues(ctx, admin.Target{}, k.topic); err != nil {
			return nil, err
		}
	}
	if k.searches++; k.searches <= maxKeySearches && k.scanned.IsZero() && !k.once {
		holders, complete, err := k.search(ctx, key, all)
		if !all || err == nil && complete && len(holders) > 0 { // a broker without a key index finds nothing
			return holders, err
		}
	}
	if k.scanned.IsZero() || !k.once && time.Since(k.scanned) > maxScanAge {
		k.scanErr, k.scanned = k.scan(ctx), time.Now()
	}
	return k.keys[key], k.scanErr
}

// search uses the key index, which has each word of a key. complete is false if older messages were left out.
func (k *KeyPlaces) search(ctx context.Context, key string, all bool) (holders keyHolders, complete bool, err error) {
	var mu sync.Mutex
	var gap atomic.Bool
	found := 0
	query := KeyQuery{Topic: k.topic, Key: message.SplitKeys(key, "")[0], Max: DefaultKeyMax, Gap: func(admin.Broker) { gap.Store(true) }}
	if all || query.Key != key {
		query.Max = maxKeyVersions
	}
	query.Each = func(m *Stored) {
		mu.Lock()
		defer mu.Unlock()
		if found++; m.Property(message.PropKeys) == key {
			holders = holders.with(m)
		}
	}
	_, err = ByKey(ctx, k.a, admin.Target{}, query)
	return holders, found < query.Max && !gap.Load(), err
}

// scan reads the messages that it has not read before.
func (k *KeyPlaces) scan(ctx context.Context) error {
	spans, failed := topicadmin.Spans(ctx, k.a, admin.Target{}, k.topic)
	for _, s := range spans {
		s.First = max(s.First, k.ends[s.Queue()])
		for m, err := range Messages(ctx, k.a, s) {
			if err != nil {
				return err
			}
			key := m.Property(message.PropKeys)
			k.keys[key], k.ends[s.Queue()] = k.keys[key].with(m), m.QueueOffset+1
		}
	}
	return failed
}

// producerQueue returns the queue that the producer of a message chooses for the message's key, or false if the producer uses no key.
// property returns a property of the message. Only messages of gRPC clients have the property __BORNHOST.
func producerQueue(rt *route.Route, property func(name string) string, compacted bool) (protocol.MessageQueue, bool) {
	writable := rt.Write
	key, grpc := property(message.PropShardingKey), property(message.PropBornHost) != ""
	if lite := property(message.PropLiteTopic); lite != "" {
		key, grpc = lite, true
	} else if key == "" && grpc && compacted {
		key = property(message.PropKeys)
	}
	switch {
	case key == "":
		return protocol.MessageQueue{}, false
	case grpc:
		return writable[message.GrownBucketOfKey(key, rt.First, int32(len(writable)))], true
	}
	return writable[message.QueueOfKey(key, len(writable))], true
}
