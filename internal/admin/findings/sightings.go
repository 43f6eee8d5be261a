// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

// Some faults exist only for one caller, such as a wrong name server in its list, or a firewall in its way. The server that
// judges never finds them, so their beginning is in no history, and a command forgets them when it ends. That server
// therefore remembers them for the caller.

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
)

const (
	// sightingLife is for how long the sightings of a caller are kept after its last request.
	sightingLife = time.Hour
	// These limit the memory of Sightings. maxSubject is in bytes.
	maxCallers = 100
	maxSubject = 300
	// sightingTimeout limits the request with which a caller reports its sightings.
	sightingTimeout = time.Second
)

// Sighting is a finding that a caller has, but the history does not.
type Sighting struct {
	Kind    Kind      `json:"kind"`
	Subject string    `json:"subject"`
	Since   time.Time `json:"since,omitzero"`
}

func (s Sighting) key() key { return key{s.Kind, s.Subject} }

// reportSightings sends the faults that only this caller finds to the judging server, which returns when each began.
func (f *Facts) reportSightings(ctx context.Context, a *admin.Conn) {
	judge := slices.IndexFunc(f.Reports, func(r Report) bool { return r.Judges })
	if judge < 0 || f.Confined {
		return
	}
	var names []string
	for _, s := range f.NameServers {
		names = append(names, s.Addr)
	}
	slices.Sort(names)
	q := Query{View: f.Cluster + "@" + strings.Join(names, ";"), Sightings: f.unconfirmed()}
	if len(q.Sightings) == 0 && len(f.Reports[judge].Sightings) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sightingTimeout)
	defer cancel()
	for _, r := range reportsAt(ctx, a, []string{f.Reports[judge].Addr}, q) {
		f.Sightings = r.Sightings
	}
}

// unconfirmed returns the findings that would count as just begun at every call.
func (f *Facts) unconfirmed() (list []Sighting) {
	h, _ := HistoryIn(f.Reports)
	for _, found := range Judge(f) {
		lasts := func(e Episode) bool { return e.key() == found.key() && e.Until.IsZero() }
		if found.grace > 0 && found.Since.IsZero() && !slices.ContainsFunc(h, lasts) && len(list) < maxOpen {
			list = append(list, Sighting{Kind: found.Kind, Subject: found.Subject})
		}
	}
	return list
}

// dateSightings sets the beginnings of the findings that only this caller has.
func (f *Facts) dateSightings(list []Finding) {
	for _, s := range f.Sightings {
		for i := range list {
			if list[i].key() == s.key() && list[i].Since.IsZero() {
				list[i].Since = s.Since
			}
		}
	}
}

// Sightings holds the sightings of the callers of a server, in memory. It is safe for concurrent use.
type Sightings struct {
	mu       sync.Mutex
	byCaller map[caller]sighted
}

// caller is the host of a caller with its Query.View.
type caller struct{ host, view string }

type sighted struct {
	list []Sighting
	at   time.Time
}

// Answer returns Report.Sightings for a query from a host. If the query has a view, its sightings replace the earlier ones
// of that caller, and keep their beginnings.
func (s *Sightings) Answer(host string, q Query, now time.Time) (list []Sighting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.byCaller, func(_ caller, old sighted) bool { return now.Sub(old.at) > sightingLife })
	if q.View == "" {
		for c, old := range s.byCaller {
			if c.host == host {
				return old.list
			}
		}
		return nil
	}
	c := caller{host, strings.Clone(q.View[:min(len(q.View), maxSubject)])}
	before := s.byCaller[c].list
	delete(s.byCaller, c)
	for _, seen := range q.Sightings[:min(len(q.Sightings), maxOpen)] {
		seen.Since = now
		if i := slices.IndexFunc(before, func(old Sighting) bool { return old.key() == seen.key() }); i >= 0 {
			seen.Since = before[i].Since
		}
		if len(seen.Kind)+len(seen.Subject) <= maxSubject {
			list = append(list, seen)
		}
	}
	if len(list) > 0 && len(s.byCaller) < maxCallers {
		if s.byCaller == nil {
			s.byCaller = map[caller]sighted{}
		}
		s.byCaller[c] = sighted{list, now}
	}
	return list
}
