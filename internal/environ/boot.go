// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package environ

import (
	"crypto/rand"
	"os"
	"strings"
	"time"
)

// Boot is one start of a machine. A nil *Boot is the last start of the real machine.
type Boot struct {
	id string
	at time.Time
}

// NewBoot returns the start of a simulated machine, at the current time.
func NewBoot() *Boot { return &Boot{id: rand.Text(), at: time.Now()} }

// ID returns a text that changes when the machine starts, or "" if the system has none.
func (b *Boot) ID() string {
	if b != nil {
		return b.id
	}
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

// Elapsed returns the time since the start. On Linux, it includes the time in which the machine was suspended.
func (b *Boot) Elapsed() time.Duration {
	if b != nil {
		return time.Since(b.at)
	}
	return sinceBoot()
}
