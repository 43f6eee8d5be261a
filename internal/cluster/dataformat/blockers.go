// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dataformat

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Blockers are the servers that may not understand a format.
type Blockers []protocol.UpgradeBlocker

// String returns what an operator has to do, without repetitions.
func (o Blockers) String() string {
	steps := make([]string, len(o))
	for i := range o {
		steps[i] = o[i].Step
	}
	slices.Sort(steps)
	return strings.Join(slices.Compact(steps), "; ")
}

// HasOlder reports whether a server is known to have an older version.
func (o Blockers) HasOlder() bool {
	return slices.ContainsFunc(o, func(o protocol.UpgradeBlocker) bool { return o.Older })
}

// AddOlder adds a server that has an older version.
func (o *Blockers) AddOlder(step string) {
	*o = append(*o, protocol.UpgradeBlocker{Step: step, Older: true})
}

// AddUnknown adds a server whose version is unknown.
func (o *Blockers) AddUnknown(step string) { *o = append(*o, protocol.UpgradeBlocker{Step: step}) }

// AddMember adds a broker, unless it is known to understand a format.
func (o *Blockers) AddMember(m Member, version int) {
	switch {
	case m.Format == 0:
		o.AddUnknown(fmt.Sprintf("start %s or remove it from the group (its format is unknown)", m.Addr))
	case m.Format < version:
		o.AddOlder(fmt.Sprintf("upgrade %s (format %d)", m.Addr, m.Format))
	}
}

// Blockers returns the members, peers and mirrors that keep the directory from reaching a format. It asks the members, and so may block.
func (g *Gate) Blockers(version int) (Blockers, error) {
	members, err := g.o.Members()
	if err != nil {
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.blockersLocked(members, version), nil
}

func (g *Gate) blockersLocked(members []Member, version int) (found Blockers) {
	for _, m := range members {
		if m.Addr != g.retired {
			found.AddMember(m, version)
		}
	}
	if p := g.peers[version]; p != nil && len(found) == 0 { // otherwise the same brokers would be named twice
		for _, step := range p.older() {
			found.AddOlder(step)
		}
	}
	for host, m := range g.mirrors {
		if m.format < version && g.o.Now().Sub(m.seen) < forgetAfter {
			found.AddOlder(fmt.Sprintf("upgrade the mirror on %s, or stop it for %.0f minutes", host, forgetAfter.Minutes()))
		}
	}
	return found
}

// olderMirror is a server of another cluster that copies the log, and would stop doing so if the format rose above its own.
type olderMirror struct {
	format int
	seen   time.Time
}

// Mirrored is called by a master whenever the mirror at addr asks for its log. reported is the highest format that the mirror understands.
func (g *Gate) Mirrored(addr string, reported int) {
	if g.Allows(Current) {
		return
	}
	host, now := hostOf(addr), g.o.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.mirrors, func(other string, m olderMirror) bool { return other == host || now.Sub(m.seen) >= forgetAfter })
	if reported < Current && len(g.mirrors) < maxHosts {
		g.mirrors[host] = olderMirror{Reported(reported), now}
	}
}
