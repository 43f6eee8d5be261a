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
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/smalltable"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	fileName      = "cutover.json"
	maxPromotions = 32 // that are remembered
)

// Deps holds the dependencies of a Table.
type Deps struct {
	Logger  *slog.Logger
	FS      vfs.FS
	Root    string // of the store
	State   *state.State
	Store   *store.Store
	Topics  *topic.Table
	Offsets *offset.Table
	Members *group.Members
	Locate  func(physicalOffset int64) int64 // finds a half message that was moved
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
	now      *stored
	term     *statelog.Term
	leads    atomic.Bool // no promotion is pending
	informed informed
	seekers  informed // the clients of endpoints that have asked for an offset, and may read anywhere
	held     informed // the topics in which HoldsRead has held back a read
	marks    *smalltable.Table[tailMarks, tailMarks]
	oldEnds  atomic.Pointer[oldEnds] // nil unless the checks of lost_tail.go apply

	fencing vsync.Mutex // held until a change of the fence is committed
}

// stored holds the table and its file. Each state record and each page has the whole table.
type stored = smalltable.Table[protocol.CutoverState, protocol.CutoverState]

func load(fsys vfs.FS, root string) (*stored, error) {
	type whole = protocol.CutoverState
	const content = "the fence and the promotions"
	s := &stored{
		FS:      fsys,
		Path:    filepath.Join(root, "config", fileName),
		Content: content,
		Encode:  func(s *whole) []byte { return javajson.Marshal(s, javajson.Bare) },
		Decode:  func(b []byte) (whole, error) { return smalltable.Decode[whole](content, b) },
		Merge:   func(_ *whole, change whole) *whole { return &change },
		Replace: func(old *whole, pages []whole) *whole {
			if len(pages) == 0 {
				return old
			}
			return &pages[0]
		},
		Same: func(a, b *whole) bool { // A group that never had a cut-over has no file.
			return slices.Equal(a.FencedFor.NameServers, b.FencedFor.NameServers) &&
				a.FencedFor.Token == b.FencedFor.Token && slices.Equal(a.Promotions, b.Promotions)
		},
	}
	return s, s.Open()
}

// Read returns the table in the file of a store.
func Read(fsys vfs.FS, root string) (*protocol.CutoverState, error) {
	s, err := load(fsys, root)
	if err != nil {
		return nil, err
	}
	return s.Load(), nil
}

// Open reads the table and adds it to the state of the broker.
func Open(d Deps) (*Table, error) {
	s, err := load(d.FS, d.Root)
	if err != nil {
		return nil, err
	}
	t := &Table{d: d, now: s, term: d.State.Term()}
	d.State.Add(state.Component{
		Name: "fence and promotions", Kind: statelog.Fence.Name, Files: []string{fileName}, SavedAtOnce: true,
		Flush:   s.Flush,
		Lead:    t.lead,
		Apply:   s.Apply,
		Page:    func(string) ([]byte, string) { return t.encode(), "" },
		Restore: s.Restore,
		Rebuild: func() error {
			return errors.New("the file says whether another site stores the messages of this group")
		},
		Backup: func(*state.Backup) {}, // a restored cluster is a site of its own
	})
	t.openMarks()
	return t, nil
}

func (t *Table) encode() []byte { return t.now.Encode(t.now.Load()) }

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
		t.term.Write(statelog.Promotion, t.encode())
	}
	t.leads.Store(true)
	t.enforce()
	return t.now.Flush()
}
