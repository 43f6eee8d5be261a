// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file decides at the master which messages the ranges must have.

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lost"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// plan says from which offset on the messages of each queue stay. Package diskshare makes that decision.
type plan struct {
	s      *Segments
	st     *store.Store
	round  *retention.Round
	queues []planned
	sizes  diskshare.Plan // has the same queues
}

// planned is a queue with wanted messages.
type planned struct {
	*diskshare.Queue
	name  store.QueueName
	whole bool // is hold.Want.Whole
}

// newPlan asks what is wanted, and fits it into the space. The caller has called beginPlan.
func (s *Segments) newPlan(ctx context.Context, round *retention.Round) (*plan, error) {
	p, err := s.askWanted(ctx, round)
	if err != nil {
		return nil, err
	}
	cfg := &s.d.Config().Retention
	verdict := s.judge(round, p.sizes.Backlogs())
	p.sizes.FitDisk(verdict.Shares, cfg.CleanForcibly)
	p.giveUpStale()
	p.fitSizeLimit(cfg.ReservedBytes)
	s.rounds.urgent = p.isUrgent(verdict)
	return p, nil
}

// askWanted returns the plan that keeps all wanted messages.
func (s *Segments) askWanted(ctx context.Context, round *retention.Round) (*plan, error) {
	hasSegments := s.topicsWithSegments()
	wants, err := s.d.Holds.Wanted(ctx, round.Now, hasSegments)
	if err != nil {
		return nil, err
	}
	p := &plan{s: s, st: s.store.Load(), round: round}
	for _, w := range wants {
		p.add(planned{s.measureWhole(w), w.Queue, w.Whole})
	}
	return p, nil
}

func (p *plan) add(q planned) {
	p.queues = append(p.queues, q)
	p.sizes = append(p.sizes, q.Queue)
}

// topicsWithSegments returns the topics that have a range, or whose lite topics have one.
func (s *Segments) topicsWithSegments() map[string]bool {
	topics := map[string]bool{}
	for _, topic := range s.catalog.topics() {
		topics[parentOf(topic)] = true
	}
	return topics
}

// urgentShare says when the firm backlogs in a log are too small to hurry: below this fraction of their limit.
const urgentShare = 30

// isUrgent reports whether log files should go before the disk is full. Large backlogs free no space when they move, so
// they must have left the log before other topics need the space behind them.
func (p *plan) isUrgent(v *diskshare.Verdict) bool {
	if len(v.Refused) > 0 && p.sizes.FirmInLog() > v.Limit/urgentShare {
		return true
	}
	return p.lackForMoves() > 0
}

// lackForMoves returns by how many bytes the disk would get too full while the wanted messages leave the log, or 0.
func (p *plan) lackForMoves() int64 {
	begin, end := p.st.LogRange()
	growth := p.sizes.Growth(begin, end, p.s.fileBytes, p.st.LogFileBytes)
	return min(growth, max(growth-p.s.rounds.headroom, 0))
}

// fitSizeLimit gives up messages while the store exceeds a value of fileReservedBytes. The log needs two files of that size.
func (p *plan) fitSizeLimit(limit int64) {
	if p.s.exceeds(p.round, limit) {
		log, derived := p.round.LogBytes()
		fixed := max(derived-log/2, 0) // The rest of queues and key index goes with the log files.
		p.sizes.FitSize(max(limit-fixed-2*p.s.fileBytes, 0))
	}
}

// exceeds reports whether the store is larger than a value of fileReservedBytes.
func (s *Segments) exceeds(round *retention.Round, limit int64) bool {
	log, derived := round.LogBytes()
	return limit > 0 && log+derived+s.PlainBytes() > limit
}

// beginMove finds out where each queue leaves the log file that ends at a physical offset.
func (p *plan) beginMove(end int64) (err error) {
	for _, q := range p.queues {
		if q.FileEnd, err = p.st.Local().OffsetAt(q.name.Topic, q.name.QueueID, end); err != nil {
			return err
		}
		q.Copied = q.FileEnd
		inFile := span{max(q.Keep, q.InLog), q.FileEnd}
		if missing := p.s.shelf.missing(p.s.catalog.get(q.name).ID, inFile); len(missing) > 0 {
			q.Copied = missing[0].from
		}
	}
	p.sizes.BeginMove()
	return nil
}

// fitMove returns an error unless the disk for segments has room for the messages that must leave the log file. If the
// log needs the space, fitMove first gives up as many optional messages as are missing. Those in segments make room only
// in the next round.
func (p *plan) fitMove() error {
	at, err := p.s.place()
	if err != nil {
		return nil // The move itself will show it.
	}
	room := max(roomBelow(at.target, movePercent), 0)
	// The copy of a compressed file is compressed too. If it does not fit after all, the move itself will show it.
	if begin, _ := p.st.LogRange(); p.s.compresses(0) && p.st.LogFileBytes(begin) <= room {
		return nil
	}
	cfg := &p.s.d.Config().Retention
	_, clean, _ := cfg.DiskLevels()
	diskFull := retention.UsedPercent(&at.log) > clean && !p.round.Compressing
	pressed := diskFull || p.round.ReplicasFull || p.s.exceeds(p.round, cfg.ReservedBytes)
	if missing := p.sizes.ToCopy() - room; missing > 0 && pressed && cfg.CleanForcibly && !p.s.keepsDeleted() {
		p.sizes.MakeRoom(missing)
	}
	if needed := p.sizes.ToCopy(); needed > room {
		return noRoom(&at, needed)
	}
	return nil
}

// ranges returns the ranges that must change. They reach up to the end of the log file that is to be removed, which is the
// physical offset end. If that is 0, ranges only shrink. grows reports whether one gains messages.
func (p *plan) ranges(end int64) (changed []Range, grows bool, err error) {
	wanted := make(map[store.QueueName]bool, len(p.queues))
	for _, q := range p.queues {
		wanted[q.name] = true
		old := p.s.catalog.get(q.name)
		r, err := p.rangeOf(q, old, end)
		if err != nil {
			return nil, false, err
		}
		switch {
		case r.empty() && !old.empty():
			changed = append(changed, old.removal())
		case !r.empty() && r != old:
			changed = append(changed, r)
			grows = grows || r.ID != old.ID || r.First < old.First || r.Next > old.Next
		}
	}
	for _, old := range p.s.catalog.all() {
		if !wanted[old.name()] {
			changed = append(changed, old.removal())
		}
	}
	return changed, grows, nil
}

// rangeOf returns the range that a queue must have. end is as for ranges.
func (p *plan) rangeOf(q planned, old Range, end int64) (r Range, err error) {
	var next int64
	if end > 0 {
		next = q.FileEnd
	}
	r = old
	if old.Next > q.End { // The queue has begun again, so the range is that of a deleted topic.
		r = Range{}
	}
	r = p.s.upToLog(r)
	if hidden := p.st.HiddenInQueue(q.name.Topic, q.name.QueueID); !r.empty() && hidden > r.Begin {
		if r.First, err = p.s.seek(r, p.s.outsideLog(r), 0, hidden); err != nil {
			return r, err
		}
		r.Begin = hidden
	}
	lowest := q.InLog
	if !r.empty() && (r.First < lowest || end == 0) {
		lowest = r.First
	}
	first := max(q.Keep, lowest)
	if first >= max(r.Next, next) {
		return Range{}, nil
	}
	if r.empty() || first >= r.Next {
		r = Range{Topic: q.name.Topic, Queue: q.name.QueueID, ID: 1 + rand.Int64N(maxID)}
	}
	if r.empty() || first < r.First {
		r.Begin = p.positionOf(q.name, first)
	}
	r.First = first
	r.Whole = q.whole
	if next > r.Next {
		r.Next = next
		r.End = end
	}
	return r, nil
}

// positionOf returns the physical offset of a message in the log, or a lower one.
func (p *plan) positionOf(q store.QueueName, offset int64) int64 {
	position, _ := p.st.LogRange()
	for _, e := range p.st.Local().Entries(q.Topic, q.QueueID, offset, 1) {
		position = max(position, e.PhysicalOffset)
	}
	return max(position, p.st.HiddenInQueue(q.Topic, q.QueueID))
}

// maxID keeps the ids of ranges exact in programs that read JSON numbers as floating point.
const maxID = 1<<53 - 1

// confirm makes sure that the changes remove messages only on a stored fact. It saves the offsets that the plan has seen.
// It then leaves out the changes that would remove messages which have become wanted during the plan, as by a reset.
func (p *plan) confirm(ctx context.Context, changed []Range) ([]Range, error) {
	topics := map[string]bool{}
	for _, r := range changed {
		if old := p.s.catalog.get(r.name()); !old.empty() && (r.empty() || r.First > old.First) {
			topics[parentOf(r.Topic)] = true
		}
	}
	if len(topics) == 0 {
		return changed, nil
	}
	if err := p.s.saveOffsets(); err != nil {
		return nil, err
	}
	wants, err := p.s.d.Holds.WantedIn(ctx, p.round.Now, topics)
	if err != nil {
		return nil, err
	}
	lowered := map[store.QueueName]int64{}
	for _, w := range wants {
		if old := p.s.catalog.get(w.Queue); w.From < old.Next && old.Next <= w.End {
			lowered[w.Queue] = w.From
		}
	}
	for _, q := range p.queues {
		if from, ok := lowered[q.name]; ok && from >= q.From {
			delete(lowered, q.name)
		}
	}
	return slices.DeleteFunc(changed, func(r Range) bool {
		_, ok := lowered[r.name()]
		return ok
	}), nil
}

// shorten makes the ranges begin with the first message that stays.
func (p *plan) shorten(ctx context.Context) error {
	changed, _, err := p.ranges(0)
	if err != nil {
		return err
	}
	return p.apply(ctx, changed)
}

// apply commits changed ranges, and reports the messages that leave the segments.
func (p *plan) apply(ctx context.Context, changed []Range) error {
	changed, err := p.confirm(ctx, changed)
	if err != nil || len(changed) == 0 {
		return err
	}
	before, oldest := make([]int64, len(changed)), make([]int64, len(changed))
	for i, r := range changed {
		before[i], _ = p.st.QueueRange(r.Topic, r.Queue)
		if blocks := p.s.shelf.blocksFrom(p.s.catalog.get(r.name()).ID, before[i]); len(blocks) > 0 {
			oldest[i] = blocks[0].FirstTime
		}
	}
	if err := p.s.commit(&change{Ranges: changed}); err != nil {
		return err
	}
	causes := map[store.QueueName]store.Cause{}
	for _, q := range p.queues {
		causes[q.name] = q.Cause
	}
	removals := map[store.Cause][]store.Removal{}
	removed := map[store.QueueName]span{}
	for i, r := range changed {
		if low, _ := p.st.QueueRange(r.Topic, r.Queue); low > before[i] {
			removed[r.name()] = span{before[i], low}
			why := cmp.Or(causes[r.name()], p.causeOfRemoval(r.Topic, oldest[i]))
			removals[why] = append(removals[why], store.Removal{Topic: r.Topic, QueueID: r.Queue, From: before[i], To: low})
		}
	}
	p.reportGivenUp(func(q planned) span { return removed[q.name] })
	for why, list := range removals {
		p.round.Removed(list, why)
	}
	return nil
}

// causeOfRemoval returns why messages of a topic are no longer wanted. oldest is the store time of the first one, in ms.
func (p *plan) causeOfRemoval(topic string, oldest int64) store.Cause {
	cause, reserved := store.CauseAge, p.s.d.Config().Retention.Reserved
	if own := p.s.d.TopicRetention(parentOf(topic)); own > 0 {
		cause, reserved = store.CauseTopicAge, own
	}
	if oldest > p.round.Now.Add(-reserved).UnixMilli() {
		return store.CauseUnwanted
	}
	return cause
}

// maxLoggedTopics is the number of topics for which one plan logs an event.
const maxLoggedTopics = 50

// reportGivenUp reports the messages that were given up in the given part of each queue. All of them cause an event, and
// those that were not spare count as lost.
func (p *plan) reportGivenUp(removed func(planned) span) {
	counts := map[string]int64{}
	causes := map[string]store.Cause{}
	losses := map[protocol.LostBy][]lost.Part{}
	for _, q := range p.queues {
		part := removed(q)
		part = span{max(part.from, q.From), min(part.to, q.Keep)}
		if part.from >= part.to {
			continue
		}
		p.s.d.Lost.GaveUp(q.name, part.from)
		counts[q.Topic] += part.to - part.from
		causes[q.Topic] = q.Cause
		if from := max(part.from, q.Held); from < part.to {
			by, _ := lost.Cause(q.Cause)
			removal := store.Removal{Topic: q.name.Topic, QueueID: q.name.QueueID, From: from, To: part.to}
			losses[by] = append(losses[by], lost.Part{Removal: removal, Firm: q.Firm, Whole: q.whole})
		}
	}
	for by, parts := range losses {
		p.s.d.Lost.Record(by, parts...)
	}
	largestFirst := func(a, b string) int { return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b)) }
	topics := slices.SortedFunc(maps.Keys(counts), largestFirst)
	for _, topic := range topics[:min(len(topics), maxLoggedTopics)] {
		p.s.d.Logger.Warn("wanted messages were removed for lack of space",
			"topic", topic, "messages", counts[topic], "cause", causes[topic], events.Deletion.Attr())
	}
	if more := len(topics) - maxLoggedTopics; more > 0 {
		p.s.d.Logger.Warn("more topics lost wanted messages than are logged", "count", more)
	}
}
