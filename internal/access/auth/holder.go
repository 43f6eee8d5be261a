// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"maps"
	"slices"
	"sync"
)

// Conn is the connection of a client. It is compared with ==.
type Conn interface {
	Close() error // does not block
	Closed() bool
}

// holder has the rights that a connection has used for requests that last: held pulls, streams, membership in a group.
type holder struct {
	conn Conn

	mu     sync.Mutex
	rights map[login]map[string]struct{} // actions, kind, length of the member, member and name, see Check.Need
	bytes  int
	full   bool // rights is incomplete: every change of the rules closes the connection
}

// Limits of a holder.
const (
	maxHeldBytes  = 256 << 10
	maxHeldLogins = 64
	rightBytes    = 32 // in addition to the name
)

// Lasts marks a request that has an effect on its connection after the check. If the caller loses a right that is named after this call,
// the connection is closed.
func (k *Check) Lasts(conn Conn) {
	if k.guard.cfg.LogOnly || k.account == nil && !k.free {
		return
	}
	h, ok := k.guard.holders.Load(conn)
	if !ok {
		h, _ = k.guard.holders.LoadOrStore(conn, &holder{conn: conn, rights: map[login]map[string]struct{}{}})
	}
	k.holder = h.(*holder)
	k.holder.remember(k.login, nil)
}

// remember adds a login, and a right unless that is nil.
func (h *holder) remember(l login, right []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	rights, known := h.rights[l]
	if !known {
		if len(h.rights) >= maxHeldLogins {
			h.full = true
			return
		}
		rights = map[string]struct{}{}
		h.rights[l] = rights
	}
	if _, known := rights[string(right)]; known || right == nil {
		return
	}
	if h.bytes+len(right)+rightBytes > maxHeldBytes {
		h.full = true
		return
	}
	h.bytes += len(right) + rightBytes
	rights[string(right)] = struct{}{}
}

// admitted ends the check of a request that lasts. The rules may have been replaced, and the holders reviewed, after the check began and
// before it remembered its rights.
func (g *Guard) admitted(k *Check) {
	if now := g.rules.Load(); now != k.rules {
		g.review(k.holder, now)
	}
}

// Forget removes what the guard remembers about a connection that has ended.
func (g *Guard) Forget(conn Conn) { g.holders.Delete(conn) }

// mayUse reports whether the connection may have used the rights of one of some users.
func (h *holder) mayUse(users map[string]bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for l := range h.rights {
		if users[l.User] {
			return true
		}
	}
	return h.full
}

// reviewAll forgets closed connections. Of the connections that a change affects, it closes those that have lost a right.
func (g *Guard) reviewAll(affected func(*holder) bool) {
	now := g.rules.Load()
	g.holders.Range(func(conn, h any) bool {
		if conn.(Conn).Closed() {
			g.holders.Delete(conn)
		} else if affected(h.(*holder)) {
			g.review(h.(*holder), now)
		}
		return true
	})
}

func (g *Guard) review(h *holder, now *rules) {
	if l, why := g.lost(h, now); why != "" && !h.conn.Closed() {
		g.log.Info("connection closed: a right that it uses has ended", "user", l.User, "addr", l.Addr.String(), "reason", why)
		_ = h.conn.Close()
	}
}

// followKeysLocked keeps the connection of a client that has changed its key while it was connected. The rights of a
// login whose key has ended pass to a login of the same caller with a valid key.
func (h *holder) followKeysLocked(now *rules) {
	for old, rights := range h.rights {
		a := now.accounts.get([]byte(old.User))
		if old.secret == "" || a.secret(old.secret) != nil {
			continue
		}
		for l := range h.rights {
			caller := l.Caller
			caller.KeyID = old.KeyID
			if caller == old.Caller && a.secret(l.secret) != nil {
				maps.Copy(h.rights[l], rights)
				delete(h.rights, old)
				break
			}
		}
	}
}

// lost returns why a login of a holder may not continue, or "".
func (g *Guard) lost(h *holder, now *rules) (login, string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.followKeysLocked(now)
	for l, rights := range h.rights {
		k := Check{guard: g, rules: now}
		k.identify(l)
		if k.Known(); h.full && !k.free {
			return l, "the rules have changed, and the connection uses too many rights to check them again"
		}
		for right := range rights {
			names := []byte(right[3:])
			k.AsMember(names[:right[2]])
			k.Need(Actions(right[0]), Kind(right[1]), names[right[2]:])
		}
		if k.refusal != nil {
			return l, k.refusal.Reason
		}
	}
	return login{}, ""
}

// MayReceive reports whether a client that has made a lasting request on a connection may do one of the actions with a topic. A server
// asks this before it sends a message that the client has not requested. g may be nil.
func (g *Guard) MayReceive(conn Conn, actions Actions, topic string) bool {
	if g == nil || g.cfg.LogOnly {
		return true
	}
	found, ok := g.holders.Load(conn)
	if !ok {
		return false
	}
	h := found.(*holder)
	h.mu.Lock()
	logins := slices.Collect(maps.Keys(h.rights))
	h.mu.Unlock()
	return slices.ContainsFunc(logins, func(l login) bool {
		k := Check{guard: g, rules: g.rules.Load()}
		k.identify(l)
		k.Need(actions, Topic, []byte(topic))
		return k.refusal == nil
	})
}
