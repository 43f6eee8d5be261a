// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cutover

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	kind          = "cutover" // of the state records, each of which has the whole table
	fileName      = "cutover.json"
	maxPromotions = 32 // that are remembered
)

// Deps holds the dependencies of a Table.
type Deps struct {
	Logger  *slog.Logger
	FS      vfs.FS
	Root    string // of the store
	Format  *dataformat.Gate
	State   *state.State
	Store   *store.Store
	Topics  *topic.Table
	Offsets *offset.Table
	Members *group.Members
	Locate  func(physicalOffset int64) int64 // finds a half message that was moved
	// Promoted returns the promotion of this site, without its Time. The ID is "" if the site never was a mirror.
	Promoted func() protocol.Promotion
}

// Table has the fence and the promotions of a broker group.
type Table struct {
	d        Deps
	now      atomic.Pointer[protocol.CutoverState] // never modified
	refusal  atomic.Pointer[protocol.Error]        // of a fenced master
	leads    atomic.Bool                           // no promotion is pending
	informed informed

	fencing vsync.Mutex // held until a change of the fence is committed

	saving vsync.Mutex
	saved  *protocol.CutoverState
}

func pathIn(root string) string { return filepath.Join(root, "config", fileName) }

// Read returns the table in the file of a store.
func Read(fsys vfs.FS, root string) (*protocol.CutoverState, error) {
	var t Table
	t.now.Store(new(protocol.CutoverState))
	if _, err := statefile.Load(fsys, pathIn(root), t.replace); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return t.now.Load(), nil
}

// Open reads the table and adds it to the state of the broker.
func Open(d Deps) (*Table, error) {
	saved, err := Read(d.FS, d.Root)
	if err != nil {
		return nil, err
	}
	t := &Table{d: d, saved: saved}
	t.now.Store(saved)
	d.State.Add(state.Component{
		Name: "fence and promotions", Kind: kind, Files: []string{fileName}, SavedAtOnce: true, Flush: t.flush, Lead: t.lead,
		Apply: func(change []byte, _ int64) error { return t.replace(change) },
		Page:  func(string) ([]byte, string) { return t.encode(), "" },
		Restore: func(pages [][]byte) error {
			if len(pages) == 0 {
				return nil
			}
			return t.replace(pages[0])
		},
		Rebuild: func() error {
			return errors.New("the file says whether another site stores the messages of this group")
		},
		Backup:     func(*state.Backup) {},                   // a restored cluster is a site of its own
		FreesSpace: func(k string) bool { return k == kind }, // a full disk is a reason to move
	})
	return t, nil
}

func (t *Table) encode() []byte { return javajson.Marshal(t.now.Load(), javajson.Bare) }

func (t *Table) replace(content []byte) error {
	var s protocol.CutoverState
	if err := javajson.Unmarshal(content, &s); err != nil {
		return fmt.Errorf("decode the fence and the promotions: %w", err)
	}
	t.now.Store(&s)
	return nil
}

// flush writes the file if the table has changed. A group that never had a cut-over has no file.
func (t *Table) flush() error {
	t.saving.Lock()
	defer t.saving.Unlock()
	s := t.now.Load()
	if slices.Equal(s.FencedFor.NameServers, t.saved.FencedFor.NameServers) && s.FencedFor.Token == t.saved.FencedFor.Token &&
		slices.Equal(s.Promotions, t.saved.Promotions) {
		return nil
	}
	if err := statefile.Write(t.d.FS, pathIn(t.d.Root), javajson.Marshal(s, javajson.Bare)); err != nil {
		return fmt.Errorf("save the fence and the promotions: %w", err)
	}
	t.saved = s
	return nil
}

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
		t.d.State.OptionalRecorder(kind)(t.encode())
	}
	t.leads.Store(true)
	t.enforce()
	return t.flush()
}
