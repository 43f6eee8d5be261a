// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

// This file records when and from where each secret key was last used. A process keeps that only in its memory.

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Use is what one process knows about the use of keys.
type Use struct {
	Since   time.Time      `json:"since,omitzero"` // when the process began to record; zero without access control
	Keys    []KeyUse       `json:"keys,omitempty"` // only those that were used
	Refused []GroupRefusal `json:"refused,omitempty"`
}

// KeyUse lists the clients of one key.
type KeyUse struct {
	User    string      `json:"user"`
	Index   int         `json:"index"`   // in User.Keys
	ID      string      `json:"id"`      // is derived from the secret, so only administrators may get it
	Clients []KeyClient `json:"clients"` // the latest first
}

// KeyClient is the last use of a key by one host.
type KeyClient struct {
	Addr netip.Addr `json:"address,omitzero"` // zero for hosts that are not known, or beyond maxKeyClients
	Last time.Time  `json:"last"`
}

// Host returns the address of a client for people.
func (c KeyClient) Host() string {
	if !c.Addr.IsValid() {
		return "other hosts"
	}
	return c.Addr.String()
}

// maxKeyClients is the number of hosts that a process remembers for one key.
const maxKeyClients = 250

// keyClients holds the last use of one key by each host.
type keyClients struct {
	mu      sync.Mutex
	last    map[netip.Addr]time.Time
	evicted time.Time // when the last host had to make room
}

// add records a use. It allocates only for a new host.
func (c *keyClients) add(addr netip.Addr, at time.Time) {
	addr = addr.Unmap()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil {
		c.last = map[netip.Addr]time.Time{}
	}
	if _, known := c.last[addr]; !known && len(c.last) >= maxKeyClients && !c.evictLocked(at) {
		addr = netip.Addr{}
	}
	c.setLocked(addr, at)
}

func (c *keyClients) setLocked(addr netip.Addr, at time.Time) {
	if at.After(c.last[addr]) {
		c.last[addr] = at
	}
}

// evictLocked counts the host with the oldest use among the unknown ones. The search is slow, so it does that at most once
// a second, and otherwise returns false.
func (c *keyClients) evictLocked(now time.Time) bool {
	if now.Sub(c.evicted).Abs() < time.Second {
		return false
	}
	c.evicted = now
	var oldest KeyClient
	for addr, last := range c.last {
		if addr.IsValid() && (!oldest.Addr.IsValid() || last.Before(oldest.Last)) {
			oldest = KeyClient{addr, last}
		}
	}
	delete(c.last, oldest.Addr)
	c.setLocked(netip.Addr{}, oldest.Last)
	return true
}

// since returns the hosts whose last use was after a time, the latest first.
func (c *keyClients) since(from time.Time) (clients []KeyClient) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for addr, last := range c.last {
		if last.After(from) {
			clients = append(clients, KeyClient{addr, last})
		}
	}
	slices.SortFunc(clients, func(a, b KeyClient) int { return cmp.Or(b.Last.Compare(a.Last), a.Addr.Compare(b.Addr)) })
	return clients
}

// keepClients copies the clients of each key from old, which may be nil, to a rebuilt account.
func (a *account) keepClients(old *account) {
	for _, s := range a.secrets {
		if before := old.secret(s.text); before != nil {
			s.clients = before.clients
		}
	}
}

// id identifies a key among the servers.
func (s *secret) id() string {
	sum := sha256.Sum256([]byte("use of the key " + s.text))
	return hex.EncodeToString(sum[:8])
}

// Use returns the uses of keys after a time, and the groups whose clients are refused. g may be nil.
func (g *Guard) Use(from time.Time) Use {
	if g == nil {
		return Use{}
	}
	use := Use{Since: g.began, Refused: g.RefusedGroups()}
	for a := range g.rules.Load().accounts.each {
		for _, s := range a.secrets {
			if clients := s.clients.since(from); len(clients) > 0 && a.Name != ServerUser {
				index := slices.IndexFunc(a.Keys, func(k Key) bool { return k.Secret == s.text })
				use.Keys = append(use.Keys, KeyUse{User: a.Name, Index: index, ID: s.id(), Clients: clients})
			}
		}
	}
	return use
}

// AddUse adds what another process knows. It ignores keys that are not valid here. g may be nil.
func (g *Guard) AddUse(use Use) {
	if g == nil {
		return
	}
	for _, key := range use.Keys {
		a := g.rules.Load().accounts.get([]byte(key.User))
		if a == nil {
			continue
		}
		if i := slices.IndexFunc(a.secrets, func(s *secret) bool { return s.id() == key.ID }); i >= 0 {
			for _, c := range key.Clients {
				a.secrets[i].clients.add(c.Addr, c.Last)
			}
		}
	}
	for _, r := range use.Refused {
		g.members.refuseGroup(r)
	}
}
