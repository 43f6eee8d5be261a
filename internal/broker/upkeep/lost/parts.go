// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lost

// This file finds out who has wanted the messages that are gone.

import (
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Part is a part of a queue whose messages can no longer be read.
type Part struct {
	store.Removal
	// Firm is the first offset that groups have held firmly. Below it, the messages of an abandoned group are no
	// loss, and neither are those that a group has pulled. If none was firm, Firm is To or higher.
	Firm int64
	// Whole is true if the messages were kept for the long retention time of their topic.
	Whole bool
}

// Record records the losses in some parts. It leaves out what nobody has wanted. Only a master may call it, before
// consumers have passed the parts. It may block.
func (l *Ledger) Record(cause protocol.LostBy, parts ...Part) {
	if l == nil {
		return
	}
	for _, p := range parts {
		l.record(cause, p)
	}
	l.Save()
}

func (l *Ledger) record(cause protocol.LostBy, p Part) {
	loss := protocol.Lost{Topic: stats.CountedAs(p.Topic), Cause: cause, Messages: p.To - p.From}
	if group, ok := strings.CutPrefix(p.Topic, protocol.DeadLetterPrefix); ok || p.Topic == protocol.TopicTransCheckMax {
		if cause == protocol.LostByExpiry { // Somebody has set a time for them, and no consumer waits.
			return
		}
		if ok {
			loss.Group = group
		}
		for _, r := range l.d.Resends(p.Topic).Ranges {
			if r.QueueID == p.QueueID {
				loss.Messages -= max(min(r.End, p.To)-max(r.First, p.From), 0)
			}
		}
		l.add(loss)
		return
	}
	t := l.d.Readers.Topics.Get(loss.Topic)
	chosen := p.Whole && (t == nil || !t.ReservedAssumed)
	// Damage needs a person even if no group is known to wait, because the messages were kept for some reason.
	if named := l.recordGroups(loss, p, t); chosen || (cause == protocol.LostByDamage && !named) {
		l.add(loss)
	}
}

// recordGroups records what each group has lost in a part, and reports whether some group has. t may be nil.
func (l *Ledger) recordGroups(loss protocol.Lost, p Part, t *topic.Config) (named bool) {
	r := l.d.Readers
	for _, group := range r.GroupsWithOffsets(p.Topic) {
		settings := r.Groups.Get(group)
		if settings == nil || protocol.IsPredefinedGroup(group) || !settings.HoldsLog(loss.Topic) || r.Broadcasting(group) {
			continue
		}
		next, hasOffset := r.Next(p.Topic, group, p.QueueID)
		loss.Group = group
		expired := loss.Cause == protocol.LostByExpiry
		passed, _ := r.Offsets.Pulled(p.Topic, group, p.QueueID) // Its filter may have rejected these.
		if !expired && hold.Abandoned(l.d.Learnt, group, loss.Topic) {
			passed = p.Firm
		}
		loss.Messages = p.To - max(p.From, next, min(passed, p.Firm))
		// A group that retention has overtaken before, and that nobody runs, would otherwise have a finding for good.
		overtaken := (hasOffset || expired) && next < p.From
		runs := r.Clients.Consumers(group) != nil && (t == nil || r.Subscribes(group, t))
		if overtaken && !runs && loss.Cause != protocol.LostByDamage {
			l.complete(loss)
			continue
		}
		l.add(loss)
		named = named || loss.Messages > 0
	}
	return named
}

// Cause returns the cause of the loss if retention removes wanted messages for a reason, and false if they have expired
// or are kept elsewhere.
func Cause(why store.Cause) (protocol.LostBy, bool) {
	switch why {
	case store.CauseDisk:
		return protocol.LostByDisk, true
	case store.CauseSize:
		return protocol.LostBySize, true
	}
	return "", false
}

// GaveUp notes that Record gets the losses of a queue from an offset on, until the round of cleaning ends.
func (l *Ledger) GaveUp(q store.QueueName, from int64) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if earlier, found := l.givenUp[q]; !found || from < earlier {
		l.givenUp[q] = from
	}
}

// Cleaned is called at the end of a round of cleaning. It may block.
func (l *Ledger) Cleaned() {
	l.mu.Lock()
	clear(l.givenUp)
	l.mu.Unlock()
	l.Save()
}

// Expired records the unread messages among those that have expired. It leaves out what was given up. It may block.
func (l *Ledger) Expired(removals []store.Removal) {
	var parts []Part
	l.mu.Lock()
	for _, r := range removals {
		if from, found := l.givenUp[store.QueueName{Topic: r.Topic, QueueID: r.QueueID}]; found {
			r.To = min(r.To, from)
		}
		if name := stats.CountedAs(r.Topic); r.From < r.To && !protocol.IsLMQ(name) && l.d.Readers.Topics.Exists(name) {
			parts = append(parts, Part{Removal: r, Firm: r.To})
		}
	}
	l.mu.Unlock()
	l.Record(protocol.LostByExpiry, parts...)
}

// RemovedFromLog records the losses in a log file that retention has removed without moving any of its messages. It may block.
func (l *Ledger) RemovedFromLog(cause protocol.LostBy, removals []store.Removal, cfg *store.RetentionConfig) {
	parts := make([]Part, len(removals))
	for i, r := range removals {
		parts[i].Removal = r
		if cause == protocol.LostByDisk && cfg.HoldUnread { // A firm hold would have kept the file.
			parts[i].Firm = r.To
		}
		if t := l.d.Readers.Topics.Get(stats.CountedAs(r.Topic)); t != nil {
			parts[i].Whole = t.Reserved > cfg.Reserved && !protocol.OnlyForDelivery(r.Topic)
		}
	}
	l.Record(cause, parts...)
}
