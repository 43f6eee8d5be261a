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
	// steadyFor is how long most links of a server must have worked well before it judges the others.
	steadyFor = 5 * time.Second
	// A link flaps while it has had flapStalls stalls within flapWindow.
	flapStalls = 3
	flapWindow = 30 * time.Second
	// outageAfter is the duration from which a single stall counts as an outage, and not as a sign of overload.
	outageAfter = 2 * silence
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
	resumed   time.Time             // When the first probe after the last stall began that was answered in time.
	late      time.Time             // When the last late probe ended.
	stalls    [flapStalls]time.Time // When the last stalls began, the oldest first.
}

func (p *peer) answers(now time.Time) bool { return p != nil && now.Sub(p.answered) <= silence }

// hasResumed reports whether a probe that began after the last stall was answered in time.
func (p *peer) hasResumed() bool { return p.resumed.After(p.stalls[flapStalls-1]) }

func (p *peer) flaps(now time.Time) bool { return now.Sub(p.stalls[0]) <= flapWindow }

// isLate reports whether a probe was late within steadyFor.
func (p *peer) isLate(now time.Time) bool { return now.Sub(p.late) <= steadyFor }

// wasLate reports whether a probe was late within flapWindow, other than during one long outage.
func (p *peer) wasLate(now time.Time) bool {
	last, previous := p.stalls[flapStalls-1], p.stalls[flapStalls-2]
	oneOutage := p.late.Sub(last) >= outageAfter && now.Sub(previous) > flapWindow
	return now.Sub(p.late) <= flapWindow && !oneOutage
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
		p.noteLate(probe)
	case probe.Answered && !p.hasResumed():
		p.resumed = probe.Began
	}
}

// noteLate counts the stall that a late probe has met, unless an earlier probe has met the same one. When a link works
// again, the probes that have waited for it end together, so a late probe may be noted after a newer one that was timely.
func (p *peer) noteLate(probe Probe) {
	p.late = probe.Ended
	if p.hasResumed() && probe.Began.After(p.resumed) {
		copy(p.stalls[:], p.stalls[1:])
		p.stalls[flapStalls-1] = probe.Began
	}
}

// steady reports whether at least half of the servers that answer are not late by the given rule. If not,
// the cause is probably an overload of this machine or of all machines, and says nothing about any one link.
func (m *Map) steady(now time.Time, isLate func(*peer, time.Time) bool) bool {
	answering, late := 0, 0
	for _, p := range m.peers {
		if p.answers(now) {
			answering++
			if isLate(p, now) {
				late++
			}
		}
	}
	return 2*late <= answering
}

// unsteady reports whether a server is known to find most of its own links late.
func (m *Map) unsteady(now time.Time, server string) bool {
	if server == m.self {
		return !m.steady(now, (*peer).isLate)
	}
	p := m.peers[server]
	return p.answers(now) && p.report.Unsteady
}

// Report returns what this server tells the others about its links. It sets the fields Probes, Unsteady and Unreached.
func (m *Map) Report(now time.Time) protocol.LinkReport {
	unreached, known := m.ownUnreached(now)
	return protocol.LinkReport{Probes: known, Unsteady: !m.steady(now, (*peer).isLate), Unreached: strings.Join(unreached, ";")}
}

// ownUnreached returns the servers that this server does not reach. known is false if it cannot tell at present.
func (m *Map) ownUnreached(now time.Time) (servers []string, known bool) {
	if len(m.servers) == 0 || now.Sub(m.probed) > silence || !m.steady(now, (*peer).isLate) {
		return nil, false
	}
	stallsCount := m.steady(now, (*peer).wasLate)
	for _, server := range m.servers {
		if p := m.peers[server]; server != m.self && (!p.answers(now) || stallsCount && p.flaps(now)) {
			servers = append(servers, server)
		}
	}
	return servers, true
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
