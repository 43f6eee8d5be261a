// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cutover

import (
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxPromotions is the number of promotions that are remembered.
const maxPromotions = 32

// Deps holds the dependencies of a Table.
type Deps struct {
	state.Core
	FS     vfs.FS
	Root   string                           // of the store
	Locate func(physicalOffset int64) int64 // finds a half message that was moved
	// Promoted returns the promotion of this site, without its Time. The ID is "" if the site never was a mirror.
	Promoted func() protocol.Promotion
	// TailRisk is called when the broker becomes the master.
	TailRisk func() TailRisk
	// Diverged reports whether the broker has found, as a slave, that its master has another log.
	Diverged func() bool
}

// Table has the fence and the promotions of a broker group.
type Table struct {
	d        Deps
	now      stored
	term     *statelog.Term
	leads    atomic.Bool // no promotion is pending
	informed informed
	seekers  informed // the clients of endpoints that have asked for an offset, and may read anywhere
	held     informed // the topics in which HoldsRead has held back a read
	marks    statemap.Value[tailMarks]
	oldEnds  atomic.Pointer[oldEnds] // nil unless the checks of lost_tail.go apply

	fencing vsync.Mutex // held until a change of the fence is committed
}

type stored = statemap.Value[protocol.CutoverState]

func load(d statemap.Deps) (stored, error) {
	spec := statemap.Spec{Name: "fence and promotions", Kind: statelog.Fence, File: "cutover.json"}
	return statemap.OpenValue[protocol.CutoverState](d, spec)
}

// Read returns the table in the file of a store.
func Read(fsys vfs.FS, root string) (*protocol.CutoverState, error) {
	s, err := load(statemap.Deps{Logger: slog.New(slog.DiscardHandler), FS: fsys, Dir: filepath.Join(root, "config")})
	if err != nil {
		return nil, err
	}
	return s.Load(), nil
}

// Open reads the table and adds it to the state of the broker.
func Open(d Deps) (*Table, error) {
	files := statemap.Deps{Logger: d.Logger, FS: d.FS, Dir: filepath.Join(d.Root, "config"), Term: d.State.Term()}
	s, err := load(files)
	if err != nil {
		return nil, err
	}
	t := &Table{d: d, now: s, term: files.Term}
	c := s.Component()
	c.SavedAtOnce = true
	c.Lead = t.lead
	c.Rebuild = func() error {
		return errors.New("the file says whether another site stores the messages of this group")
	}
	c.Backup = func(*state.Backup) {} // A restored cluster is a site of its own.
	d.State.Add(c)
	t.openMarks(files)
	return t, nil
}

func (t *Table) encode() []byte { return javajson.Marshal(t.now.Load(), javajson.Bare) }

// pending returns the promotion of this site, and whether the table lacks it.
func (t *Table) pending() (protocol.Promotion, bool) {
	if t.leads.Load() {
		return protocol.Promotion{}, false
	}
	p := t.d.Promoted()
	return p, p.ID != "" && !slices.ContainsFunc(t.now.Load().Promotions, func(k protocol.Promotion) bool { return k.ID == p.ID })
}

// lead adds the promotion of the site, if this is the first master since then. The record precedes all new messages, so a later master that
// has any of them has the promotion, too.
func (t *Table) lead() error {
	if p, pending := t.pending(); pending {
		known := t.now.Load().Promotions
		p.Time = t.d.Store.TimeOfDay().UnixMilli()
		t.now.Store(&protocol.CutoverState{Promotions: append(slices.Clone(known[max(len(known)+1-maxPromotions, 0):]), p)})
		t.now.Record(statelog.Promotion)
	}
	t.leads.Store(true)
	t.enforce()
	return t.now.Flush()
}
