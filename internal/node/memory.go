// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"github.com/goddard-mq/goddard/internal/budget"
)

// These constants determine GOGC, which is the growth of the heap between garbage collections, in percent of the live
// heap. A small heap grows by mostGrowth. A larger heap grows to heapAim, but at least by leastGrowth.
//
// A broker usually has a small heap, because messages are in files, and it produces little garbage. Letting a small
// heap grow to three times its size costs a few megabytes, and avoids most collections, which show in tail latency.
// A large heap must grow less: with 20,000 queues under load, tripling the heap takes about 400 MB.
const (
	mostGrowth  = 200
	leastGrowth = 25
	heapAim     = 112 << 20
)

// limitShare is the part of the server's memory that the Go runtime may use. The rest is for sockets and the page cache.
const limitShare = 0.8

// MinMemory is the least memory of a server in bytes. A lower GOMEMLIMIT applies to the Go runtime only.
const MinMemory = 64 << 20

// MemoryLimit returns what TuneMemory would return, and changes nothing.
func MemoryLimit(given int64) int64 {
	limit, _ := memoryLimits(given, debug.SetMemoryLimit(-1), budget.SystemBytes())
	return max(limit, MinMemory)
}

// TuneMemory configures the garbage collector, and returns the memory of the server in bytes: given, or if that is 0 the smallest of GOMEMLIMIT,
// the limit of the container and the memory of the machine. GOGC and GOMEMLIMIT stay in effect, unless GOMEMLIMIT exceeds the result.
func TuneMemory(given int64) int64 {
	if os.Getenv("GOGC") == "" {
		pace.change(func() { pace.on = true })
	}
	paceCollections()
	limit, ofRuntime := memoryLimits(given, debug.SetMemoryLimit(-1), budget.SystemBytes())
	if os.Getenv("GOMEMLIMIT") != "off" {
		debug.SetMemoryLimit(ofRuntime)
	}
	return max(limit, MinMemory)
}

// memoryLimits returns the limits of the server and of the Go runtime. fromEnv is GOMEMLIMIT, or math.MaxInt64.
func memoryLimits(given, fromEnv, system int64) (server, ofRuntime int64) {
	if server = cmp.Or(given, min(fromEnv, system)); fromEnv <= server {
		return server, fromEnv
	}
	return server, int64(float64(server) * limitShare)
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
	memory  *budget.Budget // gets the live bytes; may be nil
}

// CountTables makes a budget count the memory of tables, which is measured after each garbage collection. Call it only
// if the server owns the process, and after TuneMemory.
func CountTables(memory *budget.Budget) {
	pace.change(func() { pace.memory = memory })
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
		pace.change(func() {
			pace.live = int64(sample[0].Value.Uint64())
			pace.memory.NoteHeap(pace.live)
		})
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
