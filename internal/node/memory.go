// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"io/fs"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
	"sync"
)

// Growth of the heap between garbage collections, in percent of the live heap. A broker has a small heap, because
// messages are in files, and produces little garbage. While the live heap is small, it may grow to three times its
// size: that costs a few megabytes and avoids most collections, which show in tail latency. A larger heap grows to
// heapAim, and beyond that by the least percentage.
const (
	mostGrowth  = 200
	leastGrowth = 25
	heapAim     = 112 << 20
)

// limitShare is the part of the container's memory that the Go runtime may use. The rest is for the page cache.
const limitShare = 0.8

// TuneMemory configures the garbage collector, unless the environment sets GOGC or GOMEMLIMIT. The memory limit is
// derived from that of the container. It returns the limit in bytes, 0 if it set none.
func TuneMemory() int64 {
	if os.Getenv("GOGC") == "" {
		pace.change(func() { pace.on = true })
		paceCollections()
	}
	if os.Getenv("GOMEMLIMIT") != "" {
		return 0
	}
	limit := containerLimit(os.DirFS("/"))
	if limit == 0 {
		return 0
	}
	limit = int64(float64(limit) * limitShare)
	debug.SetMemoryLimit(limit)
	return limit
}

// loadGrowth is the least growth while a broker is opened. Most of what it allocates then stays, so frequent collections free little. With a
// million queues they took half of the time of a start.
const loadGrowth = 100

// pacer sets the growth of the heap. A process has one garbage collector, and so one pacer.
type pacer struct {
	mu      sync.Mutex
	on      bool
	live    int64 // bytes after the last collection
	loading int   // brokers that are being opened
	growth  int
}

var pace pacer

// change calls do with the lock held, and adjusts the growth.
func (p *pacer) change(do func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	do()
	next := growthFor(p.live)
	if p.loading > 0 {
		next = max(next, loadGrowth)
	}
	if p.on && next != p.growth {
		debug.SetGCPercent(next)
		p.growth = next
	}
}

// beginLoad applies loadGrowth until end is called.
func (p *pacer) beginLoad() (end func()) {
	p.change(func() { p.loading++ })
	return func() { p.change(func() { p.loading-- }) }
}

// paceCollections adjusts the growth after each collection.
func paceCollections() {
	runtime.AddCleanup(new([16]byte), func(sample []metrics.Sample) { // garbage: the next collection finds it
		metrics.Read(sample)
		pace.change(func() { pace.live = int64(sample[0].Value.Uint64()) })
		paceCollections()
	}, []metrics.Sample{{Name: "/gc/heap/live:bytes"}})
}

// growthFor returns the growth for a heap with this many live bytes.
func growthFor(live int64) int {
	if live*(100+mostGrowth)/100 <= heapAim {
		return mostGrowth
	}
	return max(int((heapAim-live)*100/live), leastGrowth)
}

// unlimited is the smallest value that means "no limit" in version 1 of control groups, which writes the largest
// multiple of a page.
const unlimited = 1 << 60

// containerLimit returns the memory limit of this process's control groups in bytes; 0 if there is none or it cannot be
// read. The limits of all parent groups apply.
func containerLimit(root fs.FS) int64 {
	groups, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return 0
	}
	lowest := int64(unlimited)
	for line := range strings.Lines(string(groups)) {
		// hierarchy-ID:controllers:path; version 2 has ID 0 and no controllers.
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) != 3 {
			continue
		}
		switch {
		case parts[0] == "0" && parts[1] == "":
			lowest = min(lowest, lowestLimit(root, "sys/fs/cgroup", parts[2], "memory.max"))
		case strings.Contains(","+parts[1]+",", ",memory,"):
			lowest = min(lowest, lowestLimit(root, "sys/fs/cgroup/memory", parts[2], "memory.limit_in_bytes"))
		}
	}
	if lowest == unlimited {
		return 0
	}
	return lowest
}

// lowestLimit returns the lowest limit between the group and the mount point. In a container, the group's path is often
// that of the host and does not exist; the mount point is the container's own group then.
func lowestLimit(root fs.FS, mount, group, file string) int64 {
	lowest := int64(unlimited)
	for dir := path.Join("/", group); ; dir = path.Dir(dir) {
		text, err := fs.ReadFile(root, path.Join(mount, dir, file))
		if err == nil {
			if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && n > 0 {
				lowest = min(lowest, n)
			}
		}
		if dir == "/" {
			return lowest
		}
	}
}
