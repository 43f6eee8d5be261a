// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lost

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxEntries limits the entries that name a topic. Further losses are added up by cause.
const maxEntries = 100

// Deps holds the dependencies of a Ledger.
type Deps struct {
	Logger  *slog.Logger
	FS      vfs.FS
	Root    string // is the root directory of the store
	Clock   store.Clock
	Readers *readers.List
	Learnt  *learnt.Table
	// Resends returns which dead letters of a topic were resent.
	Resends func(topic string) protocol.Resends
}

// Ledger holds the recent losses of a broker. It is safe for concurrent use. A nil Ledger ignores Add, Record and GaveUp.
type Ledger struct {
	d    Deps
	wake chan struct{} // tells Run that damaged has grown

	saving vsync.Mutex // is held while the file is written

	mu      vsync.Mutex
	entries []protocol.Lost
	unsaved bool
	damaged []damagedPart
	// givenUp has the offset from which each queue's messages were given up in the present round of cleaning.
	givenUp map[store.QueueName]int64
}

// Open reads the losses of earlier runs. A file that cannot be read does not stop the broker.
func Open(d Deps) *Ledger {
	l := &Ledger{d: d, wake: make(chan struct{}, 1), givenUp: map[store.QueueName]int64{}}
	_, err := statefile.Load(d.FS, l.path(), func(content []byte) error {
		l.entries = nil
		return javajson.Unmarshal(content, &l.entries)
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.entries = nil
		d.Logger.Warn("cannot read the list of lost messages, so earlier losses are not reported", "err", err)
	}
	return l
}

func (l *Ledger) path() string { return filepath.Join(l.d.Root, "lost.json") }

// Add records that some messages of a topic are lost, whoever wanted them. It may block.
func (l *Ledger) Add(cause protocol.LostBy, topic string, messages int64) {
	if l != nil {
		l.add(protocol.Lost{Topic: topic, Cause: cause, Messages: messages})
		l.Save()
	}
}

// add adds a loss to its entry.
func (l *Ledger) add(loss protocol.Lost) {
	if loss.Messages <= 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entryLocked(loss)
	if e == nil && len(l.entries) >= maxEntries {
		loss.Topic, loss.Group = "", ""
		e = l.entryLocked(loss)
	}
	now := l.d.Clock.Now().UnixMilli()
	if e == nil {
		l.entries = append(l.entries, protocol.Lost{Topic: loss.Topic, Group: loss.Group, Cause: loss.Cause, First: now})
		e = &l.entries[len(l.entries)-1]
	}
	e.Messages += loss.Messages
	e.Last = now
	l.unsaved = true
}

// complete adds a loss to its entry if there is one. The entry lasts no longer for that.
func (l *Ledger) complete(loss protocol.Lost) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.entryLocked(loss); e != nil && loss.Messages > 0 {
		e.Messages += loss.Messages
		l.unsaved = true
	}
}

// entryLocked returns the recent entry to which a loss belongs, or nil.
func (l *Ledger) entryLocked(loss protocol.Lost) *protocol.Lost {
	l.expireLocked()
	for i := range l.entries {
		if e := &l.entries[i]; e.Topic == loss.Topic && e.Group == loss.Group && e.Cause == loss.Cause {
			return e
		}
	}
	return nil
}

// expireLocked removes the old entries, and those from a clock that was far ahead.
func (l *Ledger) expireLocked() {
	now := l.d.Clock.Now()
	l.entries = slices.DeleteFunc(l.entries, func(e protocol.Lost) bool {
		return now.Sub(time.UnixMilli(e.Last)).Abs() >= protocol.LostFor
	})
}

// Recent returns the losses that have grown within protocol.LostFor. It does not wait for the disk.
func (l *Ledger) Recent() []protocol.Lost {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expireLocked()
	return slices.Clone(l.entries)
}

// Save writes the file if it lacks a loss. A full disk may be the very cause of the loss, so a failure is only logged, and
// the next call tries again.
func (l *Ledger) Save() {
	l.saving.Lock()
	defer l.saving.Unlock()
	l.mu.Lock()
	unsaved, entries := l.unsaved, slices.Clone(l.entries)
	l.unsaved = false
	l.mu.Unlock()
	if !unsaved {
		return
	}
	if err := statefile.Write(l.d.FS, l.path(), javajson.Marshal(entries, javajson.Standard)); err != nil {
		l.d.Logger.Warn("cannot save the list of lost messages, so a restart would end their finding", "err", err)
		l.mu.Lock()
		defer l.mu.Unlock()
		l.unsaved = true
	}
}
