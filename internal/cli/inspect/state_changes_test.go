// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"bufio"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func TestStateIncludesTheJournalOfATable(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ file, change, want string }{
		"consumerOffset.json": {
			`{"offsetTable":{"a@g":{0:1},"b@g":{0:1},"c@g":{0:1}}}`, `{"offsetTable":{"a@g":{0:5},"b@g":null},"stateLogOffset":9}`,
			`{"offsetTable":{"a@g":{0:5},"c@g":{0:1}},"stateLogOffset":9}`,
		},
		"agreed.json": {`{"topic/a":{"hash":1}}`, `{"topic/a":{},"topic/b":{"hash":3}}`, `{"topic/b":{"hash":3}}`},
		"learnt.json": {`{"set":{"a":"1","b":"2"}}`, `{"removed":["a"],"set":{"c":""}}`, `{"set":{"b":"2","c":""}}`},
		"producers.json": {
			`{"producers":[{"producer":1,"runs":[{"count":1}]},{"producer":2,"runs":[{"count":1}]},{"producer":3,"runs":[{"count":1}]}]}`,
			`{"producers":[{"producer":1},{"producer":2,"runs":[{"count":2}]}]}`,
			`{"producers":[{"producer":3,"runs":[{"count":1}]},{"producer":2,"runs":[{"count":2}]}]}`,
		},
		"tiered.json": {
			`{"place":"p","number":2,"topics":[{"name":"a"},{"name":"b","objects":[{"number":1},{"number":2}]}]}`,
			`{"place":"p","number":3,"topics":[{"name":"a","deleted":true},{"name":"b","expired":1,"last":7,"ends":[{"queue":0}],"objects":[{"number":3}]}]}`,
			`{"place":"p","number":3,"topics":[{"name":"b","last":7,"ends":[{"queue":0}],"objects":[{"number":2},{"number":3}]}]}`,
		},
	} {
		path := filepath.Join(t.TempDir(), name)
		file := statefile.NewTable(statefile.TableOptions{FS: statefile.WithSmallBytes(vfs.OS, 0), Path: path, Strict: true, Encode: func(w *bufio.Writer) error {
			_, err := w.WriteString(row.file)
			return err
		}})
		expect := func(changeErr error, text string) {
			t.Helper()
			want, decodeErr := decodeState(path, []byte(text))
			s, err := ReadState(path)
			if err = errors.Join(changeErr, decodeErr, err); err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(s.Table, want) {
				t.Errorf("%s: %v, want %v", name, s.Table, want)
			}
		}
		file.Replaced()
		expect(file.Flush(), row.file)
		file.Append([]byte(row.change))
		expect(file.Flush(), row.want)
		expect(os.WriteFile(path, []byte(row.file+"\n"), 0o600), row.file)
	}
}

// The records of offsets are applied without the broker's decoder, so this test compares the results.
func TestJournalOfOffsetsGivesTheBrokersTable(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "consumerOffset.json")
	offsets, err := offset.Open(offset.Options{
		FS:          statefile.WithSmallBytes(vfs.OS, 0),
		Path:        path,
		Logger:      slog.New(slog.DiscardHandler),
		VersionStep: func() int64 { return 1 },
	})
	if err != nil {
		t.Fatal(err)
	}
	read := func(saveErr error) *StateFile {
		t.Helper()
		s, err := ReadState(path)
		if err = errors.Join(saveErr, err); err != nil {
			t.Fatal(err)
		}
		delete(s.Table, "groupTopicMap") // Only snapshots have this index, and the broker never reads it.
		return s
	}
	for _, topic := range "abcdefghijklmnopqrstuvwxyz" {
		offsets.Commit(string(topic), "g", 0, 5)
	}
	read(offsets.Complete())

	offsets.Commit("a", "g", 1, 7)
	offsets.Remove("b", "g")
	offsets.Reset("c", "g", 0, 2)
	offsets.NewGeneration("c", "g", 100)
	offsets.MarkDeleted("d", 100, "g")
	replayed := read(offsets.Flush())
	whole := read(offsets.Complete())
	if len(replayed.Changes) == 0 || len(whole.Changes) > 0 {
		t.Fatalf("the journal has %d changes, and %d after a snapshot", len(replayed.Changes), len(whole.Changes))
	}
	if !reflect.DeepEqual(replayed.Table, whole.Table) {
		t.Errorf("the journal gives %v, but the broker has %v", replayed.Table, whole.Table)
	}
}
