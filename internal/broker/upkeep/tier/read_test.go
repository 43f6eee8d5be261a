// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"fmt"
	"log/slog"
	"math"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Objects of the real size have many blocks and buckets, and do not fit into the cache together.
func TestLargeObjectsAreReadWithLimitedMemory(t *testing.T) {
	t.Parallel()
	const objects, perObject, cacheBytes = 3, 6000, 4 << 20
	cfg := Config{URL: "file://" + t.TempDir(), CacheBytes: cacheBytes}
	a, _ := cfg.Open(nil)
	tier, err := Open(Deps{Logger: slog.New(slog.DiscardHandler), FS: vfs.OS, Root: t.TempDir(), Config: func() *Config { return &cfg }, Archive: a})
	if err != nil {
		t.Fatal(err)
	}
	defer tier.cache.close()
	var b builder
	place, total := archive.TierDir("g", "0123456789"), int64(0)
	for number := range int64(objects) {
		b.reset()
		b.Out.Compress = number > 0
		for offset := number * perObject; offset < (number+1)*perObject; offset++ {
			record, r := testRecord(offset, 400)
			b.add(0, record, r)
		}
		o := b.finish()
		ref, err := a.Put(t.Context(), place, &b.Out)
		if err != nil || len(b.Index.Buckets) < 2 {
			t.Fatal(err, len(b.Index.Buckets))
		}
		o.Number, o.Name, total = number+1, ref.Name[len(place):], total+o.Size
		added := topicChange{Name: "t", Ends: []queueEnd{{0, (number + 1) * perObject}}, Objects: []*object{o}}
		if err := tier.Apply((&change{Place: place, Topics: []topicChange{added}}).encode(), 0); err != nil {
			t.Fatal(err)
		}
	}
	var r message.Record
	for offset := int64(0); offset < objects*perObject; offset += 31 {
		records, err := tier.Read(t.Context(), "t", 0, offset)
		if err == nil {
			_, err = message.DecodeRecord(records, &r, true)
		}
		if err != nil || r.QueueOffset != offset {
			t.Fatalf("read at %d: offset %d, %v", offset, r.QueueOffset, err)
		}
	}
	tier.cache.mu.Lock()
	if downloaded := tier.reads.bytes.Load(); downloaded > total || tier.cache.bytes > cacheBytes {
		t.Errorf("%d bytes were downloaded of %d, and the cache has %d", downloaded, total, tier.cache.bytes)
	}
	tier.cache.mu.Unlock()
	for offset := int64(0); offset < objects*perObject; offset += 997 {
		want, _ := testRecord(offset, 400)
		if got, err := tier.Record(t.Context(), offset*10_000); err != nil || string(got) != string(want) {
			t.Errorf("record %d by its physical offset: %d bytes, %v", offset, len(got), err)
		}
		q := Query{Topic: "t", Key: fmt.Sprint("k", offset), Before: math.MaxInt64, Count: 2, Bytes: 1 << 20}
		if got, more, err := tier.Query(t.Context(), q); err != nil && more || string(got) != string(want) {
			t.Errorf("record %d by its key: %d bytes, %v", offset, len(got), err)
		}
	}
}
