// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestTimes(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Time{
		"0": time.UnixMilli(0), "-1": time.UnixMilli(-1), "1798458400": time.Unix(1798458400, 0), "1798458400123": time.UnixMilli(1798458400123),
		"2026-12-27#09:02:00:005": time.Date(2026, 12, 27, 9, 2, 0, 5e6, time.Local), "2026/12/27 9:02": time.Date(2026, 12, 27, 9, 2, 0, 0, time.Local),
	} {
		c := &call{values: map[string]string{"b": text, "e": "9223372036854775807"}}
		if got, _, err := c.times("b", "e"); err != nil || !got.Equal(want) {
			t.Errorf("-b %s: %v, %v; want %v", text, got, err, want)
		}
	}
	_, _, err := (&call{values: map[string]string{"b": "currentTimeMillis", "e": "1d"}}).times("b", "e")
	if _, usage := errors.AsType[usageError](err); !usage || !strings.Contains(err.Error(), "begins after its end") {
		t.Errorf("begin after end: %v", err)
	}
}

func TestListFiles(t *testing.T) {
	t.Parallel()
	c := &call{values: map[string]string{"f": filepath.Join(t.TempDir(), "list.json")}}
	for text, valid := range map[string]bool{"\ufeff[7]": true, "\xff\xfe[\x007\x00]\x00": true, "\r\n": false} {
		if err := os.WriteFile(c.values["f"], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if list, err := readList[int](c); (err == nil) != valid || valid && (len(list) != 1 || *list[0] != 7) {
			t.Errorf("%q: %v, %v", text, list, err)
		}
	}
}
