// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrNoMessage is wrapped by the error about a message that no broker has.
var ErrNoMessage = errors.New("message not found")

// ErrUnknownOffsetID is wrapped by the error about an id that does not contain the address of a broker of the cluster: it
// is a unique id, which a client created, or the broker no longer exists.
var ErrUnknownOffsetID = errors.New("not an offset id of this cluster")

// ByOffsetID returns the message with an offset id, which contains a broker's address and a physical offset. It reads
// from the broker of the target, if there is one, else from the address in the id, provided that it belongs to the
// cluster. If not, it asks all groups: the broker may have failed, and the others of its group have the message at the same offset.
// The id may also contain the address of a listener; see behindListener.
func ByOffsetID(ctx context.Context, a *admin.Conn, t admin.Target, id string) (*Stored, error) {
	host, physicalOffset, err := message.ParseOffsetID(id)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnknownOffsetID, err)
	}
	b, err := brokerAt(ctx, a, t, host)
	if port := id[len(id)-24:]; errors.Is(err, ErrUnknownOffsetID) && strings.HasPrefix(port, "0000") { // unique ids have a process id there
		m, err := inAnyLog(ctx, a, t, id, physicalOffset, err)
		if errors.Is(err, ErrUnknownOffsetID) {
			return behindListener(ctx, a, t, host, physicalOffset, err)
		}
		return m, err
	}
	if err != nil {
		return nil, err
	}
	m, err := InLog(ctx, a, b, physicalOffset)
	if err != nil && !errors.Is(err, ErrNoMessage) {
		err = fmt.Errorf("ask %s for message %s: %w", b, id, err)
		return inAnyLog(ctx, a, admin.Target{Broker: b.Name}, id, physicalOffset, err) // the group may have another master
	}
	return m, err
}

// inAnyLog returns the message with an offset id from whichever group of the target has it. If all respond without it, it returns notFound.
func inAnyLog(ctx context.Context, a *admin.Conn, t admin.Target, id string, physicalOffset int64, notFound error) (*Stored, error) {
	t.All = true
	brokers, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	found, err := admin.Each("ask for message "+id, brokers, func(b admin.Broker) (*Stored, error) {
		m, err := InLog(ctx, a, b, physicalOffset)
		if errors.Is(err, ErrNoMessage) {
			return nil, nil
		}
		return m, err
	})
	for _, m := range found {
		if m != nil && strings.EqualFold(m.OffsetID(), id) {
			return m, nil
		}
	}
	return nil, cmp.Or(err, notFound)
}

// ByID returns the messages whose id, of either kind, is the key of the query: an offset id, or the unique id that a client created.
// The latter requires a topic. It is no error if there is none.
func ByID(ctx context.Context, a *admin.Conn, t admin.Target, q KeyQuery) ([]*Stored, error) {
	// Ids of both kinds look alike. Offset ids are tried first, because they need no topic.
	m, err := ByOffsetID(ctx, a, t, q.Key)
	switch {
	case err == nil && (strings.EqualFold(m.OffsetID(), q.Key) || t.Broker != ""):
		return []*Stored{m}, nil
	case err != nil && !errors.Is(err, ErrUnknownOffsetID) && !errors.Is(err, ErrNoMessage):
		return nil, err
	case q.Topic == "":
		return nil, nil
	}
	return ByKey(ctx, a, t, q)
}

// brokerAt returns the broker, master or slave, with the address.
func brokerAt(ctx context.Context, a *admin.Conn, t admin.Target, host netip.AddrPort) (admin.Broker, error) {
	if t.Broker != "" {
		masters, err := a.Readable(ctx, t)
		if err != nil {
			return admin.Broker{}, err
		}
		return masters[0], nil
	}
	info, err := a.Clusters(ctx)
	if err != nil {
		return admin.Broker{}, err
	}
	for _, b := range info.BrokerAddrTable {
		for _, addr := range b.BrokerAddrs {
			if addr == host.String() && (t.Cluster == "" || t.Cluster == b.Cluster) {
				return admin.Broker{Cluster: b.Cluster, Name: b.BrokerName, Addr: addr}, nil
			}
		}
	}
	return admin.Broker{}, fmt.Errorf("no broker has the address %s: %w", host, ErrUnknownOffsetID)
}

// KeyQuery selects messages by a key.
type KeyQuery struct {
	Topic, Key string
	Unique     bool // Key is the id that a message's client made, not one of its keys
	// Since and Until limit when they were stored. Zero means no limit.
	Since, Until time.Time
	// Max is the maximum number of messages of each broker and topic, the newest ones. 0 means DefaultKeyMax. More than a broker
	// returns at once (maxMsgsNumBatch) are read in parts.
	Max int
	// Each, if set, is called with the messages, which then are not in the result: many bodies may not fit into memory. Calls are
	// concurrent.
	Each func(*Stored)
	// Gap, if set, is called if messages may be missing, because more were stored at one time than a broker returns at once. It is
	// never called for brokers of this version. Calls are concurrent.
	Gap func(admin.Broker)

	origin string // if set, only messages that were sent to this topic
}

// DefaultKeyMax is the default of KeyQuery.Max.
const DefaultKeyMax = 64

// waitingTopics are the system topics whose messages are delivered to another topic later, if at all.
var waitingTopics = []string{protocol.TopicWheelTimer, protocol.TopicTransHalf, protocol.TopicSchedule}

// IsWaiting reports whether a message was stored to be delivered later: at its time, or when its transaction is committed. It stays
// stored after that.
func (m *Stored) IsWaiting() bool { return slices.Contains(waitingTopics, string(m.Topic)) }

// WaitingByKey returns messages with a key for which IsWaiting is true. The topic of the query is the one to which they are delivered; ""
// means any. If some brokers failed, the result contains the responses of the others.
func WaitingByKey(ctx context.Context, a *admin.Conn, t admin.Target, q KeyQuery) ([]*Stored, error) {
	brokers, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	results, err := admin.Each("ask for key "+q.Key+" among messages that are delivered later", brokers, func(b admin.Broker) ([]*Stored, error) {
		var all []*Stored
		for _, topic := range waitingTopics {
			one := q
			one.Topic, one.origin = topic, q.Topic
			found, err := byKeyAt(ctx, a, b, &one)
			if err != nil && !admin.IsCode(err, protocol.TopicNotExist) {
				return all, err
			}
			all = append(all, found...)
		}
		return all, nil
	})
	return slices.Concat(results...), err
}

// InLog returns the message at a position in the log of a broker.
func InLog(ctx context.Context, a *admin.Conn, b admin.Broker, physicalOffset int64) (*Stored, error) {
	m, err := view(ctx, a, b, "", physicalOffset)
	if admin.IsCode(err, protocol.SystemError) {
		return nil, fmt.Errorf("%s has no message at offset %d of its log: %w", b, physicalOffset, ErrNoMessage)
	}
	return m, err
}

// ByKey returns messages of a topic with a key, sorted by store time. It is no error if there is none. The error is
// ErrNoTopic if the topic does not exist. If some brokers failed, the result contains the responses of the others.
func ByKey(ctx context.Context, a *admin.Conn, t admin.Target, q KeyQuery) ([]*Stored, error) {
	brokers, err := a.MastersOfTopic(ctx, t, q.Topic)
	if err != nil {
		return nil, err
	}
	results, err := admin.Each("ask for key "+q.Key+" in topic "+q.Topic, brokers, func(b admin.Broker) ([]*Stored, error) { return byKeyAt(ctx, a, b, &q) })
	found := slices.Concat(results...)
	slices.SortStableFunc(found, func(m, o *Stored) int { return int(max(min(m.StoreTimestamp-o.StoreTimestamp, 1), -1)) })
	return found, err
}

// KeySearch is the result of a search for a key in all topics.
type KeySearch struct {
	Messages []*Stored
	Topics   int // largest number of topics that a broker has
	Searched int // how many of them were searched; fewer if the time was over
}

// ErrNoSearch is wrapped by the error about brokers that search only one topic at a time, such as RocketMQ's.
var ErrNoSearch = errors.New("this broker searches only one topic at a time; only Goddard brokers search all")

// SearchKey returns messages with a key in all topics except system topics. The topic of the query is ignored. If some brokers failed, the
// result contains the responses of the others.
func SearchKey(ctx context.Context, a *admin.Conn, t admin.Target, q KeyQuery) (*KeySearch, error) {
	masters, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	since, until, most := q.limits()
	results, err := admin.Each("search all topics for key "+q.Key, masters, func(b admin.Broker) (*KeySearch, error) {
		resp, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.QueryAllTopics, Header: header.Of(
			&protocol.QueryAllTopicsRequest{Key: q.Key, MaxNum: most, BeginTimestamp: since, EndTimestamp: until})})
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return nil, ErrNoSearch
		}
		if err != nil {
			return nil, err
		}
		var h protocol.QueryAllTopicsResponse
		if err := header.Decode(resp.Fields, &h); err != nil {
			return nil, err
		}
		found, err := readStored(resp.Body, b.Name)
		if err == nil {
			found, err = complete(ctx, a, b, q, found, h.More)
		}
		return &KeySearch{found, int(h.Topics), int(h.Searched)}, err
	})
	all := &KeySearch{}
	for _, r := range results {
		if r == nil {
			continue
		}
		all.Messages = append(all.Messages, r.Messages...)
		if r.Topics-r.Searched > all.Topics-all.Searched || r.Topics-r.Searched == all.Topics-all.Searched && r.Topics > all.Topics {
			all.Topics, all.Searched = r.Topics, r.Searched
		}
	}
	return all, err
}

// parallelTopics is the number of topics that InEachTopic searches at the same time.
const parallelTopics = 8

// InEachTopic is like SearchKey, but sends one query for each topic that is selected, so it works with all brokers. It
// leaves out system topics, and the topics that the user may not read.
func InEachTopic(ctx context.Context, a *admin.Conn, t admin.Target, q KeyQuery, selected func(topic string) bool) ([]*Stored, error) {
	topics, err := topicadmin.Topics(ctx, a)
	if err != nil {
		return nil, fmt.Errorf("%w; name the topic with --topic", err)
	}
	topics = slices.DeleteFunc(topics, func(topic string) bool { return protocol.IsSystemTopic(topic) || !selected(topic) })
	found := make([][]*Stored, len(topics))
	errs := make([]error, len(topics))
	parallel.Each(parallelTopics, topics, func(i int, topic string) {
		inTopic := q
		inTopic.Topic = topic
		found[i], errs[i] = ByKey(ctx, a, t, inTopic)
		if errors.Is(errs[i], admin.ErrNoTopic) || admin.IsCode(errs[i], protocol.NoPermission) {
			errs[i] = nil
		}
	})
	return slices.Concat(found...), cmp.Or(errs...)
}
