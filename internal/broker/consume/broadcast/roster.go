// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broadcast

import (
	"cmp"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// MaxMembers is the number of members that one group can have at a broker.
const MaxMembers = 1000

// presentFor is how long a member counts as present after its last request has ended, in milliseconds. It matters only
// for clients that are not known from their heartbeats.
const presentFor = 10_000

// stored is the part of a member that is replicated in subgroup.Subgroup.Data. The random number that identifies the
// member in its group is replicated too, as a part of the subgroup's name.
type stored struct {
	Client string `json:"client"`
	Since  int64  `json:"since"` // the first receive of Client, in Unix milliseconds
	// AdoptsBefore is set while the client may still adopt an older member, and is 0 otherwise. It holds the time at
	// which this member began. The older member must be from the same host, and must have had no request since then.
	//
	// Such a late adoption happens when the client's machine crashes and restarts:
	//  1. The broker still sees the old client's connection as open, so the old member is still present.
	//  2. The broker creates a second member for the restarted client, and sets AdoptsBefore in it.
	//  3. The broker notices that the old connection is dead. The old member now counts as departed.
	//  4. The client adopts the old member. The broker removes the second member.
	AdoptsBefore int64 `json:"adoptsBefore,omitempty"`
	// Topics has up to maxTopics of the topics that the member reads. The map is replaced, and never modified. Old
	// records lack the field, and the next requests fill it.
	Topics map[string]reading `json:"topics,omitempty"`
}

// member is the state of one member at the master. All times are Unix milliseconds.
type member struct {
	stored
	name string // see protocol.MemberGroup
	host string

	askedAt      int64 // when the last request began
	presentUntil int64
	connected    bool // the client was in group.Members when the broker last looked

	readsUntil    map[string]int64 // is like presentUntil, for each topic that the client has asked for
	readsAllUntil int64            // until when a new master assumes that the client reads all topics of the member

	expiredAt    int64 // when the member has expired, or 0
	adoptedAt    int64 // when the member has last got a new client, or 0
	awaitedUntil int64 // until when an enrolled member counts as a reader, although its client has not come

	changes int       // counts the changes of stored
	unsaved bool      // the table of subgroups may lack the member or its client
	adopted bool      // the member has a new client, and has not been moved back to Since yet
	gaveUp  []*member // the members that the client had before, which are removed once this one is saved
}

// changed records that the member has to be saved.
func (m *member) changed() {
	m.changes++
	m.unsaved = true
}

// maxLabelHost is the number of bytes of a host name in the label of a member.
const maxLabelHost = 64

// label returns the name of the member in the property ORIGIN_MEMBER. It stays the same when the client changes.
func (m *member) label() string {
	printable := func(r rune) rune {
		if r <= ' ' || r > '~' {
			return '_'
		}
		return r
	}
	_, number := protocol.SplitMemberGroup(m.name)
	return strings.Map(printable, m.host[:min(len(m.host), maxLabelHost)]) + "#" + strconv.Itoa(int(number))
}

// observe records whether the client of the member is connected. A client that has closed its connection has departed
// at once, even if a long poll of it is still waiting.
func (m *member) observe(connected bool, now int64) {
	if connected {
		m.presentUntil = max(m.presentUntil, now)
	} else if m.connected {
		m.presentUntil = now
	}
	m.connected = connected
}

// ask records a request that waits for messages of a topic until a time.
func (m *member) ask(topic string, now, until int64) {
	end := max(now, until) + presentFor
	m.askedAt = now
	m.awaitedUntil = 0
	m.presentUntil = max(m.presentUntil, end)
	if m.readsUntil == nil {
		m.readsUntil = map[string]int64{}
	}
	m.readsUntil[topic] = max(m.readsUntil[topic], end)
}

// asksFor reports whether the client has recently asked for messages of a topic.
func (m *member) asksFor(topic string, now int64) bool {
	return now < max(m.readsUntil[topic], m.readsAllUntil)
}

func (m *member) present(now int64) bool { return m.connected || now < m.presentUntil }

// roster holds the members of one group. It does no I/O.
type roster struct {
	group    string
	byClient map[string]*member
	// leaving holds the members that have no client any more, and still have to be removed from the table.
	leaving []*member
	// expected has what was enrolled for the clients whose members were adopted before they came, by client.
	expected map[string]expectation
}

// moment is a time in Unix milliseconds that is known only roughly, because it comes from another machine.
type moment struct{ earliest, latest int64 }

// applicant is a client that asks for messages.
type applicant struct {
	client string
	first  moment // the time of its first receive
	// fit returns how well the topics of a member match those of the client. With 0, it must not adopt the member.
	fit func(*member) int
}

// admit returns the member of a client. observe brings member.connected up to date.
func (r *roster) admit(a applicant, now int64, observe func(*member)) (*member, error) {
	own := r.byClient[a.client]
	if own != nil && own.AdoptsBefore == 0 {
		return own, nil
	}
	arrival := stored{Client: a.client, Since: a.first.earliest, AdoptsBefore: a.first.latest}
	if own != nil {
		arrival = own.stored
	}
	departed, undecided := r.predecessor(a, arrival.AdoptsBefore, now, observe)
	if departed != nil {
		r.adopt(departed, arrival, now)
		return departed, nil
	}
	if !undecided {
		arrival.AdoptsBefore = 0
	}
	if own == nil {
		arrival.Topics = r.expected[a.client].topics
		return r.add(arrival, now, observe)
	}
	if !undecided {
		own.AdoptsBefore = 0
		own.changed()
	}
	return own, nil
}

// add creates a member.
func (r *roster) add(s stored, now int64, observe func(*member)) (*member, error) {
	if err := r.makeRoom(now, observe); err != nil {
		return nil, err
	}
	m := &member{stored: s, name: r.newName(), host: protocol.HostOfClient(s.Client), unsaved: true}
	r.byClient[s.Client] = m
	return m, nil
}

// adopt gives a departed member to a client. If that member was itself waiting for a predecessor, it goes on waiting.
func (r *roster) adopt(m *member, by stored, now int64) {
	if own := r.byClient[by.Client]; own != nil {
		m.gaveUp = append(append(m.gaveUp, own), own.gaveUp...)
	}
	if now < m.awaitedUntil {
		r.expect(m, now)
	}
	for topic, own := range by.Topics {
		if _, known := m.Topics[topic]; !known {
			m.setReading(topic, own)
		}
	}
	delete(r.byClient, m.Client)
	m.Client = by.Client
	m.Since = by.Since
	m.connected = false
	m.readsUntil = nil
	m.adopted = true
	m.adoptedAt = now
	m.changed()
	r.byClient[by.Client] = m
}

// mayPrecede reports whether the client of m may be an earlier process of a client that began at a time.
//
// A restarted client cannot have run at the same time as its old process. So if the client of m still asked for
// messages after the new client's first request, they are two different consumers.
func (m *member) mayPrecede(client string, began int64) bool {
	return m.host == protocol.HostOfClient(client) && m.Client != client && m.askedAt <= began
}

// predecessor returns the departed member of a client's host that fits best, among those that have made no request
// after a time, or nil. undecided reports whether a member that still seems present may turn out to be the predecessor.
func (r *roster) predecessor(a applicant, before, now int64, observe func(*member)) (found *member, undecided bool) {
	var bestDeparted, bestPresent int
	for _, m := range r.byClient {
		if !m.mayPrecede(a.client, before) {
			continue
		}
		observe(m)
		switch fit := a.fit(m); {
		case m.present(now):
			undecided = true
			bestPresent = max(bestPresent, fit)
		case fit > bestDeparted, found != nil && fit == bestDeparted && m.precedes(found):
			found = m
			bestDeparted = fit
		}
	}
	if bestPresent > bestDeparted {
		return nil, true
	}
	return found, undecided
}

// precedes reports whether m should be adopted rather than another member. A member that waits for a predecessor lacks
// the backlog of that predecessor, so it comes last. Otherwise the member that asked last comes first.
func (m *member) precedes(other *member) bool {
	if waits := m.AdoptsBefore != 0; waits != (other.AdoptsBefore != 0) {
		return !waits
	}
	return cmp.Or(cmp.Compare(m.askedAt, other.askedAt), cmp.Compare(m.Client, other.Client)) > 0
}

// makeRoom gives up the member that departed first, if the group has MaxMembers.
func (r *roster) makeRoom(now int64, observe func(*member)) error {
	if len(r.byClient) < MaxMembers {
		return nil
	}
	var oldest *member
	for _, m := range r.byClient {
		observe(m)
		if !m.present(now) && (oldest == nil || m.presentUntil < oldest.presentUntil) {
			oldest = m
		}
	}
	if oldest == nil {
		return protocol.Errorf(protocol.NoPermission,
			"group %s has %d members, which is the limit with deliver.to=all: put further members into another group",
			r.group, MaxMembers)
	}
	r.dismiss(oldest)
	return nil
}

// dismiss takes a member from its client, and marks it for removal.
func (r *roster) dismiss(m *member) {
	delete(r.byClient, m.Client)
	r.leaving = append(append(r.leaving, m), m.gaveUp...)
}

// newName returns an unused internal name. The number is random, so that the receipt handles and retries of a removed
// member do not fit a later one.
func (r *roster) newName() string {
	for {
		name := protocol.MemberGroup(r.group, 1+rand.Int32N(protocol.MaxMemberNumber))
		used := false
		for _, m := range r.byClient {
			used = used || m.name == name
		}
		if !used {
			return name
		}
	}
}
