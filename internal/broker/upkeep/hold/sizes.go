// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

// This file measures what holds occupy.

import (
	"context"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// room describes the space that holds can use.
type room struct {
	// moving is the result of Segments.MayMove. If it is true, the verdict says how much space there is.
	moving  bool
	verdict *diskshare.Verdict
	// forLog is the present size of the log, and the free space below the level at which sends are refused.
	forLog int64
	// logEnd and newestFile are the physical offsets of the end of the log, and of the start of its last file.
	logEnd, newestFile int64
	full               bool // is true while all sends are refused
}

func (s *Service) measureRoom() *room {
	p := s.parts.Load()
	info := p.Store.Info()
	_, _, refuse := s.d.Config().DiskLevels()
	log := p.Store.LogSizes()
	free := max(info.DiskFree-info.DiskTotal/100*int64(100-refuse), 0)
	if log.Compressed > 0 && log.Stored > 0 { // This estimate serves only for warnings.
		free = int64(float64(free) * float64(log.Plain) / float64(log.Stored))
	}
	return &room{
		moving:     p.Segments.MayMove(s.d.Config().HoldUnread),
		verdict:    p.Segments.Verdict(),
		forLog:     info.LogMax - info.LogMin + free,
		logEnd:     info.LogMax,
		newestFile: info.LogMax - info.LogMax%s.d.FileBytes,
		full:       p.Store.LogIsFull(),
	}
}

// describe returns the holds in a topic with their sizes and times.
func (s *Service) describe(ctx context.Context, in *topicHolds, r *room) []protocol.LogHold {
	p := s.parts.Load()
	sizes := map[store.QueueName]func(from, end int64) int64{}
	for q, w := range s.wantsOf(in) {
		sizes[q] = p.Segments.Measure(*w)
	}
	_, refused := r.verdict.Refused[in.topic.TopicName]
	list := make([]protocol.LogHold, len(in.holds))
	weights := make([]int64, len(in.holds))
	for i, h := range in.holds {
		oldest := s.locate(h)
		h.Oldest = max(s.timeOf(oldest.Queue, oldest.From), 0)
		h.LogBytes = r.logEnd - h.begin
		for _, span := range h.spans {
			h.Bytes += sizes[span.Queue](span.From, span.End)
		}
		if r.moving {
			h.LogBytes = h.Bytes
		}
		switch {
		case len(h.firm) == 0:
		case r.moving:
			for _, span := range h.firm {
				weights[i] += sizes[span.Queue](max(span.From, s.firstUnexpired(ctx, in, span.Queue)), span.End)
			}
			h.Percent = percentOf(weights[i], r.forBacklog(weights[i]))
		case h.begin < r.newestFile: // The newest file stays in any case.
			weights[i] = h.LogBytes
			h.Percent = percentOf(h.LogBytes, r.forLog)
		}
		list[i] = h.LogHold
	}
	markLarge(list, weights, refused || (r.full && !r.moving))
	if refused {
		for i := range list {
			if list[i].Large {
				list[i].Percent = 100
			}
		}
	}
	return list
}

// smallShare is the fraction of Verdict.Limit below which a backlog is not blamed for the space that others take.
const smallShare = 15

// forBacklog returns the size to which a firm backlog can grow before its topic is refused.
func (r *room) forBacklog(bytes int64) int64 {
	v := r.verdict
	if v.Limit == 0 || bytes < v.Limit/smallShare { // The limit is 0 until the first round of cleaning.
		return v.Limit
	}
	return max(v.Limit-max(v.Firm-bytes, 0), bytes)
}

func percentOf(bytes, room int64) int {
	if room <= 0 {
		return 0
	}
	return int(min(100*bytes/room, 100))
}

// markLarge marks the holds of a topic that cause a refusal, or soon will. weights has the bytes with which each hold
// counts towards one. A group that nobody reads would soon be the next cause, so a smaller share is enough for it.
func markLarge(holds []protocol.LogHold, weights []int64, refused bool) {
	var largest int64
	urgent := refused
	for i, h := range holds {
		largest = max(largest, weights[i])
		urgent = urgent || h.Percent >= faultPercent
	}
	for i := range holds {
		share := int64(10)
		if holds[i].State == protocol.HoldReading {
			share = 2
		}
		holds[i].Large = urgent && weights[i] > 0 && weights[i]*share >= largest
	}
}
