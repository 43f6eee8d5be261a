// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diskshare

import (
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/store/retention"
)

// Plan holds the queues of a master that have wanted messages. Its methods only raise Queue.Keep.
type Plan []*Queue

// Backlogs returns the sizes of what stays.
func (p Plan) Backlogs() []Backlog { return slices.Collect(maps.Values(p.byTopic())) }

func (p Plan) byTopic() map[string]Backlog {
	all := map[string]Backlog{}
	for _, q := range p {
		b := all[q.Topic]
		b.Topic = q.Topic
		b.Endless = q.Endless
		b.Spare += q.Bytes(spare(q))
		b.Optional += q.Bytes(optional(q))
		b.Firm += q.Bytes(firm(q))
		if q.Unclaimed {
			b.Unclaimed += q.Bytes(max(q.Keep, q.InLog), q.End)
		}
		all[q.Topic] = b
	}
	return all
}

// sizes returns the size of a part by topic, and in all.
func (p Plan) sizes(of part) (byTopic map[string]int64, sum int64) {
	byTopic = map[string]int64{}
	for _, q := range p {
		bytes := q.Bytes(of(q))
		byTopic[q.Topic] += bytes
		sum += bytes
	}
	return byTopic, sum
}

// shrink gives up the oldest messages of a part in each topic where it exceeds a limit in bytes. All queues of the topic
// keep the same fraction.
func (p Plan) shrink(of part, limit int64, cause retention.Cause) {
	if limit == Unlimited {
		return
	}
	sizes, _ := p.sizes(of)
	for _, q := range p {
		if size := sizes[q.Topic]; size > limit {
			from, to := of(q)
			stays := float64(q.Bytes(from, to)) / float64(size) * float64(limit)
			q.keepNewest(from, to, int64(stays), cause)
		}
	}
}

// shrinkTo shrinks a part in the topics where it is largest, until it takes at most some bytes in all.
func (p Plan) shrinkTo(of part, bytes int64, cause retention.Cause) {
	sizes, _ := p.sizes(of)
	p.shrink(of, capOf(slices.Collect(maps.Values(sizes)), bytes), cause)
}

// apply gives up the spare and the optional messages that exceed their shares.
func (p Plan) apply(s Shares, cause retention.Cause) {
	if s.SpareCap != Unlimited || s.OptionalCap != Unlimited {
		p.shrink(stale, 0, cause)
	}
	backlogs := p.byTopic()
	var others Plan
	for _, q := range p {
		if s.isSmall(backlogs[q.Topic]) {
			continue
		}
		others = append(others, q)
		if q.Unclaimed {
			q.large = cause
		}
	}
	others.shrink(spare, s.SpareCap, cause)
	p.shrink(optional, s.OptionalCap, cause)
}

// StaleBytes returns the size of the stale messages that stay.
func (p Plan) StaleBytes() int64 {
	_, bytes := p.sizes(stale)
	return bytes
}

// GiveUpStale gives up some bytes of stale messages, beginning with the oldest of the topics that have the most.
func (p Plan) GiveUpStale(bytes int64) { p.shrinkTo(stale, p.StaleBytes()-bytes, retention.CauseDisk) }

// FitDisk applies the shares of a verdict. Unless forcibly is true, it gives up only expired messages.
func (p Plan) FitDisk(s Shares, forcibly bool) {
	p.apply(s, retention.CauseDisk)
	if !forcibly {
		for _, q := range p {
			q.Keep = min(q.Keep, q.Unexpired)
		}
	}
}

// FitSize gives up messages until all fit into some bytes. Firm messages go last.
func (p Plan) FitSize(room int64) {
	_, firmBytes := p.sizes(firm)
	smallRoom := room / 100 * smallPercent
	p.apply(divide(p.Backlogs(), room-firmBytes, smallRoom, smallRoom), retention.CauseSize)
	for _, q := range p {
		if q.large == "" {
			room -= q.Bytes(q.ifDecided(q.firstFresh(), q.Firm))
		}
	}
	p.shrinkTo(stale, room-firmBytes, retention.CauseSize)
	p.shrinkTo(firm, room, retention.CauseSize)
}

// BeginMove gives up what large topics without groups have in the log file that is to be removed. A queue has no gaps, so
// their older messages go too.
func (p Plan) BeginMove() {
	for _, q := range p {
		if q.large != "" && q.FileEnd > max(q.Keep, q.InLog) {
			q.Keep = q.FileEnd
			q.Cause = q.large
		}
	}
}

// ToCopy returns the size of the messages that must be copied before the log file is removed.
func (p Plan) ToCopy() (bytes int64) {
	for _, q := range p {
		bytes += q.Bytes(max(q.Keep, q.Copied), q.FileEnd)
	}
	return bytes
}

// MakeRoom gives up some bytes of spare and optional messages, in segments or in the log file that is to be removed. It
// gives up nothing if there are too few.
func (p Plan) MakeRoom(bytes int64) {
	spareBehind := func(q *Queue) (from, to int64) { return q.ifDecided(q.Keep, min(q.Held, q.FileEnd)) }
	optionalBehind := func(q *Queue) (from, to int64) { return q.ifDecided(max(q.Keep, q.Held), min(q.Firm, q.FileEnd)) }
	_, spareBytes := p.sizes(spareBehind)
	_, optionalBytes := p.sizes(optionalBehind)
	if spareBytes+optionalBytes >= bytes {
		p.shrinkTo(spareBehind, spareBytes-bytes, retention.CauseDisk)
		p.shrinkTo(optionalBehind, spareBytes+optionalBytes-bytes, retention.CauseDisk)
	}
}

// FirmInLog returns the size of the firm messages that have not left the log.
func (p Plan) FirmInLog() (bytes int64) {
	for _, q := range p {
		bytes += q.Bytes(max(q.Firm, q.InLog), q.End)
	}
	return bytes
}

// trafficShare says for how much traffic a move leaves room: producers write a byte while it copies so many.
const trafficShare = 2

// Growth returns by how many bytes the disk would fill before the removal of log files pays off. Copying a file of
// wanted messages frees nothing, and producers go on meanwhile. It pays off only if a mostly unwanted file follows.
// The log has the physical offsets [begin, end). stored returns the size on disk of the file at an offset.
func (p Plan) Growth(begin, end, fileBytes int64, stored func(file int64) int64) (peak int64) {
	wanted := map[int64]int64{}
	for _, q := range p {
		for _, piece := range q.Pieces {
			if q.large == "" {
				wanted[piece.File] += piece.within(q.firstFresh(), q.End).Bytes
			}
		}
	}
	var changes []int64 // has the change of the disk's usage for each file
	var gain int64
	for file := begin; file+fileBytes <= end; file += fileBytes {
		copied := min(wanted[file], fileBytes)
		change := scale(copied/trafficShare-(fileBytes-copied), stored(file), fileBytes)
		changes = append(changes, change)
		gain += max(-change, 0)
	}
	var growth int64
	for _, change := range changes {
		growth += change
		gain -= max(-change, 0)
		peak = max(peak, min(growth, gain))
	}
	return peak
}
