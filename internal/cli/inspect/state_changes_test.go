// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"bufio"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"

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
