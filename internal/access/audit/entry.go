// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package audit

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
)

// Entry is a change, the attempt of one, or a refusal.
type Entry struct {
	Time    time.Time       `json:"time"`
	User    string          `json:"user"`
	Address string          `json:"address" doc:"address of the client"`
	Action  string          `json:"action" doc:"what the user did"`
	Object  string          `json:"object,omitempty" doc:"what it was done to"`
	Details json.RawMessage `json:"details,omitempty" doc:"parameters of the request, without passwords and message bodies"`
	Error   string          `json:"error,omitempty" doc:"why it failed; empty if it succeeded"`
	Via     string          `json:"via,omitempty" doc:"entry point: console, remoting, grpc, kafka, tls or server"`
	Refused bool            `json:"refused,omitempty" doc:"access control or TLS has refused it, or would have in log-only mode"`

	// Repeats says how often a client can cause such entries.
	Repeats Repeats `json:"-"`
}

// Entry points. Old entries in a stored log have none, and are from the console.
const (
	ViaConsole  = "console" // its pages and its JSON API
	ViaRemoting = "remoting"
	ViaGRPC     = "grpc"
	ViaKafka    = "kafka"
	ViaTLS      = "tls"    // a connection, before its first request
	ViaServer   = "server" // a signal, or the start
)

// Repeats determines how many similar entries are stored.
type Repeats uint8

// Values of Repeats. Failures count as Freely.
const (
	Rarely     Repeats = iota // all are stored
	Freely                    // it needs no right, such as a login: MaxPerMinute of each user
	Constantly                // a program does it all the time: one a minute for each user, action and object
)

// Limits of the entries. They prevent that somebody fills the log until older entries are deleted.
const (
	MaxPerMinute = 20   // failures of one user, or refusals of one host
	MaxDetail    = 200  // bytes of a name or a parameter
	MaxReason    = 1000 // bytes of an error
	maxDetails   = 16 << 10
	maxSources   = 500 // that are counted by themselves in a minute
)

// source is what causes similar entries.
type source struct {
	user, via string
	failed    bool
	what      string // action and object of a program, or the host of a refusal
}

// limit returns how many entries with which source are stored in a minute. 0 means all.
func (e *Entry) limit() (source, int) {
	switch {
	case e.Refused:
		return source{user: e.User, via: e.Via, failed: true, what: e.Address}, MaxPerMinute
	case e.Error != "" || e.Repeats == Freely:
		return source{user: e.User, via: e.Via, failed: e.Error != ""}, MaxPerMinute
	case e.Repeats == Constantly:
		return source{user: e.User, via: e.Via, what: e.Action + " " + e.Object}, 1
	}
	return source{}, 0
}

// Field is a detail of an entry.
type Field struct{ Name, Value string }

// Fields returns the details that are shown to people, sorted by name. It leaves out the header fields whose names
// begin with "goddard", with which tools and servers coordinate a change.
func (e Entry) Fields() []Field {
	var values map[string]json.RawMessage
	_ = json.Unmarshal(e.Details, &values)
	var list []Field
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if strings.HasPrefix(name, "goddard") {
			continue
		}
		text := string(values[name])
		_ = json.Unmarshal(values[name], &text) // a string loses its quotes
		list = append(list, Field{name, text})
	}
	return list
}

// Person returns the person for whom the sender of the request claims to act, or "".
func (e Entry) Person() string {
	var details struct{ OnBehalfOf string }
	_ = json.Unmarshal(e.Details, &details) // Many entries have no details.
	return details.OnBehalfOf
}

// Shortened returns a text with at most n bytes, and "..." if it was longer.
func Shortened(text string, n int) string {
	if len(text) <= n {
		return text
	}
	return strings.ToValidUTF8(text[:n], "") + "..."
}
