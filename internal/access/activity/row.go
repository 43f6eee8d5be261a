// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package activity

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// Action is what a client has done.
type Action string

// The actions.
const (
	// Login stands for all requests that a key or a certificate has authenticated. It has no topic and no count.
	Login  Action = "login"
	Send   Action = "send"
	Read   Action = "read"
	Search Action = "search"
	Export Action = "export"
)

// OtherTopics is the topic of a row that stands for the topics beyond the limit of a user.
const OtherTopics = "*"

// Identity is a user with one of its keys.
type Identity struct {
	User       string    `json:"user"`
	Namespace  string    `json:"namespace,omitempty"` // is the namespace to which the user was confined at the time
	Key        string    `json:"key,omitempty"`       // is derived from the secret; it is empty for a login without a key
	KeyCreated time.Time `json:"keyCreated,omitzero"`
}

// Subject is what a row is about.
type Subject struct {
	Identity
	Host   netip.Addr `json:"host,omitzero"` // is zero for the hosts beyond the limit of a user
	Topic  string     `json:"topic,omitempty"`
	Action Action     `json:"action"`
}

// HostText returns the host for people.
func (s Subject) HostText() string {
	if !s.Host.IsValid() {
		return "other hosts"
	}
	return s.Host.String()
}

// Row is the activity of a subject in some time.
type Row struct {
	Subject
	Messages int64     `json:"messages"`
	First    time.Time `json:"first"`
	Last     time.Time `json:"last"`
}

// Query selects rows.
type Query struct {
	User string `json:"user"` // may be empty only with LastUse, and then selects all users
	// From and Until select the rows that overlap this time. Each may be zero.
	From  time.Time `json:"from,omitzero"`
	Until time.Time `json:"until,omitzero"`
	// Hourly returns a row for each hour instead of the sum.
	Hourly bool `json:"hourly,omitempty"`
	// LastUse returns only the rows with the action Login, and reads no file.
	LastUse bool `json:"lastUse,omitempty"`
}

func (q *Query) selects(r *Row) bool {
	inTime := !r.Last.Before(q.From) && (q.Until.IsZero() || r.First.Before(q.Until))
	return inTime && (q.User == "" || r.User == q.User) && (!q.LastUse || r.Action == Login)
}

// MaxRows is the number of rows of an answer.
const MaxRows = 20_000

// Sum adds up the rows that a query selects. The zero value selects all.
type Sum struct {
	Query Query
	More  bool // is true if rows were left out because of MaxRows
	rows  map[period]Row
}

// period is a subject in the hour with a number, or in all hours.
type period struct {
	Subject
	hour int64
}

// Add adds the selected rows.
func (s *Sum) Add(rows []Row) {
	if s.rows == nil {
		s.rows = map[period]Row{}
	}
	for _, r := range rows {
		if !s.Query.selects(&r) {
			continue
		}
		r.KeyCreated = r.KeyCreated.UTC()
		p := period{Subject: r.Subject}
		if s.Query.Hourly {
			p.hour = r.First.Unix() / 3600
		}
		old, known := s.rows[p]
		if known {
			r.add(old)
		} else if len(s.rows) >= MaxRows {
			s.More = true
			continue
		}
		s.rows[p] = r
	}
}

func (r *Row) add(other Row) {
	r.Messages += other.Messages
	if other.First.Before(r.First) {
		r.First = other.First
	}
	if other.Last.After(r.Last) {
		r.Last = other.Last
	}
}

// Rows returns the sums, the latest first.
func (s *Sum) Rows() []Row {
	rows := make([]Row, 0, len(s.rows))
	for _, r := range s.rows {
		rows = append(rows, r)
	}
	slices.SortFunc(rows, latestFirst)
	return rows
}

func latestFirst(a, b Row) int {
	return cmp.Or(b.Last.Compare(a.Last), a.Host.Compare(b.Host), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Action, b.Action))
}
