// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// session is what the proxy knows about one client.
type session struct {
	id      string
	handles handles
	lookout lookout
	all     *sessions

	// sessions.mu guards the following fields.
	from       caller
	language   remoting.Language // of its settings
	seen       time.Time         // of the last heartbeat, settings or receive with renewal
	outbox     *outbox           // of the newest telemetry stream; nil: none is open
	topics     []string          // to which the client sends, and whose transactions it can be asked about
	consumer   *consumer         // nil: none
	liteParent string            // topic of its last subscription to lite topics
	renewing   []groupKey        // what it reads as a push consumer
	detached   bool              // the telemetry stream has ended, and no call has followed
	// sentTo holds the topics to which the client has sent messages. Its settings need not name them.
	sentTo map[string]struct{}
	// firstReceives holds when the client first received from each topic, for groups with deliver.to=all.
	firstReceives map[groupKey]time.Time
}

// consumer describes the membership of a client in a group. It is immutable.
type consumer struct {
	group  string
	client caller
	kind   pb.ClientType
	software
	requestTimeout time.Duration // of its settings; 0: not known
	subscriptions  []*protocol.SubscriptionData
	// withoutSettings is true if the client is known only from its heartbeats. Its subscriptions are then taken from
	// its receives; see noteSubscription.
	withoutSettings bool
}

func (c *consumer) isLite() bool {
	return c.kind == pb.ClientType_LITE_PUSH_CONSUMER || c.kind == pb.ClientType_LITE_SIMPLE_CONSUMER
}

func (s *session) client() caller {
	s.all.mu.RLock()
	defer s.all.mu.RUnlock()
	return s.from
}

// seemsRunningLocked reports whether the client has a telemetry stream, or has made a call on a connection that is still
// open. A client with several endpoints spreads its calls over them, but has its stream at one, and says goodbye to one.
func (s *session) seemsRunningLocked() bool {
	return s.outbox != nil || (!s.detached && !s.from.conn.Closed())
}

// confirmedFor is how long a call proves that a client without a telemetry stream runs. It covers the pause before the
// next report to the brokers.
const confirmedFor = 2 * maxAnnouncePause

// isConfirmed reports whether a client is known to run. An open connection does not prove that, because it may be that
// of a load balancer.
func (all *sessions) isConfirmed(id string) bool {
	all.mu.RLock()
	defer all.mu.RUnlock()
	s := all.byID[id]
	return s != nil && s.seemsRunningLocked() && (s.outbox != nil || time.Since(s.seen) < confirmedFor)
}

// sessions holds the sessions by client id.
type sessions struct {
	guard *auth.Guard // may be nil

	mu        sync.RWMutex
	byID      map[string]*session
	producers map[string]map[*session]struct{} // with a telemetry stream, by topic
}

func newSessions() *sessions {
	return &sessions{byID: map[string]*session{}, producers: map[string]map[*session]struct{}{}}
}

func (all *sessions) len() int {
	all.mu.RLock()
	defer all.mu.RUnlock()
	return len(all.byID)
}

// find returns the session of a client, or nil.
func (all *sessions) find(id string) *session {
	all.mu.RLock()
	defer all.mu.RUnlock()
	return all.byID[id]
}

// touch returns the session of a client, which it creates if necessary, and notes that the client is alive.
func (all *sessions) touch(from caller) (*session, error) {
	return all.update(from, func(*session) {})
}

// update is touch, and calls change with the lock held.
func (all *sessions) update(from caller, change func(*session)) (*session, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.byID[from.id]
	if s == nil {
		if len(all.byID) >= maxSessions {
			return nil, refuse(pb.Code_TOO_MANY_REQUESTS, "this server has %d clients: use another server, or fewer clients", maxSessions)
		}
		s = &session{id: from.id, all: all}
		all.byID[s.id] = s
	}
	s.from, s.seen, s.detached = from, time.Now(), false
	change(s)
	return s, nil
}

// setStreamLocked sets the telemetry stream of a session, and the topics for which it takes checks of transactions.
func (all *sessions) setStreamLocked(s *session, o *outbox, topics []string) {
	for _, topic := range s.topics {
		if delete(all.producers[topic], s); len(all.producers[topic]) == 0 {
			delete(all.producers, topic)
		}
	}
	s.outbox, s.topics = o, topics
	for _, topic := range topics {
		if all.producers[topic] == nil {
			all.producers[topic] = map[*session]struct{}{}
		}
		all.producers[topic][s] = struct{}{}
	}
}

// streamEnded removes a telemetry stream, unless the client has opened another one. The session stays until it expires.
func (all *sessions) streamEnded(id string, o *outbox) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byID[id]; s != nil && s.outbox == o {
		all.setStreamLocked(s, nil, nil)
		s.detached = true
	}
}

// publishes notes that a client has sent a half message to a topic, which its settings may not list. It reports whether that is new.
func (all *sessions) publishes(id, topic string) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.byID[id]
	if s == nil || s.outbox == nil || len(s.topics) >= maxEntries || slices.Contains(s.topics, topic) {
		return false
	}
	all.setStreamLocked(s, s.outbox, append(s.topics, topic))
	return true
}

// noteSend notes that a client has sent a message to a topic, so that the client is listed as a producer. It reports
// whether that is new. Only then does it take the write lock.
func (all *sessions) noteSend(id, topic string) bool {
	all.mu.RLock()
	s := all.byID[id]
	known := s == nil || len(s.sentTo) >= maxEntries
	if !known {
		_, known = s.sentTo[topic]
	}
	all.mu.RUnlock()
	if known {
		return false
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if s.sentTo == nil {
		s.sentTo = map[string]struct{}{}
	}
	s.sentTo[strings.Clone(topic)] = struct{}{}
	return true
}

// publishedTopics returns the topics that have a producer with a telemetry stream.
func (all *sessions) publishedTopics() []string {
	all.mu.RLock()
	defer all.mu.RUnlock()
	return slices.Collect(maps.Keys(all.producers))
}

// producer describes a client that sends to some topics.
type producer struct {
	client   caller
	language remoting.Language
	topics   []string
}

// publishers returns the producers that seem to be running, with the topics that they have named or sent to.
func (all *sessions) publishers() (list []producer) {
	all.mu.RLock()
	defer all.mu.RUnlock()
	for _, s := range all.byID {
		if s.consumer != nil || !s.seemsRunningLocked() || len(s.topics)+len(s.sentTo) == 0 {
			continue
		}
		topics := slices.AppendSeq(slices.Clone(s.topics), maps.Keys(s.sentTo))
		slices.Sort(topics)
		topics = slices.Compact(topics)
		list = append(list, producer{s.from, s.language, topics[:min(len(topics), maxEntries)]})
	}
	return list
}

// consumers returns the consumers that seem to be running.
func (all *sessions) consumers() (list []*consumer) {
	all.mu.RLock()
	defer all.mu.RUnlock()
	for _, s := range all.byID {
		if s.consumer != nil && s.seemsRunningLocked() {
			list = append(list, s.consumer)
		}
	}
	return list
}

// consumer returns the membership of a client and its telemetry stream. Each may be nil.
func (all *sessions) consumer(id string) (*consumer, *outbox) {
	all.mu.RLock()
	defer all.mu.RUnlock()
	if s := all.byID[id]; s != nil {
		return s.consumer, s.outbox
	}
	return nil, nil
}

// isLite reports whether a client reads lite topics. If the client has not told its type, the result is likely.
func (all *sessions) isLite(id string, likely bool) bool {
	if c, _ := all.consumer(id); c != nil {
		return c.isLite()
	}
	return likely
}

// tellProducer passes a command to any producer of a topic that reads its telemetry stream. It does not block.
func (all *sessions) tellProducer(topic string, command *pb.TelemetryCommand) {
	all.mu.RLock()
	defer all.mu.RUnlock()
	for s := range all.producers[topic] {
		if all.guard.May(s.from.forGuard(), auth.Pub, auth.Topic, topic) && s.outbox.add(command) {
			return
		}
	}
}

// remove removes the session of a client and returns it, or nil. Its fields no longer change.
func (all *sessions) remove(id string) *session {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.byID[id]
	if s != nil {
		all.setStreamLocked(s, nil, nil)
		delete(all.byID, id)
	}
	return s
}

// expire returns the sessions that were seen since a time, and the others. It removes those others that have no telemetry stream.
func (all *sessions) expire(since time.Time) (alive, silent []*session) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for id, s := range all.byID {
		if s.seen.After(since) {
			alive = append(alive, s)
			continue
		}
		silent = append(silent, s)
		if s.outbox == nil {
			delete(all.byID, id)
		}
	}
	return alive, silent
}
