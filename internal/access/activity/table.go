// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package activity

import (
	"net/netip"
	"slices"
	"time"
	"unique"
)

// Limits of a table. Beyond them, a row loses its topic, then also its host, and at last its key. No count is lost.
const (
	userRows     = 1000   // are the exact rows of one user
	tableRows    = 20_000 // are the exact rows of all users, besides their reservedRows
	reservedRows = 20     // are the exact rows that each user gets, however full the table is

	maxTopic = 255 // bytes
)

// table holds the rows of an hour. The mutex of the Log guards it.
type table struct {
	begun   time.Time
	tallies map[slot]*tally
	rowsOf  map[string]int // is the number of rows of each user
	changed bool           // since it was last saved
	file    string         // is the name of its file, or "" before the first attempt to save it; Log.disk guards it
}

// slot is a Subject that is quick to compare.
type slot struct {
	who    unique.Handle[Identity]
	host   netip.Addr
	action Action
	topic  string
}

// tally is the rest of a row. Times are in Unix milliseconds.
type tally struct{ messages, first, last int64 }

func newTable(now time.Time) *table {
	return &table{begun: now, tallies: map[slot]*tally{}, rowsOf: map[string]int{}}
}

// add counts messages. It allocates only for a new row.
func (t *table) add(who unique.Handle[Identity], host netip.Addr, action Action, topic []byte, more tally) {
	t.changed = true
	sum := t.tallies[slot{who, host, action, string(topic)}]
	if sum == nil {
		s := t.place(slot{who, host, action, string(topic[:min(len(topic), maxTopic)])})
		if sum = t.tallies[s]; sum == nil {
			sum = &tally{first: more.first}
			t.tallies[s] = sum
			t.rowsOf[who.Value().User]++
		}
	}
	sum.messages += more.messages
	sum.first = min(sum.first, more.first)
	sum.last = max(sum.last, more.last)
}

// place returns the slot in which s is counted if it has no row of its own yet.
func (t *table) place(s slot) slot {
	who := s.who.Value()
	own := t.rowsOf[who.User]
	hasRoom := func(factor int) bool {
		return own < factor*reservedRows || (own < factor*userRows && len(t.tallies) < factor*tableRows)
	}
	if hasRoom(1) {
		return s
	}
	if s.topic != "" {
		s.topic = OtherTopics
	}
	if hasRoom(2) || t.tallies[s] != nil {
		return s
	}
	s.host = netip.Addr{}
	if own < 3*userRows || t.tallies[s] != nil {
		return s
	}
	s.who = unique.Make(Identity{User: who.User})
	return s
}

// addRows adds rows that another table has returned.
func (t *table) addRows(rows []Row) {
	for _, r := range rows {
		t.add(r.Identity.handle(), r.Host, r.Action, []byte(r.Topic), tally{r.Messages, r.First.UnixMilli(), r.Last.UnixMilli()})
	}
}

// rows returns all rows in any order. t may be nil.
func (t *table) rows() []Row {
	if t == nil {
		return nil
	}
	rows := make([]Row, 0, len(t.tallies))
	for s, sum := range t.tallies {
		rows = append(rows, Row{
			Subject:  Subject{s.who.Value(), s.host, s.topic, s.action},
			Messages: sum.messages,
			First:    time.UnixMilli(sum.first).UTC(),
			Last:     time.UnixMilli(sum.last).UTC(),
		})
	}
	return rows
}

func (id Identity) handle() unique.Handle[Identity] {
	id.KeyCreated = id.KeyCreated.UTC()
	return unique.Make(id)
}

// keyHosts is the number of hosts whose last use of a key is kept.
const keyHosts = 250

// lastUses returns a row for each key and host that has logged in since a time. The older hosts of a key share a row.
func lastUses(rows []Row, since time.Time) (uses []Row) {
	rows = slices.DeleteFunc(rows, func(r Row) bool { return r.Action != Login || r.Last.Before(since) })
	slices.SortFunc(rows, latestFirst)
	index, hosts := map[Subject]int{}, map[Identity]int{}
	for _, r := range rows {
		if _, known := index[r.Subject]; !known && hosts[r.Identity] >= keyHosts {
			r.Host = netip.Addr{}
		}
		if i, known := index[r.Subject]; known {
			uses[i].add(r)
			continue
		}
		index[r.Subject] = len(uses)
		hosts[r.Identity]++
		uses = append(uses, r)
	}
	return uses
}
