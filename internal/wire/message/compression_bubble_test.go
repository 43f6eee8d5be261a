// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"bytes"
	"runtime"
	"testing"
	"testing/synctest"
)

// Tests in virtual time share the pools of encoders and decoders with each other and with tests in real time.
func TestCompressionInSeveralBubbles(t *testing.T) {
	runtime.GC() // two collections empty the pools
	runtime.GC()
	body := bytes.Repeat([]byte("several blocks "), 20_000)
	roundTrip := func(t *testing.T) {
		for _, format := range []int32{CompressionZlib, CompressionLZ4, CompressionZstd} {
			packed, err := Compress(body, format)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := Decompress(packed, FlagCompressed|format, len(body)); err != nil || !bytes.Equal(got, body) {
				t.Errorf("format %#x: %d bytes, %v", format, len(got), err)
			}
		}
	}
	for range 2 {
		synctest.Test(t, roundTrip)
		synctest.Test(t, roundTrip)
		roundTrip(t)
	}
}
