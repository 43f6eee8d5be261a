// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"encoding/json"
	"errors"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// proposer appends events to the raft log, and calls back when they are applied. It belongs to the goroutine of
// consensus.
type proposer struct {
	log       *slog.Logger
	consensus *consensus
	metrics   *metrics

	pending map[uint64]func(Result) // The callbacks of the events that are not applied yet, by entry.ID.
	lastID  uint64                  // The entry.ID of the last proposal.
}

func newProposer(log *slog.Logger, c *consensus, m *metrics) *proposer {
	return &proposer{
		log:       log,
		consensus: c,
		metrics:   m,
		pending:   map[uint64]func(Result){},
		lastID:    rand.Uint64(), // Other controllers must not use the same ids.
	}
}

// errNotLeader is the response if this controller cannot decide. The sender repeats its request.
var errNotLeader = &protocol.Error{
	Code:   protocol.ControllerNotLeader,
	Remark: "there is no controller leader at present",
}

// propose adds an event to the raft log. done is called when it is applied, or with an error if its outcome is unknown.
func (pr *proposer) propose(e Event, done func(Result)) {
	began, reply := time.Now(), done
	done = func(r Result) {
		if errors.Is(r.Err, errNotLeader) {
			pr.metrics.failed.Add(1)
		} else {
			pr.metrics.appended.Observe(latencyBounds, int64(time.Since(began)))
		}
		reply(r)
	}
	pr.lastID++
	b, err := json.Marshal(entry{ID: pr.lastID, Event: e})
	if len(b) > maxEvent && e.Metadata == nil || len(b) > maxEntry {
		done(Result{Err: protocol.Errorf(protocol.ControllerInvalidRequest, "the request is too large")})
		return
	}
	if err == nil && pr.consensus.self {
		err = pr.consensus.node.Propose(b)
	} else if err == nil {
		err = errNotLeader
	}
	if err != nil {
		pr.log.Debug("event was not accepted", "err", err)
		done(Result{Err: errNotLeader})
		return
	}
	pr.pending[pr.lastID] = done
}

// applied is called after each event.
func (pr *proposer) applied(e entry, r Result) {
	done := pr.pending[e.ID]
	if done == nil || !pr.consensus.self {
		return // proposed by another leader
	}
	delete(pr.pending, e.ID)
	done(r)
}

// leaderChanged ends all pending proposals with errNotLeader. The next leader may still commit their events.
func (pr *proposer) leaderChanged() {
	for id, done := range pr.pending {
		delete(pr.pending, id)
		done(Result{Err: errNotLeader})
	}
}
