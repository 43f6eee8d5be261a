// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file finds out how many stale messages must go. See package diskshare for the term.

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// staleMargin says how early stale messages go: so many percent of the disk below the level at which others would.
	staleMargin = 3
	// askTimeout limits how long a round of cleaning waits for the master.
	askTimeout = time.Second
)

// shortage returns how many bytes this broker must free, so that it neither removes unexpired messages nor refuses sends.
// limit is a value of fileReservedBytes.
func (s *Segments) shortage(round *retention.Round, rules DiskRules, limit int64) (bytes int64) {
	// count adds a limit that is exceeded by some bytes, which are negative until it is reached. plain is true
	// if these are uncompressed bytes.
	count := func(beyond, margin int64, plain bool) {
		if beyond <= 0 && beyond+margin > 0 { // There is still time to rewrite the segments of what was given up before.
			beyond -= s.waste(plain)
		}
		bytes = max(bytes, beyond+margin)
	}
	if limit > 0 {
		log, derived := round.LogBytes()
		count(log+derived+s.PlainBytes()-limit, s.fileBytes, true)
	}
	at, err := s.place()
	if err != nil {
		return bytes
	}
	var own int64
	for _, c := range s.d.Disks.With(s.d.Root, s.claim(round, &at, nil)) {
		own += c.Bytes
		at.log.Free += c.Removals.Pending // This space is about to come.
	}
	level := rules.CleanPercent
	if !rules.CleanForcibly || -roomBelow(at.log, level) >= own { // No log file would go early.
		level = rules.RefusePercent
	}
	if beyond := -roomBelow(at.log, level); beyond < own {
		count(beyond, at.log.Usable()/100*staleMargin, false)
	}
	return bytes
}

// presentShortage is like shortage with the settings that are in force.
func (s *Segments) presentShortage(round *retention.Round) int64 {
	cfg := &s.d.Config().Retention
	return s.shortage(round, RulesOf(cfg), cfg.ReservedBytes)
}

// waste returns the size of the messages in segments that no range needs: on disk, or uncompressed if plain is true.
func (s *Segments) waste(plain bool) (bytes int64) {
	for _, g := range s.shelf.all() {
		n := s.neededOf(g)
		bytes += n.all - n.bytes
		if plain {
			bytes += (g.plainSize - g.size) - (n.plain - n.bytes)
		}
	}
	return bytes
}

// giveUpStale gives up as many stale messages as this broker, a replica or a mirror lacks room for.
func (p *plan) giveUpStale() {
	asked := p.s.askedBytes.Swap(0)
	if p.sizes.StaleBytes() > 0 && !p.s.keepsDeleted() {
		p.sizes.GiveUpStale(max(asked, p.s.presentShortage(p.round), p.lackForMoves()))
	}
}

// askForRoom tells the master of a replica or a mirror how much room is lacking here.
func (s *Segments) askForRoom(ctx context.Context, round *retention.Round) {
	master := s.master.Load()
	if master == nil || !s.inUse() || s.keepsDeleted() || time.Since(s.rounds.askedAt) < s.d.Config().Retention.Interval {
		return
	}
	s.rounds.askedAt = time.Now()
	if bytes := s.presentShortage(round); bytes > 0 {
		req := &remoting.Command{Code: protocol.AskForRoom, Header: header.Of(&protocol.AskForRoomHeader{Bytes: bytes})}
		_, _ = (*master).Call(ctx, askTimeout, req) // A later round asks again.
	}
}

// NoteShortage answers ASK_FOR_ROOM. The next plan gives up some bytes of stale messages, if there are any.
func (s *Segments) NoteShortage(bytes int64) {
	for old := s.askedBytes.Load(); old < bytes && !s.askedBytes.CompareAndSwap(old, bytes); {
		old = s.askedBytes.Load()
	}
}
