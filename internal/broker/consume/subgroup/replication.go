// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package subgroup

// How the table is saved and copied. See the contract in package state.

import (
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/smalltable"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

const (
	recordKind = "subgroup"
	fileName   = "subgroups.json"
	// pageBytes is the size at which a page ends. Escaping can make the encoded page several times as large.
	pageBytes = 1 << 20
)

func (t *Table) component() state.Component {
	return state.Component{
		Name:    "subgroups",
		Kind:    recordKind,
		Apply:   t.now.Apply,
		Page:    t.page,
		Restore: t.now.Restore,
		Files:   []string{fileName},
		Flush:   t.now.Flush,
		Close:   t.now.Flush,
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
	c, err := smalltable.Decode[change]("subgroups", content)
	if err != nil {
		return nil, err
	}
	if slices.Contains(c.Put, nil) {
		return nil, errors.New("decode subgroups: an entry is null")
	}
	return &c, nil
}

func (t *Table) page(after string) (page []byte, next string) {
	var c change
	size := 0
	next = versioned.PageOf(t.now.Load().byName, after, func(_ string, g *Subgroup) bool {
		c.Put = append(c.Put, g)
		size += len(g.Name) + len(g.Base) + len(g.Data)
		return size >= pageBytes
	})
	return encode(&c), next
}

func fromPages(_ *snapshot, pages []*change) *snapshot {
	var all change
	for _, page := range pages {
		all.Put = append(all.Put, page.Put...)
	}
	return new(snapshot).with(&all)
}

// lead moves each Start that is beyond the end of the log to that end. A copy of the table can be newer than the log of
// a new master, and the subgroup would then skip the next messages.
func (t *Table) lead() error {
	t.now.Changing.Lock()
	defer t.now.Changing.Unlock()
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
