// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package subgroup

// How the table is saved and copied. See the contract in package state.

import (
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

const (
	recordKind = "subgroup"
	fileName   = "subgroups.json"
	// pageBytes is the size at which a page ends. Escaping can make the encoded page several times as large.
	pageBytes = 1 << 20
)

func (t *Table) stateTable() state.Component {
	return state.Component{
		Name:    "subgroups",
		Kind:    recordKind,
		Apply:   t.apply,
		Page:    t.page,
		Restore: t.restore,
		Files:   []string{fileName},
		Flush:   t.flush,
		Close:   t.flush,
		Rebuild: func() error {
			return errors.New("the file says which messages belong to consumer lanes and to broadcast members")
		},
		Lead:        t.lead,
		Run:         t.run,
		RemoveGroup: func(string, bool) { background.Notify(t.wake) },
		// Retention may have to wait for a subgroup until the subgroup is changed or removed.
		FreesSpace: func(kind string) bool { return kind == recordKind },
	}
}

func encode(c *change) []byte { return javajson.Marshal(c, javajson.Standard) }

func decode(content []byte) (*change, error) {
	c := new(change)
	if err := javajson.Unmarshal(content, c); err != nil {
		return nil, fmt.Errorf("decode subgroups: %w", err)
	}
	if slices.Contains(c.Put, nil) {
		return nil, errors.New("decode subgroups: an entry is null")
	}
	return c, nil
}

func (t *Table) apply(content []byte, _ int64) error {
	c, err := decode(content)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.now.Store(t.now.Load().with(c))
	return nil
}

func (t *Table) page(after string) (page []byte, next string) {
	var c change
	size := 0
	for _, g := range t.All() {
		if g.Name <= after {
			continue
		}
		if size >= pageBytes {
			return encode(&c), c.Put[len(c.Put)-1].Name
		}
		c.Put = append(c.Put, g)
		size += len(g.Name) + len(g.Base) + len(g.Data)
	}
	return encode(&c), ""
}

func (t *Table) restore(pages [][]byte) error {
	var all change
	for _, page := range pages {
		c, err := decode(page)
		if err != nil {
			return err
		}
		all.Put = append(all.Put, c.Put...)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.now.Store(new(snapshot).with(&all))
	return nil
}

// flush writes the file if the table has changed. A broker that never had a subgroup has no file.
func (t *Table) flush() error {
	t.saving.Lock()
	defer t.saving.Unlock()
	now := t.now.Load()
	if now == t.saved || len(now.byName)+len(t.saved.byName) == 0 {
		return nil
	}
	if err := statefile.Write(t.d.FS, t.path(), encode(&change{Put: now.sorted()})); err != nil {
		return fmt.Errorf("save the subgroups: %w", err)
	}
	t.saved = now
	return nil
}

// lead moves each Start that is beyond the end of the log to that end. A copy of the table can be newer than the log of
// a new master, and the subgroup would then skip the next messages.
func (t *Table) lead() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now.Load()
	end := t.d.Store.LogEnd()
	var c change
	for _, g := range now.sorted() {
		if g.Start > end {
			moved := *g
			moved.Start = end
			c.Put = append(c.Put, &moved)
		}
	}
	if len(c.Put) > 0 {
		t.now.Store(now.with(&c))
		t.d.State.Record(recordKind, encode(&c))
	}
	return nil
}
