// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clock

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
)

const (
	interval = time.Second // between two rounds
	// firstInterval is used until most servers have answered. It is shorter than an election, so no master begins with an unchecked clock.
	firstInterval = 100 * time.Millisecond
	askTimeout    = 2 * time.Second
)

// Peers is how a Clock reaches the other servers.
type Peers struct {
	Self  string          // id of this server
	Addrs func() []string // of the other servers at present, whether or not they run
	Ask   func(ctx context.Context, addr string) (Reading, error)
}

// rounds asks the peers and updates a Clock.
type rounds struct {
	*Clock
	peers       Peers
	log         *slog.Logger
	markChecked func()

	mu               sync.Mutex // guards the following fields and all polls; held while Clock.state is replaced
	heard            bool       // most servers have answered in some round
	wrong, undecided faultlog.Fault
}

// Run compares the clock with those of the peers until ctx ends. It is called once.
func (c *Clock) Run(ctx context.Context, peers Peers, log *slog.Logger) {
	r := &rounds{Clock: c, peers: peers, log: log, markChecked: sync.OnceFunc(func() { close(c.checked) })}
	var running sync.WaitGroup
	defer running.Wait()
	for {
		running.Go(func() { r.round(ctx) }) // rounds overlap, so that a silent peer delays nothing
		if !r.hasHeard() && !sleep.For(ctx, firstInterval) {
			return
		}
		if r.hasHeard() && !sleep.Beat(ctx, interval) {
			return
		}
	}
}

func (r *rounds) hasHeard() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.heard
}

// round asks all peers, and decides after each answer. Answers of different rounds are never combined: two clocks that were wrong one
// after the other must not form a majority.
func (r *rounds) round(ctx context.Context) {
	defer r.markChecked()
	addrs := r.peers.Addrs()
	if len(addrs) == 0 {
		r.followMachine()
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	began, p := time.Now(), &poll{machine: r.machine().Round(0), clocks: 1 + len(addrs)}
	var asking sync.WaitGroup
	for _, addr := range addrs {
		asking.Go(func() {
			reading, err := r.peers.Ask(ctx, addr)
			half := time.Since(began) / 2
			r.mu.Lock()
			defer r.mu.Unlock()
			if err == nil {
				r.addLocked(p, reading, half)
			}
			r.decideLocked(p, began)
		})
	}
	asking.Wait()
	r.report(p)
}

// addLocked adds the reading of a peer to a poll. Each server counts once, even if several addresses lead to it.
func (r *rounds) addLocked(p *poll, reading Reading, halfTrip time.Duration) {
	if reading.Server == r.peers.Self || slices.ContainsFunc(p.samples, func(s sample) bool { return s.Server == reading.Server }) {
		return
	}
	if reading.Machine = reading.Machine.Add(-halfTrip); !reading.Agreed.IsZero() {
		reading.Agreed = reading.Agreed.Add(-halfTrip)
	}
	p.samples = append(p.samples, sample{reading, halfTrip})
}

func (r *rounds) decideLocked(p *poll, began time.Time) {
	old := r.state.Load()
	if began.Before(old.at) {
		return // a later round has decided
	}
	before, most := old.agreedAt(began), 1+len(p.samples) > p.clocks/2
	next := &state{at: began}
	if next.agreed, next.settled = p.agree(before, old.settled); !most && next.settled == old.settled {
		next.agreed, next.at = old.agreed, old.at // no decision, so the slow answers of earlier rounds still count
	}
	r.state.Store(next)
	if r.heard = r.heard || most || next.settled; next.settled {
		r.markChecked()
	}
	if by := next.agreedAt(began).Sub(before); old.settled && by.Abs() >= Tolerance {
		r.log.Warn("the clocks of most servers have jumped, and this server follows them", "by", by.Round(time.Millisecond))
	}
}

// followMachine is the round of a server without peers.
func (r *rounds) followMachine() {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := &state{agreed: r.machine().Round(0), at: time.Now(), settled: true, alone: true}
	if by := next.agreed.Sub(r.state.Swap(next).agreedAt(next.at)); by.Abs() >= Tolerance {
		r.log.Warn("the clock of this machine has jumped, or the machine was suspended: timed messages and invisible times follow the new time",
			"by", by.Round(time.Millisecond), "time", next.agreed)
	}
	r.heard = true
}

// report logs what is wrong with the clocks after a round.
func (r *rounds) report(p *poll) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch offset := r.Offset(); {
	case !r.state.Load().settled:
		if slices.ContainsFunc(p.samples, func(s sample) bool { return s.nearest(s.Machine, p.machine).Sub(p.machine).Abs() >= Tolerance }) {
			r.undecided.Failed(r.log, slog.LevelWarn, "the clocks of the servers differ, and too few answer to tell which is right: synchronize the clocks with NTP",
				"machine_time", p.machine, "used_time", r.Now())
		}
	case offset.Abs() >= Tolerance:
		r.wrong.Failed(r.log, slog.LevelWarn, "the clock of this machine is wrong, and the server uses the time of its cluster: synchronize the clock with NTP",
			"ahead_by", offset.Round(time.Millisecond))
	default:
		r.wrong.Resolved(r.log, "the clock of this machine agrees with the cluster again")
	}
}
