// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// The files of two Java replicas after five elections.
const javaEpochs = "6\n157742079\n1-0\n2-13930865\n3-100663013\n4-200100167\n5-299823246\n6-385871216\n"

func TestEpochsOfJavaBroker(t *testing.T) {
	t.Parallel()
	e, err := DecodeEpochs([]byte(javaEpochs))
	if err != nil {
		t.Fatal(err)
	}
	if len(e) != 6 || e[5] != (Epoch{6, 385871216}) {
		t.Errorf("epochs %v", e)
	}
	if got := string(e.Encode()); got != javaEpochs {
		t.Errorf("encoded as %q", got)
	}
}

func FuzzEpochs(f *testing.F) {
	f.Add([]byte(javaEpochs))
	f.Add([]byte("2\n773307083\n7-7000\n8-8000\n"))
	f.Add([]byte("1\n0\n7-7000"))
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := DecodeEpochs(b)
		if err != nil {
			return
		}
		if again, err := DecodeEpochs(e.Encode()); err != nil || !slices.Equal(again, e) {
			t.Fatalf("%v became %v, %v", e, again, err)
		}
	})
}

func TestTruncateAt(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name      string
		epochs    Epochs
		end       int64
		master    Epochs
		masterEnd int64
		want      int64
		ok        bool
	}{
		{"the follower is behind in the same epoch", Epochs{{1, 0}}, 500, Epochs{{1, 0}}, 800, 500, true},
		{"an old master has records that nobody copied", Epochs{{1, 0}, {2, 100}}, 900, Epochs{{1, 0}, {2, 100}, {3, 700}}, 1000, 700, true},
		{"its records have the length of the new ones", Epochs{{1, 0}, {2, 100}}, 1000, Epochs{{1, 0}, {3, 100}}, 1000, 100, true},
		{"a whole epoch was lost", Epochs{{1, 0}, {2, 100}, {3, 200}}, 300, Epochs{{1, 0}, {2, 100}, {4, 150}}, 500, 150, true},
		{"it missed several epochs", Epochs{{1, 0}}, 100, Epochs{{1, 0}, {3, 100}, {4, 200}}, 500, 100, true},
		{"both have removed old epochs", Epochs{{5, 500}, {6, 900}}, 950, Epochs{{4, 300}, {5, 500}, {7, 920}}, 990, 900, true},
		{"the same number with another start", Epochs{{3, 100}}, 200, Epochs{{3, 150}}, 200, 0, false},
		{"another history", Epochs{{7, 0}}, 200, Epochs{{1, 0}}, 200, 0, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if at, ok := TruncateAt(tt.epochs, tt.end, tt.master, tt.masterEnd); at != tt.want || ok != tt.ok {
				t.Errorf("truncated at %d, %t, want %d, %t", at, ok, tt.want, tt.ok)
			}
		})
	}
}

func TestEpochFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "epochFileCheckpoint")
	open := func() *EpochFile {
		f, err := OpenEpochs(vfs.OS, path)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	f := open()
	for _, e := range []Epoch{{1, 0}, {2, 100}, {3, 200}, {4, 200}} { // epoch 3 has no records
		if err := f.Begin(e); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Begin(Epoch{2, 900}); err == nil {
		t.Error("an old epoch begins again")
	}
	if got := open().All(); !slices.Equal(got, Epochs{{1, 0}, {2, 100}, {4, 200}}) {
		t.Errorf("after a restart: %v", got)
	}
	if e, end := f.All().At(150, 1000); e != (Epoch{2, 100}) || end != 200 {
		t.Errorf("offset 150 is in epoch %v, which ends at %d", e, end)
	}
	if err := f.Truncate(200); err != nil {
		t.Fatal(err)
	}
	if got := open().All(); !slices.Equal(got, Epochs{{1, 0}, {2, 100}}) {
		t.Errorf("after it was truncated: %v", got)
	}
}
