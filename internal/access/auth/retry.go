// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

// Rights to retry topics. %RETRY%a_b can belong to the pull consumers of group a_b, or to the group a that pops topic b. The owners that
// brokers have recorded decide.

import (
	"bytes"
	"math"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// RetryTopics is what one broker knows about its retry topics. No method may block. Values are compared with ==.
type RetryTopics interface {
	// Of returns the owners of a retry topic, or nil if the broker lacks the topic.
	Of(name string) []protocol.RetryOwner
	// Former returns who may have left messages in a retry topic.
	Former(name string) []protocol.RetryOwner
	// Separates reports whether a pull of a group whose name fits the topic returns only the messages of that group.
	Separates(name string) bool
}

// AddRetryTopics makes the guard ask a broker of this process, until remove is called. g may be nil.
func (g *Guard) AddRetryTopics(broker RetryTopics) (remove func()) {
	if g == nil {
		return func() {}
	}
	g.brokers.Store(broker, nil)
	return func() { g.brokers.Delete(broker) }
}

// AsMember declares that the request returns no retries except those of a group. For a retry topic that the group shares, the following
// calls of Need then require no rights to the other owners.
func (k *Check) AsMember(group []byte) {
	if k.member = nil; len(group) <= math.MaxUint8 {
		k.member = group
	}
}

// decide is account.decide with the owners of retry topics. member is the group of Check.AsMember.
func (g *Guard) decide(a *account, n need, member []byte, actions Actions, from netip.Addr) (r *rule, about need) {
	if n.kind != Topic || !hasPrefix(n.name, protocol.RetryPrefix) || len(n.name) > maxResourceName || !bytes.ContainsAny(n.name, "_+") {
		return a.decide(n, actions, from)
	}
	onlyState := actions&Get != 0 // each owner needs the offsets of the queues
	owners := g.ownersOf(string(n.name), string(member), actions == Sub)
	if len(owners) == 0 { // a broker of another process may have the topic, so denials apply to each reading of the name
		for _, possible := range PossibleOwners(string(n.name)) {
			if r, about = a.decideFor(possible, n, actions, from); r != nil && r.Deny && !onlyState && r.Resource.Name != "" {
				return r, about
			}
		}
		return a.decide(n, actions, from)
	}
	for _, owner := range owners {
		if r, about = a.decideFor(owner, n, actions, from); r.allows() == onlyState {
			break
		}
	}
	return r, about
}

// ownersOf returns the owners whose messages a request can reach in a retry topic.
func (g *Guard) ownersOf(name, member string, reads bool) []protocol.RetryOwner {
	owners := protocol.RetryOwners(name, nil)
	if len(owners) > 0 { // the name is not ambiguous
		return owners
	}
	own, fits := protocol.RetryOwnerFor(name, member)
	if fits = fits && member != ""; fits {
		owners = append(owners, own)
	}
	for key := range g.brokers.Range {
		if broker := key.(RetryTopics); !fits || !broker.Separates(name) {
			if owners = append(owners, broker.Of(name)...); reads {
				owners = append(owners, broker.Former(name)...)
			}
		}
	}
	return owners
}

// PossibleOwners returns the POP consumers whom the name %RETRY%GROUP_TOPIC fits.
func PossibleOwners(name string) (owners []protocol.RetryOwner) {
	pair := protocol.GroupOfRetryTopic(name)
	for i := 1; i < len(pair)-1; i++ {
		if pair[i] == '_' {
			owners = append(owners, protocol.RetryOwner{Group: pair[:i], Topic: pair[i+1:]})
		}
	}
	return owners
}

// decideFor decides about a retry topic as that of one owner. The retries of POP consumers also need the right to read their topic, unless an
// entry names the retry topic and none denies their topic by name.
func (a *account) decideFor(owner protocol.RetryOwner, n need, actions Actions, from netip.Addr) (*rule, need) {
	if namespace.Ambiguous(string(n.name)) && !namespace.Contains(a.namespace, owner.Group) {
		return nil, n // The entries of a confined user may match the name, but the owner is outside its namespace.
	}
	n.group = []byte(owner.Group)
	r, about := a.decide(n, actions, from)
	if r.allows() && owner.Topic != "" && actions&^(Pub|Sub) == 0 {
		origin, topic := a.decide(need{kind: Topic, name: []byte(owner.Topic)}, Sub, from)
		if !origin.allows() && (about.kind == Group || origin != nil && origin.Resource.Name != "") {
			return origin, topic
		}
	}
	return r, about
}
