// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

import (
	"bufio"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// importedKey has an agreement when the broker group has reported everything that it has. Its Hash is that of the source of the
// metadata, because new controllers may know nothing.
const importedKey = "imported"

// perRecord is the number of agreements in a state record: less than 400 KiB.
const perRecord = 1000

// Agreements is a replicated map with the keys KIND/NAME. It has an entry for each topic and group, and some markers.
// Without the table, a master imports again, so nothing is lost with it.
type Agreements struct {
	byKey    statemap.Map[agreement]
	messages Log         // nil: markers hide nothing
	updating vsync.Mutex // is held from reading an agreement until its change is recorded
}

// OpenAgreements reads the file, which need not exist. For allowJournal, see statefile.TableOptions.
func OpenAgreements(d statemap.Deps, allowJournal func() error) *Agreements {
	a := new(Agreements)
	layout := statemap.Object[agreement]()
	layout.WriteFile = func(w *bufio.Writer, all statemap.Change[agreement]) {
		versioned.WriteEntries(w, versioned.Sorted(all))
	}
	a.byKey = statemap.OpenOptional(d, statemap.Options[agreement]{
		Spec:   statemap.Spec{Name: "agreements with the controllers", Kind: statelog.Agreed, File: "agreed.json", AllowJournal: allowJournal},
		Layout: layout,
		Changed: func(c statemap.Change[agreement]) {
			for key, next := range c {
				if next != nil {
					a.hide(key, next)
				}
			}
		},
	})
	return a
}

// Component returns the agreements as a part of the broker's state.
func (a *Agreements) Component() state.Component {
	c := a.byKey.Component()
	c.Derived = false // A slave that has lost the file copies it before it is elected.
	return c
}

// Flush blocks until all changes are on disk.
func (a *Agreements) Flush() error { return a.byKey.Flush() }

func (a *Agreements) get(key string) *agreement { return a.byKey.Get(key) }

func (a *Agreements) keys() []string { return a.byKey.Keys() }

// update changes agreements at a master. change returns nil to remove an agreement.
func (a *Agreements) update(keys []string, change func(key string, old *agreement) *agreement) {
	a.updating.Lock()
	defer a.updating.Unlock()
	for part := range slices.Chunk(keys, perRecord) {
		changed := statemap.Change[agreement]{}
		for _, key := range part {
			old := a.get(key)
			next := change(key, old)
			if next != nil && *next == (agreement{}) { // The layout has no other way to store it.
				next = nil
			}
			if next != old && (next == nil || old == nil || *next != *old) {
				changed[key] = next
			}
		}
		_, _ = a.byKey.Change(changed) // The term accepts this kind from every master, and Deps.Save waits for the record.
	}
}

// hideIn makes the markers with startPrefix hide messages in a log. A marker beyond its end is of a part that was
// truncated or not copied yet. hideIn is called before the first change.
func (a *Agreements) hideIn(messages Log) {
	a.messages = messages
	for key, marker := range a.byKey.Each {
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

// marker returns the position of a marker. ok is false if there is none.
func (a *Agreements) marker(key string) (position int64, ok bool) {
	if found := a.get(key); found != nil {
		return found.Position, true
	}
	return 0, false
}
