// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statelog

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// master is a Term with its log. Its directory has the lowest format, and its upgrade is not finished.
type master struct {
	*Term
	log  memoryLog
	role *protocol.Error
}

func newMaster(t *testing.T) *master {
	m := new(master)
	format, err := dataformat.Open(dataformat.Options{
		FS: vfs.OS, Root: t.TempDir(), Members: func() ([]dataformat.Member, error) { return nil, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	recorder := NewRecorder(&m.log, netip.AddrPort{})
	m.Term = NewTerm(TermDeps{
		Recorder: recorder,
		Format:   format,
		Refusal:  func() *protocol.Error { return m.role },
		StartRecording: func() error {
			recorder.Start()
			return nil
		},
	})
	return m
}

var errPlanned = protocol.Errorf(protocol.ServiceNotAvailable, "planned refusal")

func TestGuard(t *testing.T) {
	t.Parallel()
	working := func(*master) {}
	fenced := func(m *master) { m.Fence(errPlanned) }
	cutOff := func(m *master) { m.role = errPlanned }
	finished := func(m *master) { m.d.Format.Finish(dataformat.Current) }
	for situation, row := range map[string]struct {
		prepare func(*master)
		kind    *Kind
		log     string // is empty if the record is refused
		gap     bool
	}{
		"a working master":                     {working, Members, "mark:members:x", false},
		"a slave":                              {func(m *master) { m.begun.Store(false) }, Offsets, "", true},
		"new work behind a fence":              {fenced, Members, "", true},
		"new work at a master that is cut off": {cutOff, Members, "", true},
		"finished work behind a fence":         {fenced, Offsets, "offsets:x", false},
		"a promotion before the role leads":    {cutOff, Promotion, "mark:cutover:x", false},
		"a format that was not raised":         {finished, Rollouts, "", false},
		"that format behind a fence":           {fenced, Rollouts, "", false},
		"a mark during an upgrade":             {working, History, "", false},
		"a mark after the upgrade":             {finished, History, "mark:history:x", false},
	} {
		m := newMaster(t)
		m.Begin()
		m.d.Recorder.Start()
		row.prepare(m)
		checked, p := m.Check(row.kind), m.Write(row.kind, []byte("x"))
		if refused := row.log == ""; (checked != nil) != refused || (p.Refused() != nil) != refused || m.log.contents() != row.log {
			t.Errorf("%s: Check returns %v and Write %v, and the log has %q", situation, checked, p.Refused(), m.log.contents())
		}
		if row.log == "" && p.Wait() == nil {
			t.Errorf("%s: a refused record is committed", situation)
		}
		if gap := len(m.d.Recorder.Gaps()) > 0; gap != row.gap {
			t.Errorf("%s: gap is %t", situation, gap)
		}
	}
}

func TestSlavesReloadAfterARefusedRecord(t *testing.T) {
	t.Parallel()
	m := newMaster(t)
	m.Begin()
	m.d.Recorder.Start()
	m.Fence(errPlanned)
	m.Write(Members, []byte("refused"))
	m.Write(Offsets, []byte("a"))
	if want := "reload: offsets:a"; m.log.contents() != want {
		t.Errorf("the log has %s, want %s", m.log.contents(), want)
	}
}

func TestPrepare(t *testing.T) {
	t.Parallel()
	m := newMaster(t)
	step := func(k *Kind, want error, format int, recording bool) {
		t.Helper()
		if err := m.Prepare(k); !errors.Is(err, want) || m.d.Format.Stored() != format || m.Recording() != recording {
			t.Errorf("%s: %v, format %d, recording %t", k.Name, err, m.d.Format.Stored(), m.Recording())
		}
	}
	step(POP, ErrNotMaster, dataformat.Base, false)
	m.Begin()
	m.Fence(errPlanned)
	step(Move, errPlanned, dataformat.Base, false)
	m.Fence(nil)
	step(Purge, dataformat.ErrNotFinished, dataformat.Base, false)
	step(Learnt, dataformat.ErrNotFinished, dataformat.Base, false)
	m.d.Format.Finish(dataformat.Current)
	step(Learnt, nil, dataformat.Base, false)
	step(Journals, nil, dataformat.Reversible, false)
	if err := m.Write(Journals, nil).Wait(); err != nil || len(m.log.records) > 0 {
		t.Errorf("a master that does not record: %v, and the log has %s", err, m.log.contents())
	}
	step(Purge, nil, dataformat.Full, true)
}

func TestFormatsOfRecords(t *testing.T) {
	t.Parallel()
	for want, names := range map[int]string{
		dataformat.Base:       "topic group mode offsets lock delay timer mark reload mark\nlearnt mark\ncutover mark\nunknown",
		dataformat.Reversible: "pop tier move journals cutover compacted",
		dataformat.Full:       "upgrade subgroup purge rollouts segments",
		dataformat.V10:        "coordinatedGroups offsetNotes",
		dataformat.Current:    "compressed unknown pop-unknown members",
	} {
		for name := range strings.SplitSeq(names, " ") {
			if got := FormatOf([]byte(name + "\n{}")); got != want {
				t.Errorf("kind %q needs format %d, want %d", name, got, want)
			}
		}
	}
}

// A stricter guard must not keep a fenced master from emptying its disk, or from ending the fence.
func TestRecordsThatMustGetThrough(t *testing.T) {
	t.Parallel()
	for _, k := range []*Kind{Fence, Tier, Segments} {
		if !k.BehindFence || !k.FreesSpace {
			t.Errorf("%s is refused behind a fence or on a full disk", k.Name)
		}
	}
	if slices.ContainsFunc([]*Kind{Promotion, Deletion, Topic}, func(k *Kind) bool { return !k.BehindFence }) {
		t.Error("a promotion or a deletion is refused behind a fence")
	}
}
