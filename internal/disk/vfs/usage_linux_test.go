// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vfs

import (
	"errors"
	"io/fs"
	"path/filepath"
	"testing"
)

func TestInjectedLevel(t *testing.T) {
	dir := t.TempDir()
	for level, want := range map[string]float64{"0": 0, "25": 0.25, "100": 1} {
		t.Setenv(LevelVariable, level)
		if u, err := OS.Usage(dir); err != nil || u.Ratio() != want {
			t.Errorf("level %s: %+v, %v", level, u, err)
		}
	}
	if _, err := OS.Usage(filepath.Join(dir, "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing directory: %v", err)
	}
	for _, level := range []string{"-1", "101", "half"} {
		t.Setenv(LevelVariable, level)
		if u, err := OS.Usage(dir); err == nil {
			t.Errorf("level %s is accepted: %+v", level, u)
		}
	}
}
