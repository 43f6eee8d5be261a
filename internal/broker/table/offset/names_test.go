// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"testing"
)

// Keys that are no names of a topic and a group are left out with one warning, and leave the file with its next write.
func TestInvalidNamesInFile(t *testing.T) {
	t.Parallel()
	o := options(t.TempDir())
	var log bytes.Buffer
	o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	huge := strings.Repeat("x", 100_000)
	text := `{"dataVersion":{"counter":1,"timestamp":1},"offsetTable":{"T@G":{0:7},"..@G":{0:1},"T":{0:1},"T@` + huge + `":{0:1},"T@G@broadcast":{0:5}}}`
	must(t, os.WriteFile(o.Path, []byte(text), 0o600))
	table := open(t, o)
	if offset, ok := table.Query("T", "G", 0); !ok || offset != 7 {
		t.Errorf("offset %d, %v", offset, ok)
	}
	if offset, ok := table.Query("T", BroadcastGroup("G"), 0); !ok || offset != 5 {
		t.Errorf("offset %d, %v of the broadcasting group", offset, ok)
	}
	if log.Len() > 2000 || strings.Count(log.String(), "are ignored") != 1 || !strings.Contains(log.String(), "..@G") {
		t.Errorf("log: %.2000s", &log)
	}
	must(t, table.Flush())
	b, err := os.ReadFile(o.Path)
	must(t, err)
	if len(b) > 1000 || !bytes.Contains(b, []byte(`"T@G":{0:7}`)) {
		t.Errorf("the file has %d bytes: %.500s", len(b), b)
	}
}
