// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package health

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

const (
	// firstProbation is the probation of a server that is impaired for the first time. The probation doubles each time
	// the server is impaired again.
	firstProbation = 10 * time.Second
	// linkProbation is the shortest probation after a slow network link. It is longer because a slow link shows no
	// symptom while the server has no masters.
	linkProbation = 30 * time.Second
	// maxProbation is the longest probation.
	maxProbation = 30 * time.Minute
	// forgetAfter is the time without symptoms after which a server's record is dropped, so that its probation starts
	// from firstProbation again.
	forgetAfter = time.Hour
	// loadMemory is how long lagging followers of one master keep another master from being blamed for the same
	// symptom.
	loadMemory = time.Minute
)

// Cluster is the input of Judge: what a controller knows about the servers at one moment.
type Cluster struct {
	// Servers lists each server once, including servers that are down or have no brokers.
	Servers []string
	// Groups lists the running brokers of each group.
	Groups [][]Broker
	// Self is the server of the controller that judges.
	Self string
}

// minority returns how many servers can be impaired at a time.
func (c Cluster) minority() int { return max(len(c.Servers)-1, 0) / 2 }

// Verdict maps servers to their health. A server without an entry is healthy. A Verdict must not be modified.
type Verdict map[string]Record

// StallingSeveral returns the servers that are impaired because their links to several others stall.
func (v Verdict) StallingSeveral() (servers []string) {
	for server, r := range v {
		if r.Impaired && strings.Contains(r.Peers, ",") {
			servers = append(servers, server)
		}
	}
	return servers
}

// Record is the health of one server.
type Record struct {
	// Impaired is true while the server is blamed for Symptom, and during the probation that follows.
	Impaired bool
	// Symptom is the last symptom that has lasted long enough to count.
	Symptom
	// Acute is true if the server still has Symptom.
	Acute bool
	// Peers lists the servers at the other end of the links that stall, separated by commas. It is empty unless Symptom
	// stands for recurring stalls. A peer stays listed while the symptom lasts, because a link is measured only while one
	// of its ends has a master.
	Peers string
	// SlowLinksSince is set only for Cluster.Self, while its own links are all slow. The others then seem slow to it, so it
	// blames none of them. It is also a bad master.
	SlowLinksSince time.Time

	// silent is true if no broker of the server sends reports.
	silent bool
	// onset is the time since which the server has had symptoms without a break. It is zero if the server has no
	// symptom.
	onset time.Time
	// lastBad is the time from which the probation counts.
	lastBad time.Time
	// lagged is the last time at which the server had the symptom SlowMaster.
	lagged    time.Time
	probation time.Duration
	history   history
}

// HasSlowLinks reports whether SlowLinksSince is set.
func (r Record) HasSlowLinks() bool { return !r.SlowLinksSince.IsZero() }

// OnProbation reports whether a server is still impaired, although its reports show no lasting symptom any more.
func (r Record) OnProbation() bool { return r.Impaired && !r.Acute && !r.silent }

// Slows reports whether a server would slow down its masters, and should be left out of any in-sync set that has enough
// other members.
func (r Record) Slows() bool { return r.Impaired && r.Cause.slows() }

// Disabled reports whether a server cannot serve as a master now. Any number of servers can be disabled, whereas only a
// minority can be impaired.
func (r Record) Disabled() bool { return r.Acute && r.Cause.disables() }

// Judge returns the verdict that follows from the previous one and the present reports. It is a pure function, and
// should be called about as often as brokers report.
func Judge(previous Verdict, now time.Time, c Cluster) Verdict {
	symptoms := worstSymptoms(c.Groups)
	measured := reportsByServer(c.Groups)
	stalling := stallers(c)
	slowLinks := hasSlowLinks(c.Self, measured)
	next := Verdict{}
	affected := map[Cause]int{}
	lagging := 0
	for _, server := range c.Servers {
		symptom, reports := symptoms[server]
		stalls := stalling[server]
		if stalls.Cause != "" && stalls.Cause.severity() >= symptom.Cause.severity() {
			symptom = stalls.Symptom
		}
		r := previous[server].observe(now, symptom, reports)
		if r.Acute {
			if !previous[server].Acute || r.Symptom != stalls.Symptom {
				r.Peers = ""
			}
			if r.Symptom == stalls.Symptom {
				r.Peers = stalls.addPeersTo(r.Peers)
			}
		}
		r.SlowLinksSince = time.Time{}
		if server == c.Self && slowLinks {
			r.SlowLinksSince = cmp.Or(previous[server].SlowLinksSince, now)
		}
		r.history = previous[server].history.add(now, measured[server])
		if r == (Record{}) {
			continue
		}
		next[server] = r
		affected[symptom.Cause]++
		if now.Sub(r.lagged) < loadMemory {
			lagging++
		}
	}
	minority := c.minority()
	var blamed []string
	for server, r := range next {
		// A symptom that more than a minority of the servers share is not blamed on one of them. For lagging followers
		// (SlowMaster), two servers within a minute are enough. The cause is then probably high load, and replacing the
		// masters would not help.
		common := max(affected[r.Cause], next.sharing(r.Symptom)) > minority || (r.Cause == SlowMaster && lagging > 1)
		// A master that was not blamed for this symptom in the last round is not blamed now, because nothing has
		// changed.
		if r.Cause == SlowMaster && r.Acute && !r.Impaired && previous[server].Acute {
			common = true
		}
		if slowLinks && server != c.Self && !r.Impaired {
			continue
		}
		// An impaired server whose symptom has ended stays impaired during its probation, even if the symptom is
		// common.
		if (r.Acute && !common) || (!r.Acute && r.Impaired) {
			blamed = append(blamed, server)
		}
	}
	slices.SortFunc(blamed, func(a, b string) int {
		return cmp.Or(cmp.Compare(next[b].weight(), next[a].weight()), cmp.Compare(a, b))
	})
	blamed = blamed[:min(len(blamed), minority)]
	for server, r := range next {
		impaired := slices.Contains(blamed, server)
		if impaired && !r.Impaired {
			r.probation = min(max(2*r.probation, firstProbation), maxProbation)
		}
		if impaired && r.Cause.ofLink() {
			r.probation = max(r.probation, linkProbation)
		}
		r.Impaired = impaired
		next[server] = r
	}
	return next
}

// worstSymptoms returns the most severe symptom of each server that has a running broker.
func worstSymptoms(groups [][]Broker) map[string]Symptom {
	worst := map[string]Symptom{}
	for _, group := range groups {
		for _, b := range group {
			if s := symptomOf(b, group); s.Cause.severity() >= worst[b.Server].Cause.severity() {
				worst[b.Server] = s
			}
		}
	}
	return worst
}

// observe returns the record of a server after one more observation s. reports is false if no broker of the server
// runs.
func (r Record) observe(now time.Time, s Symptom, reports bool) Record {
	r.silent = !reports
	if s.Cause != "" {
		if r.onset.IsZero() {
			r.onset = now
		}
		r.Acute = r.Acute || now.Sub(r.onset) >= s.Cause.patience()
		if r.Acute {
			r.Symptom = s
			r.lastBad = now
			if s.Cause == SlowMaster {
				r.lagged = now
			}
		}
		return r
	}
	r.onset = time.Time{}
	r.Acute = false
	switch quiet := now.Sub(r.lastBad); {
	case r.Impaired && !reports:
		// The probation waits for reports, because the fault may keep the brokers from opening their stores.
		r.lastBad = now
	case quiet >= forgetAfter:
		return Record{}
	case quiet >= r.probation:
		r.Impaired = false
	}
	return r
}

// weight ranks the servers if more than a minority could be impaired. The servers with the most severe present symptom
// come first. Among equal symptoms, a server that is already impaired comes first.
func (r Record) weight() (w int) {
	if r.Acute {
		w = 2 * r.Cause.severity()
	}
	if r.Impaired {
		w++
	}
	return w
}
