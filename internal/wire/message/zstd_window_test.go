// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// A stream of the reference encoder, which Java's client uses, declares 64 MiB at level 21 and 128 MiB at level 22.
func TestZstdWithLargeWindow(t *testing.T) {
	t.Parallel()
	const flags = FlagCompressed | CompressionZstd
	var body []byte
	for i := range 40_000 {
		body = fmt.Appendf(body, "order %d,", i%5000)
	}
	var frame bytes.Buffer
	w, err := zstd.NewWriter(&frame, zstd.WithWindowSize(1<<20))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(body); errors.Join(err, w.Close()) != nil {
		t.Fatal(err)
	}
	for _, windowLog := range []byte{26, 27} {
		packed := frame.Bytes()
		packed[5] = (windowLog - 10) << 3 // Window_Descriptor, RFC 8878
		var header zstd.Header
		if err := header.Decode(packed); err != nil || header.WindowSize != 1<<windowLog {
			t.Fatalf("the frame has the window %d: %v", header.WindowSize, err)
		}
		if got, err := Decompress(packed, flags, len(body)); err != nil || !bytes.Equal(got, body) {
			t.Errorf("window 2^%d: %d bytes, %v", windowLog, len(got), err)
		}
		for _, limit := range []int{1, len(body) / 3, len(body) - 1} {
			if _, err := Decompress(packed, flags, limit); !errors.Is(err, ErrTooLarge) {
				t.Errorf("window 2^%d, limit %d: %v", windowLog, limit, err)
			}
		}
		if _, err := Decompress(packed[:len(packed)/2], flags, len(body)); err == nil || errors.Is(err, ErrTooLarge) {
			t.Errorf("window 2^%d, cut off: %v", windowLog, err)
		}
	}
}
