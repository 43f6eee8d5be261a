// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package reach

// This file decides which servers this server reaches.

import (
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// silence is the time without an answer after which a server is not reached. It covers two probes.
	silence = 2500 * time.Millisecond
	// lateAfter is the duration from which a probe counts as late. One lost packet does not take that long.
	lateAfter = 500 * time.Millisecond
	// sameRound is the longest time between the beginnings of two probes of one round.
	sameRound = 100 * time.Millisecond
	// A link flaps while it has had flapStalls stalls within flapWindow.
	flapStalls = 3
	flapWindow = 30 * time.Second
	// roundMemory is longer than any probe takes.
	roundMemory = 10 * time.Second
)

// Probe is the result of one request to another server.
type Probe struct {
	Began, Ended time.Time
	Answered     bool
	Report       protocol.LinkReport
}

// peer is what the probes have shown about another server.
type peer struct {
	answered  time.Time
	report    protocol.LinkReport
	unreached []string              // The parsed report.Unreached.
	timely    time.Time             // When the last probe began that was answered in time.
	stalls    [flapStalls]time.Time // When the last stalls began, the oldest first.
}

func (p *peer) answers(now time.Time) bool { return p != nil && now.Sub(p.answered) <= silence }

func (p *peer) reached(now time.Time) bool {
	return p.answers(now) && now.Sub(p.stalls[0]) > flapWindow
}

// Note stores the result of a probe of another server.
func (m *Map) Note(server string, probe Probe) {
	p := m.peers[server]
	if p == nil {
		p = &peer{}
		m.peers[server] = p
	}
	m.probed = probe.Ended
	if probe.Answered {
		p.answered = probe.Ended
		p.report = probe.Report
		p.unreached = split(probe.Report.Unreached)
	}
	switch {
	case probe.Ended.Sub(probe.Began) >= lateAfter:
		m.noteLate(p, probe.Began)
	case probe.Answered:
		m.noteTimely(p, probe.Began)
	}
}

// noteTimely stores that a probe was answered in time, which ends a stall.
func (m *Map) noteTimely(p *peer, began time.Time) {
	p.timely = began
	if !m.wasTimely(began) {
		m.timely = slices.DeleteFunc(m.timely, func(t time.Time) bool { return began.Sub(t) > roundMemory })
		m.timely = append(m.timely, began)
	}
}

// noteLate counts the stall that a late probe has met, unless an earlier probe has met the same one. If no probe of its
// round was timely, the cause is probably a pause of this process, and not the link.
func (m *Map) noteLate(p *peer, began time.Time) {
	workedBefore := p.timely.After(p.stalls[flapStalls-1]) && began.After(p.timely)
	if workedBefore && m.wasTimely(began) {
		copy(p.stalls[:], p.stalls[1:])
		p.stalls[flapStalls-1] = began
	}
}

// wasTimely reports whether any server has answered in time in the round that began at the given time.
func (m *Map) wasTimely(began time.Time) bool {
	return slices.ContainsFunc(m.timely, func(t time.Time) bool { return t.Sub(began).Abs() <= sameRound })
}

// Report returns what this server tells the others about its links. It sets the fields Probes and Unreached.
func (m *Map) Report(now time.Time) protocol.LinkReport {
	if len(m.servers) == 0 || now.Sub(m.probed) > silence {
		return protocol.LinkReport{}
	}
	return protocol.LinkReport{Probes: true, Unreached: strings.Join(m.ownUnreached(now), ";")}
}

// ownUnreached returns the servers that this server does not reach.
func (m *Map) ownUnreached(now time.Time) (servers []string) {
	for _, server := range m.servers {
		if server != m.self && !m.peers[server].reached(now) {
			servers = append(servers, server)
		}
	}
	return servers
}

// AnotherServesAll reports whether another server has recently said that it serves clients, and reaches all masters.
func (m *Map) AnotherServesAll(now time.Time) bool {
	for _, p := range m.peers {
		if p.answers(now) && p.report.ServesAll {
			return true
		}
	}
	return false
}

// Answers reports whether a server has answered recently, or is this server.
func (m *Map) Answers(now time.Time, server string) bool {
	return server == m.self || m.peers[server].answers(now)
}

// FindsLinkSlow reports whether the last answer of the given server has named this one as having a slow link.
func (m *Map) FindsLinkSlow(server string) bool {
	p := m.peers[server]
	return p != nil && slices.Contains(split(p.report.SlowLinks), m.self)
}

// split returns the ids in a list of a protocol.LinkReport.
func split(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ';' })
}
