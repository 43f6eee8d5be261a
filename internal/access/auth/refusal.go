// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Refusal is a request that was refused, or that would be refused if the mode were not log-only.
type Refusal struct {
	User     string         `json:"user,omitempty"`    // "": not authenticated
	Claimed  string         `json:"claimed,omitempty"` // the user whose signature was wrong
	Addr     netip.AddrPort `json:"addr"`
	Request  string         `json:"request"`
	Resource string         `json:"resource,omitempty"` // "" if the caller is not authenticated
	Action   string         `json:"action,omitempty"`
	Role     Role           `json:"role,omitempty"` // that the request needs; no entry replaces it
	Reason   string         `json:"reason"`         // what the caller is told
	LogOnly  bool           `json:"logOnly,omitempty"`
}

// OfHost returns the refusal without the port of the caller.
func (r Refusal) OfHost() Refusal {
	r.Addr = netip.AddrPortFrom(r.Addr.Addr(), 0)
	return r
}

// RefusalCount counts equal refusals from one host.
type RefusalCount struct {
	Refusal
	Count int64     `json:"count"`
	Last  time.Time `json:"last"`

	logged time.Time
}

const (
	maxRefusals = 1000        // different ones that are counted
	logAgain    = time.Minute // after which an equal refusal is logged again
)

// refusals holds the latest different refusals.
type refusals struct {
	mu     sync.Mutex
	counts map[Refusal]*RefusalCount // the port of the key is 0
	ring   []Refusal                 // the keys; the oldest is at next if the ring is full
	next   int
}

// add counts a refusal. It returns the count, and whether the refusal should be logged.
func (t *refusals) add(r *Refusal, now time.Time) (count int64, log bool) {
	key := r.OfHost()
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.counts[key]
	if c == nil {
		if len(t.ring) < maxRefusals {
			t.ring = append(t.ring, key)
		} else {
			delete(t.counts, t.ring[t.next])
			t.ring[t.next], t.next = key, (t.next+1)%maxRefusals
		}
		c = new(RefusalCount)
		t.counts[key] = c
	}
	c.Refusal, c.Count, c.Last = *r, c.Count+1, now
	if log = now.Sub(c.logged) >= logAgain; log {
		c.logged = now
	}
	return c.Count, log
}

// Refusals returns the latest different refusals of this process, the newest first.
func (g *Guard) Refusals() []RefusalCount {
	t := &g.refusals
	t.mu.Lock()
	list := make([]RefusalCount, 0, len(t.counts))
	for _, c := range t.counts {
		list = append(list, *c)
	}
	t.mu.Unlock()
	slices.SortFunc(list, func(a, b RefusalCount) int { return b.Last.Compare(a.Last) })
	return list
}

func (g *Guard) report(r *Refusal) {
	g.refused.Add(1)
	if count, log := g.refusals.add(r, time.Now()); log {
		text := "request refused: 'goddard acl check' explains the decision"
		if r.LogOnly {
			text = "request served, but access control would refuse it"
		}
		g.log.Warn(text, "request", r.Request, "user", cmp.Or(r.User, r.Claimed), "addr", r.Addr.String(), "action", r.Action, "reason", r.Reason, "count", count)
	}
	if g.cfg.OnRefusal != nil {
		g.cfg.OnRefusal(*r)
	}
}
