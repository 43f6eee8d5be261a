// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
)

// BrokerUsers holds the users that a name server without a broker has learnt from its brokers. They may make queries,
// and nothing else. Each broker group has its own Guard, because separate brokers can have different users of one name.
//
// One goroutine calls Update. Any goroutine may call the other methods, also on nil.
type BrokerUsers struct {
	cfg      Config
	guards   vsync.Pointer[map[string]*Guard] // has the guards by broker group; the map does not change
	complete atomic.Bool
}

// GroupUsers are the users of the master of a broker group.
type GroupUsers struct {
	Cluster, Group string
	Users          []User
}

// NewBrokerUsers returns BrokerUsers without any user. cfg is the configuration of the name server's own Guard.
func NewBrokerUsers(cfg Config) *BrokerUsers {
	b := &BrokerUsers{cfg: cfg}
	b.guards.Store(new(map[string]*Guard))
	return b
}

// Update replaces all users. complete is false if there may be further ones.
func (b *BrokerUsers) Update(groups []GroupUsers, complete bool) {
	old, guards := *b.guards.Load(), map[string]*Guard{}
	for _, group := range groups {
		g := old[group.Group]
		if g == nil {
			g = NewGuard(b.cfg)
		}
		g.SetCluster(group.Cluster)
		g.SetUsers(group.Users)
		guards[group.Group] = g
	}
	b.guards.Store(&guards)
	b.complete.Store(complete)
}

// Complete reports whether the users of the brokers are known, so that an unknown caller is none of them.
func (b *BrokerUsers) Complete() bool { return b != nil && b.complete.Load() }

// GuardOf returns the guard that knows who has signed a request. That is own, unless only a broker has the user.
func (b *BrokerUsers) GuardOf(own *Guard, fields header.Fields, body []byte) *Guard {
	if b == nil || own.authenticates(fields, body) {
		return own
	}
	for _, g := range *b.guards.Load() {
		if g.authenticates(fields, body) {
			return g
		}
	}
	return own
}

// authenticates reports whether a user has signed a request. It records no refusal.
func (g *Guard) authenticates(fields header.Fields, body []byte) bool {
	k := g.Begin(Caller{}, "")
	defer k.release()
	k.Signed(fields, body)
	return k.User() != ""
}
