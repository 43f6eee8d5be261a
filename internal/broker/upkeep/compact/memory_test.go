// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
)

// BenchmarkMillionKeys merges one queue that has two values of 100 bytes for each of a million keys. It reports the memory that the process
// has ever taken from the system.
func BenchmarkMillionKeys(b *testing.B) {
	const keys = 1_000_000
	s, cfg, value := openStore(b), DefaultConfig(), strings.Repeat("v", 100)
	for b.Loop() {
		b.StopTimer()
		d := open(b, s, faultfs.NewDisk()).d
		d.Files, d.Config = compactfile.Files{FS: vfs.OS, Root: b.TempDir()}, func() *Config { return &cfg }
		must(b, vfs.CreateDir(vfs.OS, filepath.Dir(d.Files.CatalogPath())))
		c := New(d)
		w := c.newWriter(testQueue, 0)
		for i := range 2 * keys {
			must(b, w.add(firstOf(update{fmt.Sprint("customer-", i/2), value}.record(i))))
		}
		must(b, w.commit(0))
		b.StartTimer()
		must(b, c.merge(b.Context(), testQueue, c.get(testQueue)))
		if n, _ := c.get(testQueue).size(); n != keys {
			b.Fatalf("%d messages are left", n)
		}
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	b.ReportMetric(float64(m.Sys)/1e6, "peak-MB")
}
