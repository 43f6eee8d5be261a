// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// A host that has used an old key within activeTime may still run with it, even if it also uses the new key.
	// Connected clients make a request more often, also Kafka's.
	activeTime = 6 * time.Minute
	// A host that has used only an old key within jobTime may return with it, like a daily job.
	jobTime = 25 * time.Hour
	// maxHosts is the number of hosts that a plan names.
	maxHosts = 20
)

// RetireKeys ends all keys of a user except the newest. The caller executes it, after Plan.Check.
type RetireKeys struct{ User *auth.User }

// Subject implements Change.
func (c *RetireKeys) Subject() string { return "end the old keys of " + c.User.Name }

// Execute implements Change. It does nothing.
func (c *RetireKeys) Execute(context.Context, *Plan) ([]admin.Broker, error) { return nil, nil }

// Describe implements Change.
func (c *RetireKeys) Describe(ctx context.Context, p *Plan) error {
	if len(c.User.Keys) > 1 {
		c.describeUse(p, diagnosis.LastUses(ctx, p.Admin, p.Target, c.User.Name))
	}
	return nil
}

func (c *RetireKeys) describeUse(p *Plan, r *diagnosis.ActivityReport) {
	var hosts []diagnosis.KeyClient
	from := r.Now // is the beginning of the time that the servers must know
	hasOld := false
	for i, key := range c.User.Keys {
		if i == 0 || (!key.Expires.IsZero() && !key.Expires.After(r.Now)) {
			continue
		}
		hasOld = true
		hosts = append(hosts, c.stillUsing(r, i)...)
		if key.Created.Before(from) {
			from = key.Created
		}
	}
	if !hasOld {
		return
	}
	p.Lose(refusedHosts(hosts, r.Now))
	for _, w := range r.Servers {
		switch running := r.Now.Sub(w.Since); {
		case w.Error != "":
			p.Warn(safety.Unchecked, protocol.Say("the clients of %s are not known (%s)", w.Addr, w.Error))
		case w.Since.After(from) && running < jobTime:
			p.Warn(safety.Unchecked, protocol.Say("%s started %s ago, and does not know its earlier clients", w.Addr, ago(running)))
		}
	}
}

// stillUsing returns the hosts that would be refused without the old key with an index.
func (c *RetireKeys) stillUsing(r *diagnosis.ActivityReport, index int) (hosts []diagnosis.KeyClient) {
	withNewKey := r.Clients(c.User.Name, 0)
	for _, old := range r.Clients(c.User.Name, index) {
		isLater := func(other diagnosis.KeyClient) bool { return other.Addr == old.Addr && other.Last.After(old.Last) }
		changed := old.Addr.IsValid() && slices.ContainsFunc(withNewKey, isLater)
		if age := r.Now.Sub(old.Last); age < activeTime || (age < jobTime && !changed) {
			hosts = append(hosts, old)
		}
	}
	return hosts
}

// refusedHosts returns the item for hosts that lose their key. It names the latest ones.
func refusedHosts(hosts []diagnosis.KeyClient, now time.Time) Item {
	slices.SortStableFunc(hosts, func(a, b diagnosis.KeyClient) int { return b.Last.Compare(a.Last) })
	seen := map[string]bool{}
	var names *protocol.Phrase
	for _, h := range hosts {
		if seen[h.Host()] {
			continue
		}
		seen[h.Host()] = true
		name := protocol.Say("%s (%s ago)", h.Host(), ago(now.Sub(h.Last)))
		switch n := len(seen); {
		case n == 1:
			names = name
		case n <= maxHosts:
			names = protocol.Say("%s, %s", names, name)
		case n == maxHosts+1:
			names = protocol.Say("%s, %s", names, "…")
		}
	}
	text := protocol.Say("clients that still use an old key would be refused, at %s", names)
	return Item{Kind: Clients, Count: int64(len(seen)), Text: text}
}

func ago(d time.Duration) string { return max(d, 0).Round(time.Second).String() }
