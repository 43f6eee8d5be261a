// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

import (
	"bufio"
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// Kind names the agreements in state records.
const Kind = "agreed"

// importedKey has an agreement when the broker group has reported everything that it has. Its Hash is that of the source of the
// metadata, because new controllers may know nothing.
const importedKey = "imported"

// Agreements is a replicated table, see state.Component. Its file, its pages and its state records are JSON objects with the keys KIND/NAME. In
// a state record, an empty object removes an agreement. Without the table, a master imports again, so nothing is lost with it.
type Agreements struct {
	file     *statefile.Table // the records of its journal are state records
	messages Log              // nil: markers hide nothing

	mu    vsync.Mutex
	byKey map[string]*agreement // the values are never modified
}

// OpenAgreements reads the file at path, which need not exist. For allowJournal, see statefile.TableOptions.
func OpenAgreements(fsys vfs.FS, path string, log *slog.Logger, allowJournal func() error) *Agreements {
	a := &Agreements{byKey: map[string]*agreement{}}
	a.file = statefile.NewTable(statefile.TableOptions{FS: fsys, Path: path, Logger: log, Encode: a.encode, AllowJournal: allowJournal})
	if _, err := a.file.Load(a.applyLocked, a.applyLocked); err != nil {
		log.Warn("a state file is damaged: topics and groups are compared with the cluster's metadata as after an upgrade", "file", path, "err", err)
		clear(a.byKey)
	}
	return a
}

func (a *Agreements) get(key string) *agreement {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.byKey[key]
}

func (a *Agreements) keys() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Sorted(maps.Keys(a.byKey))
}

// perRecord is the number of agreements in a state record or page: less than 400 KiB.
const perRecord = 1000

// update changes agreements at a master, and passes the state records to record. change returns nil to remove an agreement.
func (a *Agreements) update(keys []string, change func(key string, old *agreement) *agreement, record func([]byte)) {
	for part := range slices.Chunk(keys, perRecord) {
		changed := map[string]*agreement{}
		a.mu.Lock()
		for _, key := range part {
			old := a.byKey[key]
			if next := change(key, old); (next == nil) != (old == nil) || next != nil && *next != *old {
				changed[key] = cmp.Or(next, &agreement{})
			}
		}
		if len(changed) > 0 {
			a.mergeLocked(changed)
			text := javajson.Marshal(changed, javajson.Standard)
			a.file.Append(text)
			record(text)
		}
		a.mu.Unlock()
	}
}

func (a *Agreements) mergeLocked(changed map[string]*agreement) {
	for key, next := range changed {
		if a.byKey[key] = next; next == nil || *next == (agreement{}) {
			delete(a.byKey, key)
		} else {
			a.hide(key, next)
		}
	}
}

// hideIn makes the markers with startPrefix hide messages in a log. A marker beyond its end is of a part that was truncated or not copied yet.
func (a *Agreements) hideIn(messages Log) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.messages = messages
	for key, marker := range a.byKey {
		if marker.Position <= messages.LogEnd() {
			a.hide(key, marker)
		}
	}
}

func (a *Agreements) hide(key string, marker *agreement) {
	if topic, ok := strings.CutPrefix(key, startPrefix); ok && a.messages != nil {
		a.messages.HideBefore(topic, marker.Position)
	}
}

// Apply applies a state record.
func (a *Agreements) Apply(change []byte, _ int64) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	err := a.applyLocked(change)
	if err == nil {
		a.file.Append(change)
	}
	return err
}

func (a *Agreements) applyLocked(change []byte) error {
	var changed map[string]*agreement
	if err := javajson.Unmarshal(change, &changed); err != nil {
		return fmt.Errorf("decode agreements with the cluster's metadata: %w", err)
	}
	a.mergeLocked(changed)
	return nil
}

// Page returns the agreements behind a key, see state.Component.
func (a *Agreements) Page(after string) (page []byte, next string) {
	keys := a.keys()
	first, found := slices.BinarySearch(keys, after)
	if found {
		first++
	}
	if keys = keys[first:]; len(keys) > 10*perRecord {
		keys = keys[:10*perRecord]
		next = keys[len(keys)-1]
	}
	part := make(map[string]*agreement, len(keys))
	for _, key := range keys {
		part[key] = a.get(key)
	}
	return javajson.Marshal(part, javajson.Standard), next
}

// Restore replaces the table by the results of Page.
func (a *Agreements) Restore(pages [][]byte) error {
	all := Agreements{messages: a.messages, byKey: map[string]*agreement{}}
	for _, page := range pages {
		if err := all.applyLocked(page); err != nil {
			return err
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.byKey)+len(all.byKey) > 0 {
		a.file.Replaced()
	}
	a.byKey = all.byKey
	return nil
}

// Flush blocks until all changes are on disk.
func (a *Agreements) Flush() error {
	if err := a.file.Flush(); err != nil {
		return fmt.Errorf("save the agreements with the cluster's metadata: %w", err)
	}
	return nil
}

// Close leaves the whole table in the file.
func (a *Agreements) Close() error { return a.file.Complete() }

// File returns the content of a file with all changes so far, or nil if the table is empty.
func (a *Agreements) File() []byte {
	if len(a.keys()) == 0 {
		return nil
	}
	return statefile.Encoded(a.encode)
}

func (a *Agreements) encode(w *bufio.Writer) error {
	a.mu.Lock()
	all := maps.Clone(a.byKey)
	a.mu.Unlock()
	versioned.WriteEntries(w, versioned.Sorted(all))
	return nil
}

// marker returns the position of a marker. ok is false if there is none.
func (a *Agreements) marker(key string) (position int64, ok bool) {
	if found := a.get(key); found != nil {
		return found.Position, true
	}
	return 0, false
}
