// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"bytes"
	"slices"
	"testing"
)

func FuzzHeader(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x10\x00\x00\x00\x00\x20"))
	f.Add([]byte("GET / HTTP/1.1\r\n"))
	// From a Java master.
	f.Add([]byte("\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, format := range []*format{plainFormat, epochFormat} {
			if len(b) < format.header {
				return
			}
			h, err := format.parseHeader(b)
			if err != nil {
				continue
			}
			if h.offset < 0 || h.size < 0 || h.size > maxBody {
				t.Fatalf("accepted %+v", h)
			}
			again := make([]byte, format.header)
			if format.put(again, &h); !bytes.Equal(again, b[:format.header]) {
				t.Fatalf("%x became %x", b[:format.header], again)
			}
		}
	})
}

func FuzzHandshake(f *testing.F) {
	f.Add((&hello{id: 3, registration: 70_000, learner: true}).encode())
	f.Add((&hello{id: 1, dataFormat: 11, compressed: true}).encode())
	f.Add((&welcome{end: 9000, epochs: Epochs{{1, 0}, {4, 7000}}}).encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) >= helloSize {
			if h, err := parseHello(b); err == nil && h.registration < 1<<31 {
				if again, err := parseHello(h.encode()); err != nil || again != h {
					t.Fatalf("%+v became %+v, %v", h, again, err)
				}
			}
		}
		if len(b) < epochsHeaderSize {
			return
		}
		size, err := welcomeBody(b)
		if err != nil || len(b) < epochsHeaderSize+size {
			return
		}
		w, err := parseWelcome(b, b[epochsHeaderSize:epochsHeaderSize+size])
		if err != nil {
			return
		}
		encoded := w.encode()
		if again, err := parseWelcome(encoded, encoded[epochsHeaderSize:]); err != nil || again.end != w.end || !slices.Equal(again.epochs, w.epochs) {
			t.Fatalf("%+v became %+v, %v", w, again, err)
		}
	})
}
