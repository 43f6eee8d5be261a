// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// These are the times for which planned changes cause findings.
const (
	electionGrace   = 15 * time.Second
	restartGrace    = 2 * time.Minute
	deploymentGrace = 5 * time.Minute
)

// judgement collects the findings in one set of facts.
type judgement struct {
	*Facts
	list []Finding
}

// add adds a finding. The caller may complete it before the next call.
func (j *judgement) add(kind Kind, severity Severity, scope Scope, subject, command string, cause *protocol.Phrase) *Finding {
	f := Finding{Kind: kind, Severity: severity, Scope: scope, Subject: subject, Command: "goddard " + command}
	f.Namespace = f.owner()
	f.describe(cause)
	j.list = append(j.list, f)
	return &j.list[len(j.list)-1]
}

// Judge returns what is wrong, the worst first. Several findings may have the same kind and subject.
func Judge(f *Facts) []Finding {
	j := &judgement{Facts: f, list: []Finding{}}
	j.outage()
	j.brokenLinks()
	j.unknownBrokers()
	j.nameServers()
	j.closedRoutes()
	j.mirror()
	j.brokers()
	j.losses()
	j.disks()
	j.reportedFaults()
	j.missingBrokers()
	j.replicas()
	j.upkeep()
	j.groups()
	sortWorstFirst(j.list)
	return j.list
}

// Status returns the findings in facts, dated with the history that the facts contain.
func Status(f *Facts, now time.Time) []Finding {
	h, current := HistoryIn(f.Reports)
	list := Judge(f)
	f.dateSightings(list)
	return Date(list, h, current, now)
}

// relapseWithin is the longest pause after which a finding keeps its age, if it can relapse.
const relapseWithin = time.Minute

// canRelapse reports whether a finding that returns at once is the same trouble, such as a server in a crash loop. Other
// findings return with each server of a rolling restart.
func (f *Finding) canRelapse() bool { return f.Kind == ServerDown || f.Scope == OfGroup }

// Date completes Finding.Since from a history, and makes a notice of each finding that a planned change may still explain.
// If the history is current, a finding that it lacks has just begun. A finding of unknown age keeps its severity. Of the
// findings that several brokers report in the same words, Date keeps one.
func Date(list []Finding, h History, current bool, now time.Time) []Finding {
	list = distinct(list)
	began, open := map[key]time.Time{}, 0
	for _, e := range h {
		if e.Until.IsZero() {
			open++
		}
		lasts := e.Until.IsZero() || (e.canRelapse() && now.Sub(e.Until) <= relapseWithin)
		if lasts && e.Latest.After(began[e.key()]) {
			began[e.key()] = e.Latest
		}
	}
	current = current && open < maxOpen
	for i := range list {
		f := &list[i]
		if at, known := began[f.key()]; known && (f.Since.IsZero() || at.Before(f.Since)) {
			f.Since = at
		}
		if f.Since.IsZero() && current {
			f.Since = now
		}
		if f.grace > 0 && !f.Since.IsZero() && now.Sub(f.Since) < f.grace {
			f.Severity = Notice
		}
	}
	sortWorstFirst(list)
	return list
}

func distinct(list []Finding) []Finding {
	type text struct {
		key
		cause string
	}
	seen := map[text]bool{}
	return slices.DeleteFunc(list, func(f Finding) bool {
		known := seen[text{f.key(), f.Cause}]
		seen[text{f.key(), f.Cause}] = true
		return known
	})
}

// Within returns the findings of a namespace, or all for "". If a fault of the cluster may hide some, one finding says so,
// without naming anything outside of the namespace.
func Within(list []Finding, namespace string) []Finding {
	own := slices.DeleteFunc(slices.Clone(list), func(f Finding) bool { return !f.In(namespace) })
	hiding := slices.DeleteFunc(slices.Clone(list), func(f Finding) bool { return !f.HitsAll() })
	if namespace == "" || len(hiding) == 0 {
		return own
	}
	hidden := Finding{
		Kind:     NotChecked,
		Severity: hiding[0].Severity,
		Scope:    OfCluster,
		Subject:  namespace,
		Since:    hiding[0].Since,
		Command:  "goddard status",
	}
	hidden.describe(hiddenCause())
	own = append(own, hidden)
	sortWorstFirst(own)
	return own
}

// HitsAll reports whether a finding is a fault of the cluster that may affect each namespace, or hide its findings.
func (f Finding) HitsAll() bool {
	kinds := []Kind{NotChecked, NoMajority, NoLeader, NoMaster, SendsRefused, SendsClosed}
	return slices.Contains(kinds, f.Kind) && !f.onlyServers && f.Scope != OfTopic
}

func hiddenCause() *protocol.Phrase {
	return protocol.Say("A fault of the cluster may hide findings of this namespace. Ask the operator of the cluster.")
}

// Of returns the findings of some kinds.
func Of(list []Finding, kinds ...Kind) []Finding {
	return slices.DeleteFunc(slices.Clone(list), func(f Finding) bool { return !slices.Contains(kinds, f.Kind) })
}
