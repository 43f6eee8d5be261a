// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package subgroup

// How the table is saved and copied. See the contract in package state.

import (
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// maxBytes is the memory of all subgroups beyond which no further one is stored.
const maxBytes = 256 << 20

// open reads the file, and adds the table to the state of the broker.
func (t *Table) open() (err error) {
	t.now.Store(new(snapshot))
	d := statemap.Deps{Logger: t.d.Logger, FS: t.d.FS, Dir: filepath.Join(t.d.Root, "config"), Term: t.d.State.Term()}
	t.stored, err = statemap.Open(d, statemap.Options[Subgroup]{
		Spec:    statemap.Spec{Name: "subgroups", Kind: statelog.Subgroup, File: "subgroups.json", NoJournal: true, MaxBytes: maxBytes},
		Layout:  statemap.Layout[Subgroup]{Encode: encode, Decode: decode},
		Size:    func(g *Subgroup) int { return len(g.Base) + len(g.Data) },
		Changed: func(c change) { t.now.Store(t.now.Load().with(c)) },
	})
	if err != nil {
		return err
	}
	c := t.stored.Component()
	c.Rebuild = func() error {
		return errors.New("the file says which messages belong to consumer lanes and to broadcast members")
	}
	c.Lead = t.lead
	c.Run = t.run
	c.RemoveGroup = func(string, bool) { background.Notify(t.wake) }
	t.d.State.Add(c)
	return nil
}

// lists is the stored form of a change.
type lists struct {
	Put     []*Subgroup `json:"subgroups,omitempty"`
	Deleted []string    `json:"deleted,omitempty"`
}

func encode(c change) []byte {
	var l lists
	for _, name := range slices.Sorted(maps.Keys(c)) {
		if g := c[name]; g != nil {
			l.Put = append(l.Put, g)
		} else {
			l.Deleted = append(l.Deleted, name)
		}
	}
	return javajson.Marshal(&l, javajson.Standard)
}

func decode(content []byte) (change, error) {
	var l lists
	if err := javajson.Unmarshal(content, &l); err != nil {
		return nil, err
	}
	c := change{}
	for _, name := range l.Deleted {
		c[name] = nil
	}
	for _, g := range l.Put {
		if g == nil {
			return nil, errors.New("an entry is null")
		}
		c[g.Name] = g
	}
	return c, nil
}

// lead moves each Start that is beyond the end of the log to that end. A copy of the table can be newer than the log of
// a new master, and the subgroup would then skip the next messages.
func (t *Table) lead() error {
	end := t.d.Store.LogEnd()
	c := change{}
	for name, g := range t.stored.Each {
		if g.Start > end {
			moved := *g
			moved.Start = end
			c[name] = &moved
		}
	}
	_, _ = t.stored.ChangeAs(statelog.SubgroupStart, c) // The next change repeats a refused record.
	return nil
}
