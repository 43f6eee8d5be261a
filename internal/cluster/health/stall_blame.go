// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package health

// This file finds the servers that cause recurring stalls. A master measures the stalls of a link, and either end of the
// link can be their cause. So the links of all groups are judged together.

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Stalls recur if there were recurringStalls within stallMemory, which took recurringMillis together, and the last one
// ended less than recurringAgeSeconds ago.
const (
	recurringStalls     = 3
	recurringMillis     = 2000
	recurringAgeSeconds = 8
)

func (s stalls) recur() bool {
	return s.count >= recurringStalls && s.millis >= recurringMillis && s.ageSeconds < recurringAgeSeconds
}

// link is the way from the server of a master to the server of one of its followers.
type link struct {
	from, to string
	stalls
}

func (l link) touches(server string) bool { return l.from == server || l.to == server }

// peerOf returns the other end of a link that touches a server.
func (l link) peerOf(server string) string {
	if l.from == server {
		return l.to
	}
	return l.from
}

// linksOf returns the links that have recently carried messages.
func linksOf(groups [][]Broker) (links []link) {
	for _, group := range groups {
		for _, master := range group {
			if !master.Master || master.Stalls == "" {
				continue
			}
			for _, s := range parseStalls(master.Stalls) {
				i := slices.IndexFunc(group, func(b Broker) bool { return b.ID == s.follower })
				if i >= 0 && group[i].Server != master.Server {
					links = append(links, link{master.Server, group[i].Server, s})
				}
			}
		}
	}
	return links
}

// staller is a server that is blamed for recurring stalls.
type staller struct {
	Symptom
	// peers lists the servers at the other end of the links that stall.
	peers []string
}

// addPeersTo returns the value for Record.Peers that has the peers of s and those of an earlier value.
func (s staller) addPeersTo(earlier string) string {
	peers := slices.Concat(s.peers, strings.FieldsFunc(earlier, func(r rune) bool { return r == ',' }))
	slices.Sort(peers)
	return strings.Join(slices.Compact(peers), ",")
}

// stallers returns the servers to blame for recurring stalls.
//
// A link is bad unless it has stalled for slowFactor times less than the worst link with recurring stalls. stallers looks
// for few servers without which no bad link remains. If that needs more than a minority, the cause is a common one, such as
// overload, and nobody is blamed.
func stallers(c Cluster) map[string]staller {
	links := linksOf(c.Groups)
	var worst int64
	for _, l := range links {
		if l.recur() {
			worst = max(worst, l.millis)
		}
	}
	if worst == 0 || len(links) < 2 { // Of a single link, either end may be the cause.
		return nil
	}
	isBad := func(l link) bool { return l.millis > worst/slowFactor }
	if !slices.ContainsFunc(links, func(l link) bool { return !isBad(l) }) && anyLacksCPU(c.Groups) {
		return nil // No link shows that the machines work well otherwise.
	}
	found := map[string]staller{}
	for suspects := 1; slices.ContainsFunc(links, isBad); suspects++ {
		if suspects > c.minority() {
			return nil
		}
		server := likeliestCause(links, isBad)
		if s, recurs := stallsAt(server, links); recurs {
			found[server] = s
		}
		links = slices.DeleteFunc(links, func(l link) bool { return l.touches(server) })
	}
	return found
}

// likeliestCause returns the end of a bad link that has bad links to the most servers, and good links to the fewest. If the
// two ends of a link are alike, it prefers a follower, and then decides by the name, so that all controllers agree.
func likeliestCause(links []link, isBad func(link) bool) string {
	// peers maps each end of a bad link to the servers at the other end of its links: to 1 if a link is bad, else to -1.
	peers := map[string]map[string]int{}
	follows := map[string]int{}
	for _, l := range links {
		if isBad(l) {
			peers[l.from] = map[string]int{}
			peers[l.to] = map[string]int{}
			follows[l.to] = 1
		}
	}
	for _, l := range links {
		for _, end := range []string{l.from, l.to} {
			switch known, peer := peers[end], l.peerOf(end); {
			case known == nil:
			case isBad(l):
				known[peer] = 1
			case known[peer] == 0:
				known[peer] = -1
			}
		}
	}
	score := map[string]int{}
	for server, known := range peers {
		for _, n := range known {
			score[server] += n
		}
	}
	return slices.MaxFunc(slices.Collect(maps.Keys(peers)), func(a, b string) int {
		return cmp.Or(cmp.Compare(score[a], score[b]), cmp.Compare(follows[a], follows[b]), cmp.Compare(a, b))
	})
}

// stallsAt describes the recurring stalls on the links of a server, and reports whether there are any. The value of the
// symptom is the mean duration of a stall.
func stallsAt(server string, links []link) (s staller, recurs bool) {
	s.Cause = SlowMaster
	for _, l := range links {
		if !l.touches(server) || !l.recur() {
			continue
		}
		if l.to == server {
			s.Cause = SlowFollower
		}
		s.Value = max(s.Value, l.millis/l.count)
		s.peers = append(s.peers, l.peerOf(server))
	}
	return s, len(s.peers) > 0
}

func anyLacksCPU(groups [][]Broker) bool {
	return slices.ContainsFunc(groups, func(group []Broker) bool {
		return slices.ContainsFunc(group, func(b Broker) bool { return LacksCPU(b.Report) })
	})
}
