// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package activity

import (
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"
	"unique"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Config is the configuration of a Log.
type Config struct {
	FS     vfs.FS
	Dir    string // is the directory of the files; without it, the log saves nothing
	Now    func() time.Time
	Logger *slog.Logger
	// MaySave reports whether the upgrade to the data format of the files is finished.
	MaySave func() bool
}

// Log is the activity of the clients of a process. Its methods may be called concurrently.
type Log struct {
	cfg Config

	disk vsync.Mutex // is held while files are read or written, and is locked before mu

	mu      sync.Mutex // guards the following fields
	current *table
	ended   *table // is the previous table until it is saved, and otherwise nil
	last    []Row  // are the last uses before these tables
	gaps    Gaps
	now     int64 // is the result of nowLocked, or 0
}

// Gaps describes what a log lacks.
type Gaps struct {
	Since time.Time `json:"since,omitzero"` // is the beginning of the record; it is zero without access control
	// Crashes are the times of the starts that followed no clean stop. The last SaveInterval before each crash may be missing.
	Crashes   []time.Time `json:"crashes,omitempty"`
	Upgrading bool        `json:"upgrading,omitempty"` // is true while nothing is saved, because the upgrade is not finished
	SaveError string      `json:"saveError,omitempty"` // is why the last attempt to save has failed
	Damaged   int         `json:"damaged,omitempty"`   // is the number of files that could not be read for an answer
}

// Answer is the result of a Query.
type Answer struct {
	Gaps
	Rows []Row `json:"rows"` // the latest first
	More bool  `json:"more,omitempty"`
}

// New returns an empty log. Run loads and saves it.
func New(cfg Config) *Log {
	now := cfg.Now()
	return &Log{cfg: cfg, current: newTable(now), gaps: Gaps{Since: now}}
}

// Actor records what one identity does. The zero value records nothing.
type Actor struct {
	log  *Log
	who  unique.Handle[Identity]
	host netip.Addr
}

// Actor returns the actor of an identity, without a host. l may be nil.
func (l *Log) Actor(id Identity) Actor {
	if l != nil {
		l.forgetTime() // The first use of a new key must not seem to precede its creation.
	}
	return Actor{log: l, who: id.handle()}
}

// At returns the actor at a host.
func (a Actor) At(host netip.Addr) Actor {
	a.host = host.Unmap().WithZone("")
	return a
}

// Records reports whether Add has an effect.
func (a Actor) Records() bool { return a.log != nil }

// Add records an action with a number of messages. It ignores a send or a read without messages. It does not block.
func (a Actor) Add(action Action, topic []byte, messages int) {
	l := a.log
	if l == nil || (messages == 0 && (action == Send || action == Read)) {
		return
	}
	l.mu.Lock()
	now := l.nowLocked()
	l.current.add(a.who, a.host, action, topic, tally{int64(messages), now, now})
	l.mu.Unlock()
}

// precision is how old the time of a row may be.
const precision = 500 * time.Millisecond

// nowLocked returns the time in Unix milliseconds. It reads the clock only once within the precision, because that would be
// almost half of the cost of Add.
func (l *Log) nowLocked() int64 {
	if l.now == 0 {
		l.now = l.cfg.Now().UnixMilli()
		time.AfterFunc(precision, l.forgetTime)
	}
	return l.now
}

func (l *Log) forgetTime() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.now = 0
}

// Answer returns the rows that a query selects. It waits for the disk, unless q.LastUse is true. l may be nil.
func (l *Log) Answer(q Query) Answer {
	if l == nil {
		return Answer{}
	}
	if !q.LastUse {
		l.disk.Lock()
		defer l.disk.Unlock()
	}
	l.mu.Lock()
	current, ended, last, gaps := l.current, l.ended, l.last, l.gaps
	rows := append(current.rows(), ended.rows()...)
	l.mu.Unlock()
	sum := Sum{Query: q}
	sum.Add(rows)
	if q.LastUse {
		sum.Add(last)
	} else {
		gaps.Damaged = l.addFiles(&sum, current, ended)
	}
	gaps.Upgrading = gaps.Upgrading && !l.cfg.MaySave() // The first attempt to save comes before a new server knows its format.
	gaps.Crashes = slices.DeleteFunc(slices.Clone(gaps.Crashes), q.From.After)
	return Answer{Gaps: gaps, Rows: sum.Rows(), More: sum.More}
}

// Take removes and returns at most n rows, which a process without files passes to the log of another one. l may be nil.
func (l *Log) Take(n int) []Row {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	rows := l.current.rows()
	n = min(n, len(rows))
	l.current = newTable(l.current.begun)
	l.current.addRows(rows[n:])
	return rows[:n]
}

// AddRows adds rows that Take has returned. l may be nil.
func (l *Log) AddRows(rows []Row) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current.addRows(rows)
}
