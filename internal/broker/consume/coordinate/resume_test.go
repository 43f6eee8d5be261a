// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/routing/coordinator"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/testterm"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// testLog collects the state records of a master.
type testLog struct {
	term    *statelog.Term
	mu      sync.Mutex
	records [][]byte
}

// newLog returns the log of a master. If format is nil, the upgrade is finished.
func newLog(t *testing.T, format *dataformat.Gate) *testLog {
	l := new(testLog)
	l.term = testterm.New(t, format, func(_ *statelog.Kind, change []byte) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.records = append(l.records, change)
		return nil
	}).Term
	return l
}

func storageOn(disk *faultfs.Disk, log *testLog) statemap.Deps {
	_ = vfs.CreateDir(disk, "/config") // A test that needs it fails later.
	return statemap.Deps{Logger: slog.New(slog.DiscardHandler), FS: disk, Dir: "/config", Term: log.term}
}

// restart replaces the coordinator with one that has only the file.
func (f *fixture) restart() {
	f.tasks.Stop()
	f.want(nil, f.d.Saved.Component().Close())
	f.open()
}

// failOver replaces the coordinator with one that has only the state records.
func (f *fixture) failOver() {
	f.tasks.Stop()
	f.disk = faultfs.NewDisk()
	f.open()
	for _, record := range f.log.records {
		f.want(nil, f.d.Saved.Component().Apply(record, 0))
	}
}

// runFor runs the task of the master for some time.
func (f *fixture) runFor(d time.Duration) {
	ctx, cancel := context.WithTimeout(f.t.Context(), d)
	defer cancel()
	f.want(nil, f.Run(ctx))
}

// withOtherMaster returns masters among which "a" still coordinates the group.
func withOtherMaster() coordinator.Masters {
	for i := 0; ; i++ {
		if masters := (coordinator.Masters{"a": "a0", fmt.Sprint("b", i): "b0"}); masters.Of("g") == "a" {
			return masters
		}
	}
}

func TestGroupOutlivesItsCoordinator(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		m := f.settle(request("", ""), request("", "two"))
		for _, event := range []func(){f.restart, f.failOver} {
			time.Sleep(session - time.Second)
			event()
			f.want(nil, f.commit(m[0]))
			f.want(nil, f.beat(m[0], session-time.Second))
			own := must(t, start(f.Sync, &protocol.SyncGroupBody{GroupMember: *as(m[1])}))
			if string(own.Members[0].Assignment) != m[1].ID || own.Protocol != "range" || f.listed() != 2 {
				t.Errorf("got %+v", own)
			}
		}
		back := must(t, start(f.Join, request("", "two")))
		f.failOver()
		f.want(nil, f.Heartbeat(as(back)))
		f.want(protocol.ErrUnknownMember, f.Heartbeat(as(m[1])))
		if next := f.settle(request(m[0].ID, ""), request(back.ID, "two")); next[0].Generation != 2 {
			t.Errorf("got %+v", next[0])
		}
	})
}

func TestRemovedMembersDoNotComeBack(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		m := f.settle(request("", ""), request("", ""))
		f.want(nil, f.Leave(as(m[0])))
		f.failOver()
		f.want(protocol.ErrUnknownMember, f.Heartbeat(as(m[0])))
		f.want(protocol.ErrRebalancing, f.Heartbeat(as(m[1])))
		f.want(nil, f.commit(m[1]))
		f.want(nil, f.Leave(as(m[1])))
		f.failOver()
		f.want(protocol.ErrUnknownMember, f.Heartbeat(as(m[1])))
	})
}

func TestSavedGroupExpiresWithoutRequests(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.settle(request("", ""))
		f.restart()
		f.runFor(session / 2)
		if !f.Has("g") {
			t.Fatal("the group does not continue")
		}
		f.runFor(session)
		if f.Has("g") || f.listed() != 0 {
			t.Fatal("the silent member stays")
		}
		f.runFor(savedLife)
		f.failOver()
		if left := f.d.Saved.table.All(); len(left) > 0 || f.d.Saved.table.Bytes() != 0 {
			t.Errorf("the table still has %v", left)
		}
	})
}

func TestLatestStateOfAnyMasterCounts(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.masters = withOtherMaster()
		j := f.settle(request("", ""))[0]
		newer := *f.d.Saved.table.Get("g")
		newer.Version++
		newer.Generation = 7
		f.restart()
		f.change(func() { f.refusal = errStillCoordinated("b") })
		f.want(protocol.ErrNotCoordinator, f.commit(j))
		f.change(func() { f.refusal, f.elsewhere = nil, &newer })
		f.want(protocol.ErrOldGeneration, f.commit(j))
		j.Generation = 7
		f.want(nil, f.commit(j))
		f.listed()

		f.restart()
		f.change(func() { f.refusal, f.elsewhere = errors.New("no response"), nil })
		f.want(nil, f.commit(j))

		f.restart()
		f.change(func() { f.refusal, f.elsewhere = nil, &protocol.SavedGroup{Version: newer.Version + 1} })
		f.want(protocol.ErrUnknownMember, f.commit(j))
	})
}

func TestInvalidSavedMembersAreDropped(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		members := []protocol.SavedMember{{ID: "empty"}, {ID: "good", Joined: request("", "")}, {ID: "odd", Joined: request("", "", "odd")}}
		f.d.Saved.put("g", &protocol.SavedGroup{Version: 1, Stable: true, Members: members})
		f.want(protocol.ErrRebalancing, f.Heartbeat(&protocol.GroupMember{Group: "g", ID: "good"}))
		f.settle(request("good", ""))
	})
}

func TestNothingIsSavedBeforeTheUpgradeIsFinished(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		format, err := dataformat.Open(dataformat.Options{FS: faultfs.NewDisk(), Root: "/"})
		f.want(nil, err)
		f.log = newLog(t, format)
		f.restart()
		f.want(nil, f.Leave(as(f.settle(request("", ""))[0])))
		j := f.settle(request("", ""))[0]
		f.restart()
		f.want(protocol.ErrUnknownMember, f.commit(j))
		if files, err := f.disk.ReadDir("/config"); err != nil || len(files) > 0 || len(f.log.records) > 0 {
			t.Errorf("the disk has %v, %v, and the log %q", files, err, f.log.records)
		}
	})
}

func TestFullMasterSavesOnlyTheEndsOfGroups(t *testing.T) {
	t.Parallel()
	s := OpenSaved(storageOn(faultfs.NewDisk(), newLog(t, nil)))
	s.put("g", &protocol.SavedGroup{Version: 1, Members: []protocol.SavedMember{{Joined: request("", "")}}})
	large := request("", "")
	large.Topics = make([]string, maxSavedBytes/nameBytes)
	s.put("large", &protocol.SavedGroup{Version: 1, Members: []protocol.SavedMember{{Joined: large}}})
	if s.lacks(&protocol.Roster{Group: "g", SavedVersion: 2, Members: make([]protocol.CoordinatedMember, 1)}) {
		t.Error("it asks for a state with members")
	}
	if !s.lacks(&protocol.Roster{Group: "g", SavedVersion: 2}) {
		t.Error("it does not ask for the end of the group")
	}
}

func TestNotesAreLimitedAndCopied(t *testing.T) {
	t.Parallel()
	n := OpenNotes(storageOn(faultfs.NewDisk(), newLog(t, nil)))
	text := strings.Repeat("x", MaxNote)
	for queue := range int32(maxNoteBytes/MaxNote + 10) {
		at := protocol.GroupOffset{Topic: "t", QueueID: queue, Offset: 7, Note: text}
		n.set("g", []protocol.GroupOffset{at})
		if n.get("g", &at) != text || n.table.Bytes() > maxNoteBytes {
			t.Fatalf("queue %d: %d bytes", queue, n.table.Bytes())
		}
		at.Offset++
		if n.get("g", &at) != "" {
			t.Fatal("another offset has the note")
		}
	}
	var pages [][]byte
	for after, more := "", true; more; more = after != "" {
		var page []byte
		page, after = n.Component().Page(after)
		pages = append(pages, page)
	}
	slave := OpenNotes(storageOn(faultfs.NewDisk(), newLog(t, nil)))
	slave.set("other", []protocol.GroupOffset{{Topic: "t", Note: "outdated"}})
	err := slave.Component().Restore(pages)
	if err != nil || len(pages) < 2 || !maps.EqualFunc(slave.table.All(), n.table.All(), func(a, b *note) bool { return *a == *b }) {
		t.Errorf("%d pages bring %d of %d notes: %v", len(pages), len(slave.table.All()), len(n.table.All()), err)
	}
}

func TestDeletionsRemoveOnlyTheirNotes(t *testing.T) {
	t.Parallel()
	n := OpenNotes(storageOn(faultfs.NewDisk(), newLog(t, nil)))
	for _, group := range []string{"a", "ab", "b"} {
		n.set(group, []protocol.GroupOffset{{Topic: "a", Note: "x"}, {Topic: "b", Note: "x"}})
	}
	c := n.Component()
	c.RemoveGroup("a", true)
	c.RemoveGroup("b", false)
	c.RemoveTopic("b")
	if left := n.table.All(); len(left) != 2 || left["ab@a@0"] == nil || left["b@a@0"] == nil {
		t.Errorf("left are %v", left)
	}
}
