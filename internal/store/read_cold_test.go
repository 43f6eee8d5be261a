// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// A consumer gets the same records from the files, with or without InPlace, as it gets from memory.
func TestReadsFromFilesEqualReadsFromMemory(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		disk, cfg := faultfs.NewDisk(), small("/store")
		cfg.LogFileBytes, cfg.Index.Enable = 256<<10, false
		s := open(t, cfg, on(disk))
		defer func() { s.Close() }()
		for i := range rapid.IntRange(1, 30).Draw(rt, "messages") {
			body := fmt.Sprint(i, strings.Repeat(string(rune('a'+i)), rapid.SampledFrom([]int{1, 1000, 9000, minInPlace, 40_000}).Draw(rt, "size")))
			pairs := rapid.SampledFrom([][]string{{message.PropTags, "A"}, {message.PropTags, "A", "p", "1"}, {message.PropTags, "B"}}).Draw(rt, "properties")
			put(t, s, msg("T", rapid.SampledFrom([]int32{0, 0, 1}).Draw(rt, "queue"), body, pairs...))
		}
		request := ReadRequest{
			Topic: "T", MaxCount: rapid.IntRange(1, 32).Draw(rt, "count"), MaxBytes: rapid.SampledFrom([]int{0, 50_000}).Draw(rt, "bytes"),
			Filter: rapid.SampledFrom([]Filter{nil, tags("A"), &byTag{property: "p"}}).Draw(rt, "filter"),
		}
		consume := func(r ReadRequest) (all []byte) {
			for {
				r.InPlace.Reset()
				b, res := s.Read([]byte("prefix"), &r)
				if res.Status == OffsetOverflowOne || res.Status == NoMessageInQueue {
					return all
				}
				b, ok := bytes.CutPrefix(b, []byte("prefix"))
				if len(b) == 0 && r.InPlace != nil {
					b = make([]byte, r.InPlace.Len())
					if err := r.InPlace.ReadEnd(b); err != nil {
						rt.Fatal(err)
					}
				}
				if records, err := message.DecodeAll(b); !ok || err != nil || len(records) != res.Count || len(b) != res.Bytes || res.Next <= r.Offset {
					rt.Fatalf("read at %d: %+v, %d records, %v", r.Offset, res, len(records), err)
				}
				all, r.Offset = append(all, b...), res.Next
			}
		}
		want := consume(request)
		if err := s.Close(); err != nil {
			rt.Fatal(err)
		}
		s = open(t, cfg, on(disk))
		for _, request.InPlace = range []*InPlace{nil, {}} {
			if got := consume(request); !bytes.Equal(got, want) {
				rt.Fatalf("in place %t: the %d bytes differ from the %d from memory", request.InPlace != nil, len(got), len(want))
			}
		}
	})
}
