// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statemap_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/testterm"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// log collects the state records of a master.
type log struct {
	term    *statelog.Term
	records []string
}

// newLog returns the log of a master. If format is nil, the upgrade is finished.
func newLog(t *testing.T, format *dataformat.Gate) *log {
	l := new(log)
	l.term = testterm.New(t, format, func(_ *statelog.Kind, change []byte) error {
		l.records = append(l.records, string(change))
		return nil
	}).Term
	return l
}

func (l *log) deps(disk vfs.FS) statemap.Deps {
	return statemap.Deps{Logger: slog.New(slog.DiscardHandler), FS: disk, Dir: "/config", Term: l.term}
}

// want checks the records since the last call.
func (l *log) want(t *testing.T, records ...string) {
	t.Helper()
	wantBytes(t, "the log", []byte(strings.Join(l.records, " ")), strings.Join(records, " "))
	l.records = nil
}

type texts = statemap.Change[string]

func (l *log) open(disk vfs.FS, s statemap.Spec) statemap.Map[string] {
	s.Name, s.Kind, s.File = "texts", statelog.Learnt, "texts.json"
	return statemap.OpenOptional(l.deps(disk), statemap.Options[string]{Spec: s, Size: func(v *string) int { return len(*v) }})
}

func change(t *testing.T, m statemap.Map[string], c texts) {
	t.Helper()
	record, err := m.Change(c)
	noError(t, errors.Join(err, record.Wait()))
}

func wantKeys(t *testing.T, m statemap.Map[string], want string) {
	t.Helper()
	wantBytes(t, "the list of keys", []byte(strings.Join(m.Keys(), " ")), want)
}

func exists(disk vfs.FS, name string) bool {
	_, err := disk.Stat("/config/" + name)
	return err == nil
}

func TestRefusedChangesAreRecordedLater(t *testing.T) {
	t.Parallel()
	l := newLog(t, nil)
	m := l.open(diskWith(t), statemap.Spec{})
	change(t, m, texts{"a": new("1"), "b": new("2")})
	l.want(t, `{"set":{"a":"1","b":"2"}}`)

	fence := protocol.Errorf(protocol.ServiceNotAvailable, "fenced")
	l.term.Fence(fence)
	if _, err := m.Change(texts{"a": nil, "c": new("3")}); !errors.Is(err, fence) || !errors.Is(m.RecordAgain(), fence) {
		t.Errorf("behind the fence, the error is %v", err)
	}
	wantKeys(t, m, "b c")
	l.want(t)

	l.term.Fence(nil)
	change(t, m, texts{"d": new("4")})
	noError(t, m.RecordAgain())
	l.want(t, `{"removed":["a"],"set":{"c":"3"}}`, `{"set":{"d":"4"}}`)
}

func TestMapStaysInMemoryUntilTheUpgradeIsFinished(t *testing.T) {
	t.Parallel()
	format, err := dataformat.Open(dataformat.Options{FS: faultfs.NewDisk(), Root: "/"})
	noError(t, err)
	format.Finish(dataformat.V10)
	l, disk, spec := newLog(t, format), diskWith(t), statemap.Spec{AfterUpgrade: true}
	m := l.open(disk, spec)
	for _, c := range []texts{{"a": new("1"), "b": new("2")}, {"a": nil}} {
		if _, err := m.Change(c); !errors.Is(err, dataformat.ErrNotFinished) {
			t.Errorf("the error is %v", err)
		}
	}
	backup := &state.Backup{Files: map[string][]byte{}}
	m.Component().Backup(backup)
	noError(t, m.Component().Close())
	if exists(disk, "texts.json") || len(backup.Files) > 0 {
		t.Error("the map has left the memory")
	}

	format.Finish(dataformat.V11)
	noError(t, errors.Join(m.RecordAgain(), m.Flush()))
	l.want(t, `{"set":{"b":"2"}}`)
	wantKeys(t, l.open(disk, spec), "b")
	m.Component().Backup(backup)
	wantBytes(t, "the backup", backup.Files["texts.json"], `{"set":{"b":"2"}}`)
}

func TestLimitOfBytes(t *testing.T) {
	t.Parallel()
	large := new(strings.Repeat("x", 1000))
	l := newLog(t, nil)
	m := l.open(diskWith(t), statemap.Spec{MaxBytes: 1000})
	change(t, m, texts{"a": large})
	if _, err := m.Change(texts{"a": nil, "b": large}); !errors.Is(err, statemap.ErrFull) {
		t.Errorf("a full map returns %v for a new key", err)
	}
	wantKeys(t, m, "a")
	change(t, m, texts{"a": new("small")})
	change(t, m, texts{"b": large})

	l = newLog(t, nil)
	m = l.open(diskWith(t), statemap.Spec{MaxBytes: 1200, Evicts: true})
	change(t, m, texts{"a": large})
	l.records = nil
	change(t, m, texts{"b": new("2")})
	wantKeys(t, m, "b")
	l.want(t, `{"removed":["a"],"set":{"b":"2"}}`)
}

func TestOnlyALargeMapThatMayHaveAJournalHasOne(t *testing.T) {
	t.Parallel()
	refuse := func() error { return errors.New("a Java broker may read the file") }
	for i, spec := range []statemap.Spec{{}, {NoJournal: true}, {AllowJournal: refuse}} {
		l, disk := newLog(t, nil), diskWith(t)
		m := l.open(disk, spec)
		change(t, m, texts{"large": new(strings.Repeat("x", 1<<17)), "gone": new("")})
		noError(t, m.Flush())
		change(t, m, texts{"small": new("")})
		m.RemoveIf(func(key string, _ *string) bool { return key == "gone" })
		noError(t, m.Flush())
		if journal := exists(disk, "texts.json.journal"); journal != (i == 0) {
			t.Errorf("map %d has a journal: %t", i, journal)
		}
		disk = disk.AfterPowerCut(1)
		m = l.open(disk, spec)
		wantKeys(t, m, "large small")
		noError(t, m.Component().Close())
		if exists(disk, "texts.json.journal") {
			t.Errorf("map %d has a journal after a stop", i)
		}
	}
}

func TestOptionalMapReplacesADamagedFile(t *testing.T) {
	t.Parallel()
	disk := diskWith(t)
	noError(t, vfs.WriteFile(disk, "/config/texts.json", []byte(`{"set":{"a":"1",`)))
	m := newLog(t, nil).open(disk, statemap.Spec{})
	wantKeys(t, m, "")
	noError(t, m.Flush())
	file, err := vfs.ReadFile(disk, "/config/texts.json")
	noError(t, err)
	wantBytes(t, "the file", file, `{"set":{}}`)
}

func TestZeroValueStandsForARemovalInAnObject(t *testing.T) {
	t.Parallel()
	type value struct {
		Hash int `json:"hash,omitempty"`
	}
	layout := statemap.Object[value]()
	record := layout.Encode(statemap.Change[value]{"topic/a": nil, "b": {1}})
	wantBytes(t, "the record", record, `{"b":{"hash":1},"topic\/a":{}}`)
	c, err := layout.Decode(record)
	noError(t, err)
	wantBytes(t, "the change", fmt.Append(nil, len(c), c["topic/a"], c["b"]), "2 <nil> &{1}")
}

func FuzzRecord(f *testing.F) {
	f.Add(`{"removed":["a"],"set":{"a":"1","b":null}}`)
	f.Fuzz(func(t *testing.T, record string) {
		l := newLog(t, nil)
		master, slave := l.open(diskWith(t), statemap.Spec{}).Component(), l.open(diskWith(t), statemap.Spec{}).Component()
		if master.Apply([]byte(record), 0) != nil {
			return
		}
		page, _ := master.Page("")
		noError(t, slave.Restore([][]byte{page}))
	})
}
