// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compression

import "sync"

const (
	// sampleBytes is how much content a Gauge sees before it judges.
	sampleBytes = 256 << 10
	// A pause lasts for minPauseBytes of content. It doubles with each further poor sample, up to maxPauseBytes.
	minPauseBytes = 1 << 20
	maxPauseBytes = 16 << 20
)

// Gauge decides when a connection pauses its compression: while that saves under a tenth. It counts bytes, not time. The zero
// value is ready, and it is safe for concurrent use.
type Gauge struct {
	mu          sync.Mutex
	plain, sent int // are the sums of the present sample
	pause       int // is the length of the last pause, or 0 after a good sample
	left        int // is the rest of the pause
}

// Try reports whether the next n bytes should be compressed. If so, the caller passes the result to Record.
func (g *Gauge) Try(n int) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.left <= 0 {
		return true
	}
	g.left -= n
	return false
}

// Record notes that compressing has turned plain bytes into sent bytes.
func (g *Gauge) Record(plain, sent int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.plain += plain
	g.sent += sent
	if g.plain < sampleBytes {
		return
	}
	if g.plain-g.sent < g.plain/10 {
		g.pause = min(max(2*g.pause, minPauseBytes), maxPauseBytes)
	} else {
		g.pause = 0
	}
	g.plain, g.sent, g.left = 0, 0, g.pause
}
