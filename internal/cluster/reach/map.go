// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package reach

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// patience is how long a link must fail before it counts as broken. When a server stops or starts, the others notice
	// that up to two seconds apart, and meanwhile it seems that only some of them reach it.
	patience = 3 * time.Second
	// firstProbation is the probation after a server's first broken link. It doubles with each further break.
	firstProbation = time.Minute
	maxProbation   = 30 * time.Minute
	// forgetAfter is the time without a broken link after which the probation starts from firstProbation again.
	forgetAfter = time.Hour
)

// Link is the way from one server to another. The fields hold ids.
type Link struct{ From, To string }

// Map is what one server knows about the links of its cluster. It is not safe for concurrent use.
type Map struct {
	self    string
	servers []string // All servers of the cluster, as of the last Update.

	peers  map[string]*peer
	probed time.Time // When the last probe ended.

	failing map[Link]time.Time // Since when each link between running servers has failed.
	broken  []Link
	records map[string]record // The servers to which a broken link has led within forgetAfter.
}

// record is the history of the broken links that lead to one server.
type record struct {
	unreached bool
	last      time.Time // When the server was last unreached.
	probation time.Duration
}

// New returns the Map of the server with the given id.
func New(self string) *Map {
	return &Map{self: self, peers: map[string]*peer{}, records: map[string]record{}}
}

// Update decides which links are broken. servers lists all servers of the cluster, and must not be modified afterwards.
// faulty lists the servers that are known to cause faults of several links. Update must be called a few times a second.
func (m *Map) Update(now time.Time, servers, faulty []string) {
	if !slices.Equal(servers, m.servers) {
		m.servers = servers
		maps.DeleteFunc(m.peers, func(server string, _ *peer) bool { return !slices.Contains(servers, server) })
	}
	failing := map[Link]time.Time{}
	var broken []Link
	for _, link := range m.failingLinks(now) {
		since := cmp.Or(m.failing[link], now)
		failing[link] = since
		if now.Sub(since) >= patience {
			broken = append(broken, link)
		}
	}
	m.failing = failing
	m.broken = broken
	m.updateRecords(now, faulty)
}

// failingLinks returns the links between running servers that do not work at present.
func (m *Map) failingLinks(now time.Time) (links []Link) {
	lists := m.lists(now)
	// A server runs unless all lists name it. Its own list does not count.
	named := map[string]int{}
	for from, list := range lists {
		named[from]++
		for _, to := range list {
			named[to]++
		}
	}
	runs := func(server string) bool { return named[server] < len(lists) }
	for from, list := range lists {
		for _, to := range list {
			if !runs(from) || !runs(to) {
				continue
			}
			links = append(links, Link{from, to})
			// The list of a server is missing if this server cannot ask for it, or if that one has none. A request
			// needs both directions, so the way back probably fails, too. But if most links of that server are late,
			// the fault is there, and the healthy server at this end must not lose its masters for it.
			back := Link{to, from}
			_, known := lists[to]
			if !known && (!m.unsteady(now, to) || slices.Contains(m.broken, back)) {
				links = append(links, back)
			}
		}
	}
	return links
}

// lists returns the servers that each server does not reach, as far as that is known. It leaves out a server that
// reaches nobody, because the fault is then at that server.
func (m *Map) lists(now time.Time) map[string][]string {
	lists := map[string][]string{}
	if own, known := m.ownUnreached(now); known {
		lists[m.self] = own
	}
	for server, p := range m.peers {
		if p.answers(now) && p.report.Probes {
			lists[server] = slices.DeleteFunc(slices.Clone(p.unreached), func(other string) bool {
				return other == server || !slices.Contains(m.servers, other)
			})
		}
	}
	maps.DeleteFunc(lists, func(_ string, list []string) bool { return len(list) >= len(m.servers)-1 })
	return lists
}

// updateRecords notes which servers are unreached, and lengthens the probation of each one that was not. A healthy
// server must not lose its masters because a faulty one fails to reach it.
func (m *Map) updateRecords(now time.Time, faulty []string) {
	unreached := map[string]bool{}
	for _, link := range m.broken {
		if !slices.Contains(faulty, link.From) {
			unreached[link.To] = true
		}
	}
	for server := range unreached {
		r := m.records[server]
		if !r.unreached {
			r.probation = min(max(2*r.probation, firstProbation), maxProbation)
		}
		r.last = now
		m.records[server] = r
	}
	for server, r := range m.records {
		r.unreached = unreached[server]
		m.records[server] = r
		if now.Sub(r.last) >= forgetAfter {
			delete(m.records, server)
		}
	}
}

// Broken returns the broken links, in no particular order. The caller must not modify the result.
func (m *Map) Broken() []Link { return m.broken }

// Unreached reports whether a broken link leads to a server from one that is not faulty.
func (m *Map) Unreached(server string) bool { return m.records[server].unreached }

// OnProbation reports whether a broken link leads to a server, or has done so recently. The more often that has
// happened, the longer the probation lasts.
func (m *Map) OnProbation(now time.Time, server string) bool {
	r, found := m.records[server]
	return found && now.Sub(r.last) < r.probation
}
