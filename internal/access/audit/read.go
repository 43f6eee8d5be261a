// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package audit

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
)

// Filter selects entries. The zero value selects all.
type Filter struct {
	Text    string    `json:"q" doc:"entries must contain this text"`
	Since   time.Time `json:"since" doc:"entries of then or later"`
	Until   time.Time `json:"until" doc:"entries before"`
	User    string    `json:"user" doc:"entries of this user"`
	Via     string    `json:"via" enum:"console|remoting|grpc|kafka|tls|server" doc:"entries of this entry point"`
	Refused bool      `json:"refused" doc:"only what was refused or has failed"`
}

func (f *Filter) has(e *Entry) bool {
	return !e.Time.Before(f.Since) && (f.Until.IsZero() || e.Time.Before(f.Until)) && (f.User == "" || e.User == f.User) &&
		(f.Via == "" || cmp.Or(e.Via, ViaConsole) == f.Via) && (!f.Refused || e.Error != "")
}

// cursor reads the entries of a series that match a filter, the newest first.
type cursor struct {
	backward
	entry *Entry    // nil at the end
	newer time.Time // of the last entry that was decoded; at first, the present time
}

func (l *Log) advance(c *cursor, q *Query) error {
	text := bytes.ToLower([]byte(q.Text))
	for {
		line, err := c.line(l.readFile)
		if c.entry = nil; line == nil {
			return err
		}
		line, condition := statefile.JSON.Unseal(line)
		var e Entry
		switch {
		case isDamaged(line, condition):
			e = damagedEntry(line, c.newer)
		case len(text) > 0 && !bytes.Contains(bytes.ToLower(line), text):
			continue
		case json.Unmarshal(line, &e) != nil: // The last line before a crash may be incomplete.
			continue
		}
		c.newer = e.Time
		if q.Quick && e.Time.Before(q.Since) {
			return nil
		}
		if q.has(&e) && (len(q.Actions) == 0 || slices.Contains(q.Actions, e.Action)) {
			c.entry = &e
			return nil
		}
	}
}

// ActionDamaged is the action of the entry that Newest returns in place of a damaged line.
const ActionDamaged = "damaged entry"

// isDamaged reports whether a line has changed after it was written. A line that a crash has cut off is not damaged.
func isDamaged(line []byte, condition statefile.Condition) bool {
	switch condition {
	case statefile.Intact, statefile.SealDamaged:
		return false
	case statefile.Changed:
		return true
	}
	// Damage to a newline or to the first brace hides the checksum, but leaves the closing brace at or near the end.
	end := line[max(len(line)-2, 0):]
	return bytes.Contains(end, []byte("}")) && !json.Valid(line)
}

// damagedEntry returns the entry that stands for a damaged line. It takes no field from the line, because any of them
// may be wrong. newer is the time of a later entry.
func damagedEntry(line []byte, newer time.Time) Entry {
	return Entry{
		Time:   newer,
		Action: ActionDamaged,
		Error:  "this line of the audit log is damaged: " + Shortened(string(line), MaxReason),
	}
}

func (l *Log) readFile(path string) ([]byte, error) {
	l.files.Lock()
	defer l.files.Unlock()
	return os.ReadFile(path)
}

// Answer returns the entries that a query selects, the newest first. more reports whether there are others.
func (l *Log) Answer(q Query) (entries []Entry, more bool, err error) {
	l.Flush()
	changes := &cursor{backward: backward{series: &l.changes}, newer: l.Now()}
	refusals := &cursor{backward: backward{series: &l.refusals}, newer: l.Now()}
	for err = cmp.Or(l.advance(changes, &q), l.advance(refusals, &q)); err == nil; {
		newer := changes
		if changes.entry == nil || refusals.entry != nil && refusals.entry.Time.After(changes.entry.Time) {
			newer = refusals
		}
		switch {
		case newer.entry == nil:
			return entries, false, nil
		case len(entries) == q.Limit:
			return entries, true, nil
		default:
			entries = append(entries, *newer.entry)
		}
		err = l.advance(newer, &q)
	}
	return nil, false, err
}

// Query is the body of READ_AUDIT_LOG.
type Query struct {
	Filter
	Limit int `json:"limit"` // from 1 to MaxLimit

	// Actions selects only the entries with one of these actions, unless it is empty.
	Actions []string `json:"actions,omitempty"`
	// Quick ends the search at the first entry before Since, instead of reading the whole log. The search then misses
	// entries that were written before the clock was set back.
	Quick bool `json:"quick,omitempty"`
}

// MaxLimit is the largest Query.Limit.
const MaxLimit = 10_000

// Page is the body of the response to READ_AUDIT_LOG.
type Page struct {
	Process string  `json:"process"` // the same at all ports of a process
	Entries []Entry `json:"entries"` // the newest first
	More    bool    `json:"more"`
}
