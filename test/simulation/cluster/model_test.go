// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cluster

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/client"
)

// model knows what clients and the operator were told, and judges what they see later. It knows nothing about the insides of servers.
type model struct {
	failf func(format string, args ...any)

	mu            sync.Mutex // guards the model with its topics, groups and messages
	topics        map[string]*topic
	messages      []*message                // by id
	ends          map[client.Queue]*message // the acknowledged message with the highest offset
	facts         map[string]fact
	expiredBefore time.Time // retention may have removed older messages
	notices       []string  // that the last command has given
	faults        []period
	rollBacks     atomic.Int32 // calls of rollBack
}

type period struct{ from, to time.Time } // to is zero until it has ended

type topic struct {
	name       string
	queues     int32 // in each broker group, at the start; 0: 1
	attributes map[string]string
	once       bool // no message may be stored twice
	recreated  bool // the operator deletes it and creates it again, so its offsets start again
	paused     bool // producers send nothing
	groups     []*group
}

// group is a consumer group in one topic.
type group struct {
	name     string
	topic    *topic
	ordered  bool
	received map[*message]bool      // also if the handler has failed
	handled  map[*message]time.Time // when last
	newest   map[[2]string]*message // that was handled, by key and queue
}

type message struct {
	id          int
	topic       *topic
	key         string // ordered groups handle the messages of a key in the order of their ids
	sent, acked time.Time
	due         time.Time    // before which no consumer may see it
	queue       client.Queue // zero: not known
	offset      int64
	oldRoute    bool   // its producer never asks for the route again
	removed     bool   // with its queue, after all groups had received it. Retries are still owed
	excused     string // the documented rule by which it may be missing
	banned      string // why it must not be seen
	bannedAt    time.Time
}

// fact is a value that an operation has set with success.
type fact struct {
	want string
	read func() ([]string, error) // returns the value at each place that has it
}

func newModel(failf func(string, ...any)) *model {
	return &model{failf: failf, topics: map[string]*topic{}, ends: map[client.Queue]*message{}, facts: map[string]fact{}}
}

func (m *message) String() string {
	return fmt.Sprintf("message %d of %s (sent %s, acknowledged %s, due %s, key %q, at %s/%d/%d)",
		m.id, m.topic.name, clock(m.sent), clock(m.acked), clock(m.due), m.key, m.queue.Broker, m.queue.ID, m.offset)
}

// body returns the id, followed by text that depends on it.
func (m *message) body() []byte { return bytes.Repeat(fmt.Append(nil, m.id, " "), 50) }

// owed reports whether the cluster has promised to deliver the message.
func (m *message) owed() bool { return !m.acked.IsZero() && m.excused == "" && m.banned == "" }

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

// stored records a successful send. Rule: the offsets of a queue never go back.
func (o *model) stored(m *message, q client.Queue, offset int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	m.acked, m.queue, m.offset = time.Now(), q, offset
	switch last := o.ends[q]; {
	case last == nil || offset > last.offset:
		o.ends[q] = m
	case !m.topic.recreated && (offset == last.offset || last.acked.Before(m.sent)):
		o.failf("offsets went back: %s follows %s", m, last)
	}
}

// seen returns the message with a body that was read from a topic, or nil after a failure. Rules: a message is unchanged, in its own
// topic and not early, and nothing returns that was deleted, recalled or rolled back.
func (o *model) seen(reader string, t *topic, body []byte) *message {
	o.mu.Lock()
	defer o.mu.Unlock()
	number, _, _ := strings.Cut(string(body), " ")
	id, err := strconv.ParseUint(number, 10, 31)
	if err != nil || int(id) >= len(o.messages) || !bytes.Equal(body, o.messages[id].body()) {
		o.failf("%s got a message that nobody has sent: %.40q", reader, body)
		return nil
	}
	switch m := o.messages[id]; {
	case m.topic != t:
		o.failf("%s reads topic %s, and got %s", reader, t.name, m)
	case time.Now().Before(m.due):
		o.failf("%s got %s too early", reader, m)
	case m.banned != "" && passed(m.bannedAt):
		o.failf("%s got %s, which was %s", reader, m, m.banned)
	default:
		return m
	}
	return nil
}

// handled records that a group has processed a message. Rule: an ordered group gets the messages of a key and queue in order. It may get
// messages again.
func (o *model) handled(g *group, m *message, queue string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, again := g.handled[m]
	g.handled[m] = time.Now()
	switch line := [2]string{m.key, queue}; {
	case g.newest[line] == nil || g.newest[line].id < m.id:
		g.newest[line] = m
	case g.ordered && !again && m.owed():
		o.failf("group %s got %s after %s", g.name, m, g.newest[line])
	}
}

// expiredLocked reports whether retention may have removed a message.
func (o *model) expiredLocked(m *message) bool {
	return m.due.Before(o.expiredBefore) && m.topic.attributes["tiered.local.time"] == ""
}

// unconsumed returns an error if a group lacks messages that were due before a time. Rule: each acknowledged message reaches each group.
func (o *model) unconsumed(before time.Time) error {
	var missing []string
	o.each(func(m *message) {
		for _, g := range m.topic.groups {
			if _, handled := g.handled[m]; !handled && m.owed() && m.due.Before(before) && !o.expiredLocked(m) {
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

// rollBack records that the cluster has returned to its state at some moment of a period. No client may run.
func (o *model) rollBack(moment period, reason string) {
	o.rollBacks.Add(1)
	o.locked(func() { clear(o.ends) })
	o.each(func(m *message) {
		if !m.acked.Before(moment.from) || !m.bannedAt.Before(moment.from) {
			m.excused, m.banned = reason, ""
		} else if last := o.ends[m.queue]; m.owed() && (last == nil || last.offset < m.offset) {
			o.ends[m.queue] = m
		}
		for _, g := range m.topic.groups {
			clear(g.newest)
			if m.due.After(moment.to) { // it was still waiting, and has to be delivered again
				delete(g.handled, m)
			}
		}
	})
}

// disturbed runs a fault, and records its period.
func (o *model) disturbed(fault func()) {
	o.locked(func() { o.faults = append(o.faults, period{from: time.Now()}) })
	fault()
	o.locked(func() { o.faults[len(o.faults)-1].to = time.Now() })
}

// calmLocked reports whether there was no fault in a period.
func (o *model) calmLocked(from, to time.Time) bool {
	return !slices.ContainsFunc(o.faults, func(f period) bool { return f.from.Before(to) && (f.to.IsZero() || f.to.After(from)) })
}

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
	return fmt.Sprintf("%d messages acknowledged, %d of them owed", acked, owed)
}
