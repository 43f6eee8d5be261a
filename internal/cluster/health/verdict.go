// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package health

import (
	"cmp"
	"slices"
	"time"
)

const (
	firstProbation = 10 * time.Second // doubles with each relapse
	linkProbation  = 30 * time.Second // the shortest for a slow link, which shows no symptom while the server has no masters
	maxProbation   = 30 * time.Minute
	forgetAfter    = time.Hour   // without symptoms; the next impairment is no relapse
	loadMemory     = time.Minute // for which lagging followers of one master excuse those of another
)

// Cluster is what a controller knows at one moment.
type Cluster struct {
	Servers []string   // all, each once: also those that are down or have no brokers
	Groups  [][]Broker // the running brokers of each group
}

// Verdict is the health of the servers of a cluster, by server. It must not be modified. In the zero value, all servers are healthy.
type Verdict map[string]Record

// Record is the health of one server.
type Record struct {
	Impaired bool
	Symptom       // the last one that has lasted
	Acute    bool // the server has Symptom now

	silent    bool      // none of its brokers reports
	onset     time.Time // since then it has had symptoms without a break; zero: it has none
	lastBad   time.Time // its probation counts from here
	lagged    time.Time // when it last had the symptom SlowMaster
	probation time.Duration
}

// OnProbation reports whether an impaired server reports no lasting symptom any more.
func (r Record) OnProbation() bool { return r.Impaired && !r.Acute && !r.silent }

// Slows reports whether a server should stay out of in-sync sets that have enough other members.
func (r Record) Slows() bool { return r.Impaired && r.Cause.slows() }

// Disabled reports whether a server cannot serve as master now. Unlike Impaired, this can be true of any number of servers.
func (r Record) Disabled() bool { return r.Acute && r.Cause.disables() }

// Judge returns the verdict that follows from the previous one and the present reports. It is a pure function, and should be called
// about as often as brokers report.
func Judge(previous Verdict, now time.Time, c Cluster) Verdict {
	symptoms := worstSymptoms(c.Groups)
	next, affected, lagging := Verdict{}, map[Cause]int{}, 0
	for _, server := range c.Servers {
		symptom, reports := symptoms[server]
		r := previous[server].observe(now, symptom, reports)
		if r == (Record{}) {
			continue
		}
		next[server] = r
		affected[symptom.Cause]++
		if now.Sub(r.lagged) < loadMemory {
			lagging++
		}
	}
	minority := max(len(c.Servers)-1, 0) / 2
	var blamed []string
	for server, r := range next {
		common := affected[r.Cause] > minority || r.Cause == SlowMaster && lagging > 1
		if r.Cause == SlowMaster && r.Acute && !r.Impaired && previous[server].Acute { // it was excused, and nothing has changed since
			common = true
		}
		if r.Acute && !common || !r.Acute && r.Impaired {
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

// observe returns the record after one more observation. reports is false if no broker of the server runs.
func (r Record) observe(now time.Time, s Symptom, reports bool) Record {
	r.silent = !reports
	if s.Cause != "" {
		if r.onset.IsZero() {
			r.onset = now
		}
		if r.Acute = r.Acute || now.Sub(r.onset) >= s.Cause.patience(); r.Acute {
			r.Symptom, r.lastBad = s, now
			if s.Cause == SlowMaster {
				r.lagged = now
			}
		}
		return r
	}
	r.onset, r.Acute = time.Time{}, false
	switch quiet := now.Sub(r.lastBad); {
	case r.Impaired && !reports: // the fault may keep its brokers from opening their stores
		r.lastBad = now
	case quiet >= forgetAfter:
		return Record{}
	case quiet >= r.probation:
		r.Impaired = false
	}
	return r
}

// weight decides who is impaired if too many servers could be: first those with the worst present symptom, then those that are already.
func (r Record) weight() (w int) {
	if r.Acute {
		w = 2 * r.Cause.severity()
	}
	if r.Impaired {
		w++
	}
	return w
}
