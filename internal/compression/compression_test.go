// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compression

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func noise(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func orders(size int) (b []byte) {
	rng := rand.New(rand.NewPCG(1, 2))
	for len(b) < size {
		b = fmt.Appendf(b, `{"order":"%016x","customer":%d,"status":"paid","currency":"EUR"}`, rng.Uint64(), rng.IntN(9999))
	}
	return b[:size]
}

func TestOnlyWhatShrinksIsCompressed(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		content []byte
		shrinks bool
	}{
		"empty":             {nil, false},
		"tiny":              {[]byte("aaaa"), false},
		"small":             {make([]byte, 100), true},
		"above the window":  {orders(windowBytes + 5000), true},
		"Base64":            {base64.StdEncoding.AppendEncode(nil, noise(3000)), true},
		"compressed before": {noise(200_000), false},
	} {
		out, compressed := Append([]byte("head"), row.content)
		stored, hasHead := bytes.CutPrefix(out, []byte("head"))
		if !hasHead || compressed != row.shrinks || compressed != (len(stored) < len(row.content)) {
			t.Fatalf("%s: %d bytes became %d, compressed: %t", name, len(row.content), len(stored), compressed)
		}
		var err error
		if compressed {
			stored, err = Decompress(stored, len(row.content))
		}
		if err != nil || !bytes.Equal(stored, row.content) {
			t.Errorf("%s: the content differs: %v", name, err)
		}
	}
}

func TestContentBeyondTheLimitIsRefused(t *testing.T) {
	t.Parallel()
	frame, _ := Append(nil, make([]byte, 200))
	if _, err := Decompress(frame, 199); !errors.Is(err, ErrTooLarge) {
		t.Errorf("one byte above the limit: %v", err)
	}
	const sizeAt = 5
	understated := slices.Clone(frame)
	understated[sizeAt] = 100
	small, _ := Append(nil, make([]byte, 40))
	for name, frame := range map[string][]byte{
		"understated size":    understated,
		"no size":             []byte("\x28\xb5\x2f\xfd\x00\x00\x09\x00\x00x"),
		"large further frame": slices.Concat(frame, frame),
		"small further frame": slices.Concat(frame, small),
	} {
		if content, err := Decompress(frame, 200); err == nil {
			t.Errorf("%s: got %d bytes", name, len(content))
		}
	}
}

func TestDamagedFrameGivesNoOtherContent(t *testing.T) {
	t.Parallel()
	want := orders(600)
	frame, _ := Append(nil, want)
	for i := range frame {
		flipped := slices.Clone(frame)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, frame[:i]} {
			if got, err := Decompress(damaged, 1000); err == nil && !bytes.Equal(got, want) {
				t.Errorf("damage at byte %d gives %q", i, got)
			}
		}
	}
}

func FuzzDecompress(f *testing.F) {
	frame, _ := Append(nil, orders(600))
	f.Add(frame, uint16(600))
	f.Add(orders(300), uint16(0))
	f.Fuzz(func(t *testing.T, data []byte, limit uint16) {
		if content, err := Decompress(data, int(limit)); err == nil && len(content) > int(limit) {
			t.Errorf("got %d bytes with a limit of %d", len(content), limit)
		}
		if frame, compressed := Append(nil, data); compressed {
			if content, err := Decompress(frame, len(data)); err != nil || !bytes.Equal(content, data) {
				t.Errorf("%x came back as %x: %v", data, content, err)
			}
		}
	})
}
