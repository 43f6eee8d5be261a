// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package binding keeps the namespaces of clients from mixing at a broker without enableNamespaces. Such a broker ignores
// the namespace in a request, so the clients of "test" and of "prod" would share the topic "orders".
//
//   - A new topic is bound to the first namespace that sends to it or consumes it, and refuses all others.
//   - An old topic refuses nobody, because its clients may have shared it for years. It is reported while two
//     namespaces use it.
//   - A request without a namespace neither binds a topic, nor is it refused.
//
// A topic is new if it was created after the broker could store bindings, which learnt.BindsFrom records. Each broker group
// binds its own queues. One that gets a topic later adopts the binding of the others.
//
// RocketMQ has no counterpart.
package binding

import (
	"maps"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// shared is the value of learnt.Namespace for a topic that is new here, but has several namespaces elsewhere.
	shared = "*"
	// usedFor is how long a namespace counts as a user of an old topic after its last request.
	usedFor = 24 * time.Hour
	// creationTime is how long after a send the creation of its topic counts as the work of that send.
	creationTime = 10 * time.Second
	// maxCreating limits Table.creating.
	maxCreating = 10_000
	// maxReported limits the topics in the result of Table.Mixed.
	maxReported = 20
)

// Deps holds the dependencies of a Table.
type Deps struct {
	State  *state.State
	Learnt *learnt.Table
	Topics *topic.Table
	// Mode returns how the broker treats namespaces. It must not block.
	Mode func() namespace.Mode
}

// use is a request of a namespace.
type use struct {
	namespace string
	at        time.Time
}

// Table holds the bindings of a broker. Its methods may be called concurrently, and do not block.
type Table struct {
	d Deps

	// mu is held while a topic gets bound, and guards the maps, which are keyed by topic. It is taken after topic.Table.mu.
	mu       vsync.Mutex
	creating map[string]use    // has the sends that may be creating their topics
	users    map[string][2]use // has the last two namespaces of each old topic, the latest first
}

// New returns a Table, and adds it to the state of the broker.
func New(d Deps) *Table {
	t := &Table{d: d, creating: map[string]use{}, users: map[string][2]use{}}
	d.State.Add(state.Component{Name: "namespaces of topics", RemoveTopic: t.forget})
	return t
}

func (t *Table) forget(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.users, name)
}

func keyOf(topic string) learnt.Key { return learnt.Key{Kind: learnt.Namespace, Topic: topic} }

var bindsFrom = learnt.Key{Kind: learnt.BindsFrom}

// exempt reports whether all namespaces may use a topic. Retries and lite topics follow the topics that they come from.
func (t *Table) exempt(name string) bool {
	return protocol.IsLMQ(name) || protocol.IsRetryTopic(name) || t.d.Topics.IsSystem(name)
}

// isNew reports whether a topic gets bound.
func (t *Table) isNew(c *topic.Config) bool {
	text, _ := t.d.Learnt.Get(bindsFrom)
	from, err := strconv.ParseInt(text, 10, 64)
	return err == nil && c.Since >= from
}

// Created implements topic.Hooks.Created.
func (t *Table) Created(c *topic.Config) {
	if t.exempt(c.TopicName) || !t.d.Learnt.Durable() || t.d.Mode() != namespace.Off {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.isNew(c) {
		t.d.Learnt.Set(bindsFrom, strconv.FormatInt(c.Since, 10))
	}
	if by, ok := t.creating[c.TopicName]; ok && time.Since(by.at) < creationTime {
		t.d.Learnt.Set(keyOf(c.TopicName), by.namespace)
	}
	delete(t.creating, c.TopicName)
}

// Claim implements namespace.Edge.Bind.
func (t *Table) Claim(named, name string, creates bool) error {
	if t.exempt(name) {
		return nil
	}
	// An ignored namespace can have any bytes. The escaped form survives JSON, and has no blank, comma or asterisk.
	own := url.QueryEscape(named[:min(len(named), namespace.MaxLength)])
	owner, bound := t.d.Learnt.Get(keyOf(name))
	if !bound || owner == shared {
		owner = t.bind(own, name, creates)
	}
	if owner == own {
		return nil
	}
	return protocol.Errorf(protocol.NoPermission,
		"topic %s %s, and a broker without %s would mix its messages with those of %s: use another topic, "+
			"or turn namespaces on with 'goddard config set %[3]s=true'", name, protocol.ErrOtherNamespace, namespace.Setting, own)
}

// bind records a request for a topic that was not bound to one namespace. It returns own unless another one has the topic.
func (t *Table) bind(own, name string, creates bool) (owner string) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	owner, bound := t.d.Learnt.Get(keyOf(name))
	switch c := t.d.Topics.Get(name); {
	case bound && owner != shared:
		return owner
	case c == nil && creates:
		return t.noteCreatingLocked(name, use{own, now})
	case c == nil:
	case !bound && t.isNew(c):
		t.d.Learnt.Set(keyOf(name), own)
	default:
		last := t.users[name]
		if last[0].namespace != own {
			last[1] = last[0]
		}
		last[0] = use{own, now}
		t.users[name] = last
	}
	return own
}

// noteCreatingLocked records a send to a missing topic, and returns the namespace that will get the topic.
func (t *Table) noteCreatingLocked(name string, by use) string {
	stale := func(_ string, u use) bool { return by.at.Sub(u.at) >= creationTime }
	if other, ok := t.creating[name]; ok && !stale(name, other) {
		return other.namespace
	}
	if len(t.creating) >= maxCreating {
		clear(t.creating) // These topics get bound by their next requests.
	}
	if t.d.Learnt.Durable() && protocol.CheckTopic(name) == nil {
		t.creating[name] = by
	}
	return by.namespace
}

// recent returns the sorted namespaces that still count as users.
func recent(uses [2]use) (names []string) {
	for _, u := range uses {
		if u.namespace != "" && time.Since(u.at) < usedFor {
			names = append(names, u.namespace)
		}
	}
	slices.Sort(names)
	return names
}

// Of returns protocol.TopicReaders.Namespaces.
func (t *Table) Of(name string) []string {
	if owner, bound := t.d.Learnt.Get(keyOf(name)); bound {
		return []string{owner}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	names := recent(t.users[name])
	if len(names) > 1 {
		return []string{shared}
	}
	return names
}

// Adopt takes over the results of Of at the other broker groups, for a topic that is new here.
func (t *Table) Adopt(name string, namespaces []string) {
	if len(namespaces) == 0 || t.exempt(name) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if slices.Contains(namespaces, shared) {
		t.d.Learnt.Set(keyOf(name), shared)
	} else {
		t.d.Learnt.Set(keyOf(name), slices.Min(namespaces))
	}
}

// Mix is a topic whose messages two namespaces share.
type Mix struct {
	Topic      string
	Namespaces [2]string
}

// Mixed returns the topics that two namespaces have recently used, while the broker ignores namespaces.
func (t *Table) Mixed() (list []Mix) {
	if t.d.Mode() != namespace.Off {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(t.users)) {
		if names := recent(t.users[name]); len(names) > 1 && len(list) < maxReported {
			list = append(list, Mix{name, [2]string(names)})
		}
	}
	return list
}
