// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/numbering"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// model knows what clients and the operator were told, and judges what they see later. It knows nothing about the insides of servers.
type model struct {
	failf func(format string, args ...any)

	mu             sync.Mutex // guards the model with its topics, groups and messages
	topics         map[string]*topic
	messages       []*message                // by id
	ends           map[client.Queue]*message // the acknowledged message with the highest offset
	facts          map[string]fact
	expiredBefore  time.Time // retention may have removed older messages
	cleanedAt      time.Time // of the last forced cleaning that was allowed
	firstCleanedAt time.Time // of the first one
	safe           bool      // the cluster has holdUnreadMessages
	shortLog       bool      // the log is so short that consumed messages may be gone
	removedAt      time.Time // when a broker has last removed a log file
	notices        []string  // that the last command has given
	applied        map[*rule]map[*message]bool

	mergedRequests int // how many requests with several messages the producers have sent
	events
	rollBacks atomic.Int32 // calls of rollBack
}

type topic struct {
	name       string
	queues     int32 // in each broker group, at its creation; 0: 1
	attributes map[string]string
	tag        string // of all messages; the groups that pull subscribe to it
	paused     bool   // producers send nothing
	groups     []*group
	latest     map[string]*message // by key: the last one that was acknowledged with its place
	changes    periods             // in which the operator has changed its queues, or has deleted and created it
	deleting   periods             // in which the operator has deleted and created it, so that its offsets start again
	deletions  periods             // commands that have reported success
	keptAt     time.Time           // when a master has last logged that it learned of a deletion late

	grows      bool              // its queues change only by growths, which keep the order
	grown      bool              // a growth is done, so the late consumers start
	unordered  bool              // it gets sharding keys, but is not declared as ordered
	kafka      bool              // Kafka's clients use it, so it cannot lose queues
	partitions []numbering.Queue // as far as Kafka's clients have used them
}

func (t *topic) tiered() bool    { return t.attributes["tiered.local.time"] != "" }
func (t *topic) compacted() bool { return protocol.IsCompacted(t.attributes) }

// group is a consumer group in one topic.
type group struct {
	name        string
	topic       *topic
	ordered     bool
	pulls       bool
	kafka       bool      // its members are Kafka's consumers
	members     int       // that pull
	startsAtEnd bool      // of a queue in which it has no offset
	pausedAt    time.Time // since when one of its members is paused, or zero
	pauses      periods   // the commands that have paused or resumed one of its members
	receipts    map[*message]*receipt
	handled     map[*message]time.Time         // when last. A reset removes the entries
	newest      map[string]map[string]*message // that was handled, by key and queue
	resets      periods                        // one for each attempt
	progress    map[string]*progress           // of a group that pulls, by queue
}

// kind is the way of a message to its queue.
type kind int

const (
	direct kind = iota
	timed
	transactional
)

type message struct {
	id          int
	topic       *topic
	kind        kind
	key         string // ordered groups handle the messages of a key in the order of their ids
	sent, acked time.Time
	due         time.Time    // before which no consumer may see it,
	early       time.Time    // unless the operator has asked for its delivery at this time
	queue       client.Queue // zero: not known
	offset      int64
	requests    int // how often producers have written it to a connection
	lastRequest time.Time
	oldRoute    bool   // its producer never asks for the route again
	resent      bool   // it becomes a dead letter, which the operator resends
	removed     bool   // with its queue, after all groups had received it. Retries are still owed
	excused     *rule  // by which it may be missing
	banned      string // why it must not be seen
	bannedAt    time.Time
	purged      period // of the successful command that has purged it, or zero
}

// earliest returns the first time at which the message may be in its topic.
func (m *message) earliest() time.Time {
	if !m.early.IsZero() && m.early.Before(m.due) {
		return m.early
	}
	return m.due
}

// fact is a value that an operation has set with success.
type fact struct {
	want string
	read func() ([]string, error) // returns the value at each place that has it
}

func newModel(failf func(string, ...any)) *model {
	return &model{failf: failf, topics: map[string]*topic{}, ends: map[client.Queue]*message{}, facts: map[string]fact{}, applied: map[*rule]map[*message]bool{}}
}

func (o *model) addTopic(t topic) *topic {
	t.latest = map[string]*message{}
	o.locked(func() { o.topics[t.name] = &t })
	return &t
}

// addGroup adds a group that must get all messages of the topic. No client may run.
func (t *topic) addGroup(name string) *group {
	g := &group{name: name, topic: t, receipts: map[*message]*receipt{}, handled: map[*message]time.Time{}, newest: map[string]map[string]*message{}}
	t.groups = append(t.groups, g)
	return g
}

// allowsLocked reports whether there is a rule, and records for the summary that a message has needed it.
func (o *model) allowsLocked(r *rule, m *message) bool {
	if r == nil {
		return false
	}
	if o.applied[r] == nil {
		o.applied[r] = map[*message]bool{}
	}
	o.applied[r][m] = true
	return true
}

func (m *message) String() string {
	return fmt.Sprintf("message %d of %s (sent %s, acknowledged %s, due %s, key %q, at %s/%d/%d)",
		m.id, m.topic.name, clock(m.sent), clock(m.acked), clock(m.due), m.key, m.queue.Broker, m.queue.ID, m.offset)
}

// body returns the id, followed by text that depends on it.
func (m *message) body() []byte {
	return fmt.Appendf(nil, "<message %d>%s", m.id, bytes.Repeat(fmt.Append(nil, m.id, " "), 47))
}

var bodyStart = regexp.MustCompile(`<message (\d+)>`)

// findLocked returns the messages whose bodies begin somewhere in data.
func (o *model) findLocked(data []byte) (found []*message) {
	for _, match := range bodyStart.FindAllSubmatch(data, -1) {
		if id, err := strconv.Atoi(string(match[1])); err == nil && id < len(o.messages) {
			found = append(found, o.messages[id])
		}
	}
	return found
}

// owed reports whether the cluster has promised to deliver the message.
func (m *message) owed() bool { return !m.acked.IsZero() && m.excused == nil && m.banned == "" }

// ban records that no consumer may see the message from now on.
func (m *message) ban(reason string) { m.banned, m.bannedAt = reason, time.Now() }

// locked runs a function that reads or changes the model.
func (o *model) locked(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

// each calls f with each message, under the lock.
func (o *model) each(f func(*message)) {
	o.locked(func() {
		for _, m := range o.messages {
			f(m)
		}
	})
}

// newMessage returns a message that is about to be sent.
func (o *model) newMessage(t *topic, key string, delay time.Duration) *message {
	o.mu.Lock()
	defer o.mu.Unlock()
	m := &message{id: len(o.messages), topic: t, key: key, sent: time.Now(), due: time.Now().Add(delay).Truncate(time.Millisecond)}
	o.messages = append(o.messages, m)
	return m
}

// acknowledged records a successful send whose place is not known.
func (o *model) acknowledged(m *message) { o.locked(func() { m.acked = time.Now() }) }

// stored records a successful send. Rules: the offsets of a queue never go back, and a key stays in its queue.
func (o *model) stored(m *message, q client.Queue, offset int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	m.acked, m.queue, m.offset = time.Now(), q, offset
	if m.excused != nil { // its queue was deleted or cut while the response was on its way
		return
	}
	switch last := o.ends[q]; {
	case last == nil || offset > last.offset || m.topic.deleting.overlap(last.sent, m.acked):
		o.ends[q] = m
	case offset == last.offset || last.acked.Before(m.sent):
		o.failf("offsets went back: %s follows %s", m, last)
	}
	if last := m.topic.latest[m.key]; m.key != "" && last != nil && last.queue != q && !m.topic.grows {
		o.checkMoveLocked(last, m)
	}
	m.topic.latest[m.key] = m
}

// seen returns the message with a body that a group, or with nil the operator, has read from a topic. It returns nil after a failure. Rules:
// a message is unchanged, in its own topic and not early, and nothing returns that was deleted, recalled or rolled back.
func (o *model) seen(g *group, t *topic, body []byte) *message {
	o.mu.Lock()
	defer o.mu.Unlock()
	reader, found := "the operator", o.findLocked(body)
	if g != nil {
		reader = "group " + g.name
	}
	if len(found) != 1 || !bytes.Equal(body, found[0].body()) {
		o.failf("%s got a message that nobody has sent: %.40q", reader, body)
		return nil
	}
	m := found[0]
	switch deletion, returned := o.returnedLocked(m, g); {
	case m.topic != t:
		o.failf("%s reads topic %s, and got %s", reader, t.name, m)
	case time.Now().Before(m.earliest()):
		o.failf("%s got %s too early", reader, m)
	case m.banned != "":
		o.failf("%s got %s, which was %s", reader, m, m.banned)
	case returned:
		o.failf("%s got %s, which was deleted from %s to %s, and no rule allows that", reader, m, clock(deletion.from), clock(deletion.to))
	default:
		return m
	}
	return nil
}

// leftLogLocked returns the rule by which the log file of a message may have been removed, or nil.
func (o *model) leftLogLocked(m *message) *rule {
	switch {
	case m.earliest().Before(o.expiredBefore):
		return ruleAge
	case m.earliest().Before(o.cleanedAt):
		return ruleFullDisk
	}
	return nil
}

// expiryLocked returns the rule by which retention may have removed a message from its topic, or nil.
func (o *model) expiryLocked(m *message) *rule {
	switch why := o.leftLogLocked(m); {
	case why == nil || m.topic.tiered():
		return nil
	case !m.topic.compacted():
		return why
	case m.tombstone() || slices.ContainsFunc(o.messages[m.id+1:], func(later *message) bool { return later.topic == m.topic && later.key == m.key }):
		return ruleReplaced
	}
	return nil
}

func (o *model) expiredLocked(m *message) bool { return o.expiryLocked(m) != nil }

// lacksLocked reports whether the cluster still has to deliver a message to a group.
func (o *model) lacksLocked(g *group, m *message) bool {
	if _, handled := g.handled[m]; handled || m.acked.IsZero() || m.banned != "" || m.tombstone() {
		return false
	}
	why := cmp.Or(m.excused, o.expiryLocked(m))
	if why == nil && g.receipts[m] != nil && !g.ordered { // retry topics are neither tiered nor compacted
		why = o.leftLogLocked(m)
	}
	if why == ruleFullDisk && o.holdsLocked(g) {
		return true
	}
	return !o.allowsLocked(why, m)
}

// holdsLocked reports whether forced cleaning had to keep all messages that a group lacks. That needs holdUnreadMessages,
// and stored progress from before the first cleaning. After a reset, the group may lack messages that it had read.
func (o *model) holdsLocked(g *group) bool {
	const commitTime = 10 * time.Second // within which a consumer stores its progress
	if !o.safe || len(g.resets) > 0 {
		return false
	}
	for _, at := range g.handled {
		if at.Add(commitTime).Before(o.firstCleanedAt) {
			return true
		}
	}
	return false
}

// unconsumed returns an error if a group lacks messages that were due before a time. Rule: each acknowledged message reaches each group.
func (o *model) unconsumed(before time.Time) error {
	var missing []string
	o.each(func(m *message) {
		for _, g := range m.topic.groups {
			if m.due.Before(before) && o.lacksLocked(g, m) {
				missing = append(missing, fmt.Sprintf("group %s lacks %s", g.name, m))
			}
		}
	})
	return listed(missing)
}

func listed(problems []string) error {
	if len(problems) == 0 {
		return nil
	}
	return fmt.Errorf("%d in all, from: %s; to: %s", len(problems), problems[0], problems[len(problems)-1])
}

// summary returns the numbers of messages, also of those that each rule was applied to.
func (o *model) summary() string {
	acked, owed := 0, 0
	o.each(func(m *message) {
		if !m.acked.IsZero() {
			acked++
		}
		if m.owed() {
			owed++
		}
	})
	parts := []string{fmt.Sprintf("%d messages acknowledged, %d of them owed", acked, owed)}
	o.locked(func() {
		for _, r := range rules {
			if n := len(o.applied[r]); n > 0 {
				parts = append(parts, fmt.Sprintf("%s: %d", r.name, n))
			}
		}
	})
	return strings.Join(parts, "; ")
}
