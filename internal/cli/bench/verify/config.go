// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package verify

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// These are the kinds of messages.
const (
	plain         = "plain"
	ordered       = "ordered"
	timed         = "timed"
	transactional = "transactional"
)

// Config describes a run.
type Config struct {
	Kinds    []string
	Rate     int           // limits the messages per second of each kind
	Queues   int           // is the number of queues of each topic at each broker group
	Duration time.Duration // is how long messages are sent; 0 means until the context ends
	Wait     time.Duration // limits the wait for a queue that does not work, and the wait for missing messages
	Progress time.Duration // is the interval between progress lines; 0 turns them off
	// EarlyTolerance is how early a timed message may arrive in a run that passes.
	EarlyTolerance time.Duration
	Namespace      string
	Keep           bool // the topics and groups are not deleted
}

// DefaultConfig returns the defaults of the command.
func DefaultConfig() Config {
	return Config{
		Kinds:          []string{plain, ordered, timed, transactional},
		Rate:           100,
		Queues:         2,
		Duration:       5 * time.Minute,
		Wait:           2 * time.Minute,
		Progress:       5 * time.Second,
		EarlyTolerance: time.Second,
	}
}

const (
	maxRate   = 100_000
	maxQueues = 64
	minWait   = 2 * delay
)

// Validate returns an error that names the first invalid flag.
func (c *Config) Validate() error {
	known := DefaultConfig().Kinds
	for i, kind := range c.Kinds {
		if !slices.Contains(known, kind) || slices.Contains(c.Kinds[:i], kind) {
			return fmt.Errorf("--kinds: %.40q is unknown or repeated: want some of %s", kind, strings.Join(known, ","))
		}
	}
	switch {
	case len(c.Kinds) == 0:
		return errors.New("--kinds: want at least one kind of message")
	case c.Rate < 1 || c.Rate > maxRate:
		return fmt.Errorf("--rate %d: want 1 to %d", c.Rate, maxRate)
	case c.Queues < 1 || c.Queues > maxQueues:
		return fmt.Errorf("--queues %d: want 1 to %d", c.Queues, maxQueues)
	case c.Wait < minWait:
		return fmt.Errorf("--wait %v: want at least %v", c.Wait, minWait)
	}
	return nil
}
