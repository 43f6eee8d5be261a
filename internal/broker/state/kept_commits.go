// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// keptCommitTimeout is how long a commit at a slave waits for the master. Clients wait 3 s for the response.
	keptCommitTimeout = 2500 * time.Millisecond
	// maxKeptCommits limits the number of commits that wait.
	maxKeptCommits = 10_000
)

var errOnlyKept = protocol.Errorf(protocol.ServiceNotAvailable,
	"no master has confirmed the offset yet. This slave keeps the offset in memory and goes on trying: "+
		"commit again when the broker group has a master")

// WhenMasterHasKept calls answer when the master has all offsets that were passed to Keep before. If that takes too
// long, answer gets an error, and the offsets stay kept. WhenMasterHasKept does not block.
func (s *State) WhenMasterHasKept(answer func(error)) {
	if !s.keptCommits.add(answer) {
		answer(errOnlyKept)
	}
	background.Notify(s.kept.wake)
	if s.Leads() { // this broker has become the master just now, so nothing sends the offsets
		s.leadWithKept()
	}
}

// leadWithKept commits the kept offsets at this broker, which has become the master, and answers the waiting commits.
func (s *State) leadWithKept() {
	waiting := s.keptCommits.list()
	s.CommitAllKept()
	if len(waiting) > 0 {
		s.WhenOffsetsCommitted(func(err error) { s.keptCommits.finish(err, waiting...) })
	}
}

// keptCommits holds the commit requests that wait until the master has their offsets. The zero value is ready for use.
type keptCommits struct {
	mu      vsync.Mutex
	waiting map[*keptCommit]struct{}
	// failing is true from a failed commit until the master has the kept offsets. Further commits then fail at once, so
	// that a consumer with many queues does not wait for each queue in turn.
	failing bool
}

type keptCommit struct {
	answer  func(error)
	timeout *time.Timer
}

// add reports whether a commit may wait. If so, answer is called exactly once.
func (k *keptCommits) add(answer func(error)) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.failing || len(k.waiting) >= maxKeptCommits {
		return false
	}
	if k.waiting == nil {
		k.waiting = map[*keptCommit]struct{}{}
	}
	c := &keptCommit{answer: answer}
	c.timeout = time.AfterFunc(keptCommitTimeout, func() { k.finish(errOnlyKept, c) })
	k.waiting[c] = struct{}{}
	return true
}

// list returns the waiting commits. Call list before keptOffsets.take, whose result then covers all these commits.
func (k *keptCommits) list() []*keptCommit {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Collect(maps.Keys(k.waiting))
}

// finish answers those of the commits that still wait. err is nil if the master has their offsets.
func (k *keptCommits) finish(err error, commits ...*keptCommit) {
	var unanswered []*keptCommit
	k.mu.Lock()
	k.failing = err != nil
	for _, c := range commits {
		if _, waits := k.waiting[c]; waits {
			delete(k.waiting, c)
			unanswered = append(unanswered, c)
		}
	}
	k.mu.Unlock()
	for _, c := range unanswered {
		c.timeout.Stop()
		c.answer(err)
	}
}
