// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// rules are all users, prepared for checks. They are immutable.
type rules struct {
	accounts accounts
	trusted  addresses // callers from there may do everything (RocketMQ: globalWhiteRemoteAddresses)
	expires  time.Time // of the first key that expires; zero: none does
}

// account is a User, prepared for checks.
type account struct {
	User
	secrets []*secret
	trusted addresses
	// ofServers is set if the account has the role admin only because servers sign with its key. Its name alone proves nothing.
	ofServers bool
	namespace string         // to which the user is confined, or ""
	actor     activity.Actor // records what the user does without a key

	named    map[string][]*rule // rules without a prefix, in order
	patterns []*rule            // the others, in order
	denials  []*rule            // of both, those that deny
}

// rule is an entry of an account. Of the rules that match a request, the first one decides.
type rule struct {
	Entry
	sources addresses
	tier    tier
	order   int
}

// tier is the list that a rule comes from.
type tier uint8

const (
	customTier tier = iota
	defaultTier
	roleTier
)

// newAccount leaves out keys that have expired.
func newAccount(u User, now time.Time) *account {
	a := &account{User: u, named: map[string][]*rule{}}
	for i, k := range u.Keys {
		if k.Secret != "" && (k.Expires.IsZero() || k.Expires.After(now)) {
			a.secrets = append(a.secrets, newSecret(k.Secret, i))
		}
	}
	a.trusted, _ = parseAddresses(u.Trusted) // checked when the file was read
	a.namespace, _ = u.Confinement()
	var all []*rule
	add := func(e Entry, t tier) {
		sources, err := parseAddresses(e.Sources...)
		if err == nil || e.Deny { // addresses that only a later version understands: deny for all, allow for none
			all = append(all, &rule{Entry: e, sources: sources, tier: t})
		}
	}
	for _, e := range u.Entries {
		if e.Default {
			add(e, defaultTier)
		} else {
			add(e, customTier)
		}
	}
	for _, e := range u.Role.Entries() {
		add(e, roleTier)
	}
	slices.SortStableFunc(all, compareRules)
	for i, r := range all {
		if r.order = i; r.Resource.Prefix {
			a.patterns = append(a.patterns, r)
		} else {
			a.named[r.Resource.Name] = append(a.named[r.Resource.Name], r)
		}
		if r.Deny {
			a.denials = append(a.denials, r)
		}
	}
	return a
}

// compareRules sorts the more specific rule first, as RocketMQ does. Of equal rules, the one that denies is first.
func compareRules(a, b *rule) int {
	first := func(x, y bool) int {
		switch {
		case x == y:
			return 0
		case x:
			return -1
		}
		return 1
	}
	x, y := a.Resource, b.Resource
	return cmp.Or(cmp.Compare(a.tier, b.tier), first(x.Kind != AnyKind, y.Kind != AnyKind), first(!x.Prefix, !y.Prefix),
		cmp.Compare(len(y.Name), len(x.Name)), first(a.Deny, b.Deny))
}

// applies reports whether a rule is about a kind, an action and a caller. If the address of the caller is not known, a rule with
// addresses applies only if it denies.
func (r *rule) applies(kind Kind, action Actions, from netip.Addr) bool {
	switch {
	case r.Actions&action == 0 || r.Resource.Kind != kind && r.Resource.Kind != AnyKind:
		return false
	case len(r.sources) == 0:
		return true
	case !from.IsValid():
		return r.Deny
	}
	return r.sources.has(from)
}

func (r *rule) allows() bool { return r != nil && !r.Deny }

func hasPrefix(name []byte, prefix string) bool {
	return len(name) >= len(prefix) && string(name[:len(prefix)]) == prefix
}

// find returns the rule that decides about one action on a resource, or nil.
func (a *account) find(kind Kind, name []byte, action Actions, from netip.Addr) *rule {
	var best *rule
	for _, r := range a.named[string(name)] {
		if r.applies(kind, action, from) {
			best = r
			break
		}
	}
	for _, r := range a.patterns {
		if best != nil && best.order < r.order {
			break
		}
		if hasPrefix(name, r.Resource.Name) && r.applies(kind, action, from) {
			return r
		}
	}
	return best
}

// findForAll returns the rule that decides about one action on all resources of a kind. A rule that denies it for some of them denies it
// for all, except for listing.
func (a *account) findForAll(kind Kind, action Actions, from netip.Addr) *rule {
	general := a.find(kind, nil, action, from)
	if general.allows() && action != List {
		for _, r := range a.denials {
			if r.order < general.order && r.applies(kind, action, from) {
				return r
			}
		}
	}
	return general
}

// need is a resource on which a request acts. An empty name means all of the kind.
type need struct {
	kind  Kind
	name  []byte
	group []byte // that owns a retry topic; nil: the name says which
}

func (n need) resource() Resource {
	return Resource{Kind: n.kind, Name: string(n.name[:min(len(n.name), maxResourceName)]), Prefix: len(n.name) == 0}
}

// decide returns the rule that allows one of the actions. Otherwise it returns a rule that denies, or nil. about is the resource that the
// rule was looked up for: some topics stand for a group, or for all topics.
func (a *account) decide(n need, actions Actions, from netip.Addr) (decisive *rule, about need) {
	about = n
	for action, first := Pub, true; action <= List; action <<= 1 {
		if actions&action == 0 {
			continue
		}
		r, other := a.decideOne(n, action, from)
		if r.allows() {
			return r, other
		}
		if first || decisive == nil && r != nil {
			decisive, about, first = r, other, false
		}
	}
	return decisive, about
}

func (a *account) decideOne(n need, action Actions, from netip.Addr) (*rule, need) {
	if len(n.name) == 0 {
		return a.findForAll(n.kind, action, from), n
	}
	if n.kind != Topic {
		return a.find(n.kind, n.name, action, from), n
	}
	if parent, ok := liteParent(n.name); ok {
		n.name = parent
	}
	own := a.find(Topic, n.name, action, from)
	// The following topics hold messages of other topics. So a rule about all topics does not decide about them.
	owner, prefix := need{kind: Topic}, ""
	switch moves := action&(Pub|Sub) != 0; {
	case hasPrefix(n.name, protocol.RetryPrefix):
		prefix = protocol.RetryPrefix
		group, _, _ := bytes.Cut(n.name[len(prefix):], []byte("+")) // the retry topic of POP ends with the name of the topic
		if n.group != nil {
			group = n.group
		}
		owner = need{kind: Group, name: group}
	case moves && hasPrefix(n.name, protocol.DeadLetterPrefix):
		prefix = protocol.DeadLetterPrefix
		owner = need{kind: Group, name: n.name[len(prefix):]}
	case action == Sub && hasPrefix(n.name, protocol.LMQPrefix):
		prefix = protocol.LMQPrefix
	case moves && holdsOthers(n.name):
		if own != nil && !own.Resource.Prefix {
			return own, n
		}
	default:
		return own, n
	}
	reads := action == Sub
	if owner.kind == Group && action == Pub { // only members store retries and dead letters
		action = Sub
	}
	general, _ := a.decideOne(owner, action, from)
	names := own != nil && (prefix != "" && strings.HasPrefix(own.Resource.Name, prefix) || own.Deny && own.Resource.Name != "")
	decisive, about := general, owner
	if names && (general == nil || own.tier <= general.tier) {
		decisive, about = own, n
	}
	// Some group has messages of a topic that is denied. But a consumer with the right to all groups needs its retries.
	if reads && owner.kind == Group && decisive.allows() && (decisive.tier == roleTier || decisive.Resource.Name == "" && prefix == protocol.DeadLetterPrefix) {
		if denial := a.deniedTopic(from); denial != nil {
			return denial, n
		}
	}
	return decisive, about
}

// deniedTopic returns a rule that denies reading a topic to which producers send, or nil.
func (a *account) deniedTopic(from netip.Addr) *rule {
	for _, r := range a.denials {
		if r.applies(Topic, Sub, from) && !strings.HasPrefix(r.Resource.Name, "%") {
			return r
		}
	}
	return nil
}

// liteParent returns the topic to which the queue of a lite topic belongs.
func liteParent(queue []byte) (parent []byte, ok bool) {
	const prefix = protocol.LMQPrefix + "$"
	if !hasPrefix(queue, prefix) {
		return nil, false
	}
	parent, _, ok = bytes.Cut(queue[len(prefix):], []byte("$"))
	return parent, ok && len(parent) > 0
}

// holdsOthers reports whether a topic is one in which brokers keep messages of any topic until they deliver them.
func holdsOthers(topic []byte) bool {
	switch string(topic) {
	case protocol.TopicSchedule, protocol.TopicTransHalf, protocol.TopicTransOpHalf, protocol.TopicTransCheckMax:
		return true
	}
	return hasPrefix(topic, protocol.SystemTopicPrefix)
}
