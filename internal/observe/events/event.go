// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package events

import (
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Kind is the subject of an event.
type Kind string

// Kinds of events.
const (
	Server   Kind = "server"   // starts, stops and failures of processes
	Leader   Kind = "leader"   // of the controllers
	Election Kind = "election" // of the master of a broker group
	InSync   Kind = "in-sync"  // changes of in-sync sets
	Health   Kind = "health"   // impaired servers, full and failing disks
	Deletion Kind = "deletion" // of messages before their time
	Topic    Kind = "topic"    // changes of topics that hide messages
	Mirror   Kind = "mirror"   // steps of cut-overs
	Cluster  Kind = "cluster"  // members, placement and upgrades
	Key      Kind = "key"      // changes of the cluster key and of the CA
	Finding  Kind = "finding"  // beginnings and ends of what 'goddard status' reports
)

// Kinds lists all kinds.
var Kinds = []Kind{Server, Leader, Election, InSync, Health, Deletion, Topic, Mirror, Cluster, Key, Finding}

const kindKey = "event"

// Attr returns the attribute that makes a log record an event.
func (k Kind) Attr() slog.Attr { return slog.Any(kindKey, k) }

// Event is something that has happened at a server.
type Event struct {
	Time   time.Time         `json:"time"`
	Server string            `json:"server,omitempty" doc:"that has recorded the event"`
	Kind   Kind              `json:"kind"`
	Level  string            `json:"level" enum:"info|warning|error"`
	Text   string            `json:"text"`
	Fields map[string]string `json:"fields,omitempty"`
}

// String returns the text and the fields.
func (e Event) String() string {
	parts := []string{e.Text}
	for _, name := range slices.Sorted(maps.Keys(e.Fields)) {
		value := e.Fields[name]
		if strings.Contains(value, " ") {
			value = strconv.Quote(value)
		}
		parts = append(parts, name+"="+value)
	}
	return strings.Join(parts, " ")
}

// Filter selects events. The zero value selects all.
type Filter struct {
	Text  string    `json:"q" doc:"events or their servers must contain this text"`
	Kind  string    `json:"kind" doc:"events of this kind, such as election"`
	Since time.Time `json:"since" doc:"events of then or later"`
	Until time.Time `json:"until" doc:"events before"`
}

// Has reports whether the filter selects an event.
func (f Filter) Has(e Event) bool {
	return !e.Time.Before(f.Since) && (f.Until.IsZero() || e.Time.Before(f.Until)) && (f.Kind == "" || Kind(f.Kind) == e.Kind) &&
		(f.Text == "" || strings.Contains(strings.ToLower(e.Server+" "+e.String()), strings.ToLower(f.Text)))
}
