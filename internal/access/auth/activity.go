// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

// This file connects logins with the record of what users do.

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/activity"
)

// Use is what a process that copies its users reports to the master.
type Use struct {
	Rows    []activity.Row `json:"rows,omitempty"`
	Refused []GroupRefusal `json:"refused,omitempty"`
}

// AddUse adds what another process has reported. g may be nil.
func (g *Guard) AddUse(use Use) {
	if g == nil {
		return
	}
	g.cfg.Activity.AddRows(use.Rows)
	for _, r := range use.Refused {
		g.members.refuseGroup(r)
	}
}

// Activity returns the record of what users do, or nil. g may be nil.
func (g *Guard) Activity() *activity.Log {
	if g == nil {
		return nil
	}
	return g.cfg.Activity
}

// keyID returns the text that identifies a key among the servers, also after the key has ended.
func keyID(secret string) string {
	sum := sha256.Sum256([]byte("use of the key " + secret))
	return hex.EncodeToString(sum[:8])
}

// recordIn sets the log for the activity of a new account. The log may be nil.
func (a *account) recordIn(log *activity.Log) {
	if a.Name == ServerUser {
		return
	}
	id := activity.Identity{User: a.Name, Namespace: a.namespace}
	a.actor = log.Actor(id)
	for _, s := range a.secrets {
		id.Key, id.KeyCreated = s.id, a.Keys[s.index].Created
		s.actor = log.Actor(id)
	}
}

// keyWithID returns a valid key of the account, or nil. a may be nil.
func (a *account) keyWithID(id string) *secret {
	if a == nil {
		return nil
	}
	if i := slices.IndexFunc(a.secrets, func(s *secret) bool { return s.id == id }); i >= 0 {
		return a.secrets[i]
	}
	return nil
}

// Actor returns what records the actions of an authenticated caller. Keep it for the whole request, because the key may end
// meanwhile. g may be nil.
func (g *Guard) Actor(c Caller) activity.Actor {
	if g == nil || c.User == "" {
		return activity.Actor{}
	}
	a := g.rules.Load().accounts.get([]byte(c.User))
	if a == nil { // The user was deleted a moment ago.
		return g.cfg.Activity.Actor(activity.Identity{User: c.User, Key: c.KeyID}).At(c.Addr.Addr())
	}
	return a.actorOf(&c)
}

// Actor is like Guard.Actor for the caller of a check.
func (k *Check) Actor() activity.Actor {
	if k.account == nil {
		return activity.Actor{}
	}
	return k.account.actorOf(&k.login.Caller)
}

func (a *account) actorOf(c *Caller) activity.Actor {
	if s := a.keyWithID(c.KeyID); s != nil {
		return s.actor.At(c.Addr.Addr())
	}
	return a.actor.At(c.Addr.Addr())
}

// KeyID returns the value for Caller.KeyID.
func (k *Check) KeyID() string { return k.login.KeyID }

// FindKey returns the index in User.Keys and the dates of the valid key with an id. The index is -1 if there is none. g may be nil.
func (g *Guard) FindKey(user, id string) (index int, dates Key) {
	if g == nil {
		return -1, Key{}
	}
	a := g.rules.Load().accounts.get([]byte(user))
	s := a.keyWithID(id)
	if s == nil {
		return -1, Key{}
	}
	return s.index, Key{Created: a.Keys[s.index].Created, Expires: a.Keys[s.index].Expires}
}
