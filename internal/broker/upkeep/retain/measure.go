// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file measures what wanted messages take. It adds up their real sizes, because a sample can be wrong by any factor.

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/store"
)

const (
	// chunkOffsets is the least number of queue offsets whose sizes are read and remembered together.
	chunkOffsets = 1024
	// rememberedChunks limits the memory of logSizes to about 8 MB, besides 32 bytes for each further piece of a chunk.
	rememberedChunks = 100_000
	// pieceBytes is the size from which a piece takes no further message.
	pieceBytes = 4 << 20
	// surveyChunks limits the chunks that Measure reads for a queue.
	surveyChunks = 64
	// A period of logSizes.parts ends after partsLife, which outlasts the rest between two surveys, or with maxParts.
	partsLife = 2 * time.Minute
	maxParts  = 50_000
)

// Measure implements hold.Segments. Unlike a plan, it estimates the rest of a long backlog that was not measured before.
func (s *Segments) Measure(w hold.Want) func(from, end int64) int64 {
	return s.measure(w, surveyChunks).Bytes
}

// measure returns a queue of which all wanted messages stay. It reads at most maxChunks chunks for each part.
func (s *Segments) measure(w hold.Want, maxChunks int) *diskshare.Queue {
	local := s.store.Load().Local()
	q := &diskshare.Queue{Topic: w.Topic, Parts: w.Parts, Keep: w.From}
	q.InLog, _ = local.Range(w.Queue.Topic, w.Queue.QueueID)
	if r := s.catalog.get(w.Queue); !r.empty() {
		q.Pieces = s.shelf.pieces(r.ID, span{w.From, min(w.End, q.InLog)})
	}
	log := logQueue{local, w.Queue, s.d.TopicSince(w.Queue.Topic), s.fileBytes}
	for _, part := range []span{{w.From, w.Held}, {w.Held, w.Firm}, {w.Firm, w.End}} {
		part.from = max(part.from, q.InLog)
		q.Pieces = append(q.Pieces, s.sizes.pieces(log, part, maxChunks)...)
	}
	return q
}

// measureWhole is like measure, and estimates nothing.
func (s *Segments) measureWhole(w hold.Want) *diskshare.Queue { return s.measure(w, math.MaxInt) }

// logQueue is the part of a queue that is in the log.
type logQueue struct {
	local     *store.Local
	name      store.QueueName
	since     int64 // tells the queue from that of a deleted topic with the same name
	fileBytes int64
}

// read returns the pieces of a span within a chunk. whole is false if some entries could not be read. They count as empty.
func (q logQueue) read(rest span) (pieces []diskshare.Piece, whole bool) {
	for _, e := range q.local.UncheckedEntries(q.name.Topic, q.name.QueueID, rest.from, int(rest.to-rest.from)) {
		_, next := e.Offsets(rest.from)
		from := rest.from
		rest.from = min(next, rest.to)
		if size := int64(e.Size); !e.Filler() && 0 < size && size <= q.fileBytes && from < rest.from {
			file := e.PhysicalOffset - e.PhysicalOffset%q.fileBytes
			if last := len(pieces) - 1; last < 0 || pieces[last].File != file || pieces[last].Bytes >= pieceBytes {
				pieces = append(pieces, diskshare.Piece{From: from, File: file})
			}
			p := &pieces[len(pieces)-1]
			p.To = rest.from
			p.Bytes += size * (rest.from - from) / int64(e.Messages())
		}
		if rest.from == rest.to {
			return pieces, true
		}
	}
	return pieces, false
}

// logSizes remembers the pieces of whole chunks, so that each entry of a long backlog is read once. It is safe for
// concurrent use. Only a master measures, and its queues never lose their newest messages.
type logSizes struct {
	mu     sync.Mutex
	chunks map[logQueue]map[int64][]diskshare.Piece // by the first offset of the chunk
	// count is the number of chunks. Above limit, or rememberedChunks if that is 0, each two are joined.
	count, limit int
	// doublings says how often the size of a chunk has doubled.
	doublings int
	// parts holds the parts of chunks that were used since partsBegan, and earlierParts those of the period before. A
	// backlog that nobody reads has the same parts each time.
	parts, earlierParts map[chunkPart][]diskshare.Piece
	partsBegan          time.Time
	logBegin            int64 // is the argument of the last call of forgetBelow
}

type chunkPart struct {
	queue logQueue
	span
}

// pieces returns the pieces of a span. After it has read maxChunks chunks, it estimates the rest as one piece.
func (all *logSizes) pieces(q logQueue, whole span, maxChunks int) (pieces []diskshare.Piece) {
	var bytes int64
	for from := whole.from; from < whole.to; {
		chunk, found, known := all.get(q, span{from, whole.to})
		if !known && maxChunks == 0 {
			average := bytes / (from - whole.from)
			return append(pieces, diskshare.Piece{From: from, To: whole.to, Bytes: average * (whole.to - from)})
		}
		if !known {
			maxChunks--
			found, known = q.read(chunk)
			if known {
				all.put(q, chunk, found)
			}
		}
		for _, p := range found {
			bytes += p.Bytes
		}
		pieces = append(pieces, found...)
		from = chunk.to
	}
	return pieces
}

func (all *logSizes) chunkSizeLocked() int64 { return chunkOffsets << all.doublings }

// get returns the part of a span that lies in its first chunk, and the pieces of that part if they are known.
func (all *logSizes) get(q logQueue, rest span) (chunk span, pieces []diskshare.Piece, known bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	size := all.chunkSizeLocked()
	chunk = span{rest.from, min(rest.from-rest.from%size+size, rest.to)}
	if chunk.to-chunk.from == size {
		pieces, known = all.chunks[q][chunk.from]
		return chunk, pieces, known
	}
	part := chunkPart{q, chunk}
	pieces, known = all.parts[part]
	if !known {
		if pieces, known = all.earlierParts[part]; known {
			all.parts[part] = pieces
		}
	}
	return chunk, pieces, known
}

func (all *logSizes) put(q logQueue, chunk span, pieces []diskshare.Piece) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if size := all.chunkSizeLocked(); chunk.to-chunk.from != size || chunk.from%size != 0 {
		if all.parts != nil { // It is nil before the first round.
			all.parts[chunkPart{q, chunk}] = pieces
		}
		return
	}
	if all.chunks == nil {
		all.chunks = map[logQueue]map[int64][]diskshare.Piece{}
	}
	if all.chunks[q] == nil {
		all.chunks[q] = map[int64][]diskshare.Piece{}
	}
	all.chunks[q][chunk.from] = pieces
	all.count++
	if all.count > cmp.Or(all.limit, rememberedChunks) {
		all.doubleLocked()
	}
}

// doubleLocked joins each two chunks, and forgets those without a partner.
func (all *logSizes) doubleLocked() {
	half := all.chunkSizeLocked()
	all.doublings++
	all.count = 0
	for q, chunks := range all.chunks {
		doubled := map[int64][]diskshare.Piece{}
		for from, first := range chunks {
			if second, known := chunks[from+half]; known && from%(2*half) == 0 {
				doubled[from] = joinPieces(first, second)
			}
		}
		all.chunks[q] = doubled
		all.count += len(doubled)
	}
}

// joinPieces returns the pieces of two adjacent chunks. It does not modify them.
func joinPieces(first, second []diskshare.Piece) []diskshare.Piece {
	joined := slices.Concat(first, second)
	if at := len(first); 0 < at && at < len(joined) {
		if a, b := &joined[at-1], joined[at]; a.File == b.File && a.Bytes+b.Bytes <= pieceBytes {
			a.To = b.To
			a.Bytes += b.Bytes
			return slices.Clone(slices.Delete(joined, at, at+1))
		}
	}
	return joined
}

// forgetBelow forgets the chunks that have left a log which begins at a physical offset. It begins a round of cleaning.
func (all *logSizes) forgetBelow(logBegin int64) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if logBegin != all.logBegin || len(all.parts) > maxParts || time.Since(all.partsBegan) >= partsLife {
		all.earlierParts = all.parts
		all.parts = make(map[chunkPart][]diskshare.Piece, len(all.earlierParts))
		all.partsBegan = time.Now()
	}
	if logBegin == all.logBegin {
		return
	}
	all.earlierParts = nil
	all.logBegin = logBegin
	inLog := func(p diskshare.Piece) bool { return p.File >= logBegin }
	all.count = 0
	for q, chunks := range all.chunks {
		maps.DeleteFunc(chunks, func(_ int64, pieces []diskshare.Piece) bool { return !slices.ContainsFunc(pieces, inLog) })
		all.count += len(chunks)
		if len(chunks) == 0 {
			delete(all.chunks, q)
		}
	}
	if all.count == 0 {
		all.doublings = 0
	}
}

// pieces returns a piece for each block that a range has in a span.
func (h *shelf) pieces(id int64, rest span) (pieces []diskshare.Piece) {
	for _, b := range h.blocksFrom(id, rest.from) {
		from, to := max(b.First, rest.from), min(b.Next, rest.to)
		if from >= to {
			break
		}
		pieces = append(pieces, diskshare.Piece{From: from, To: to, Bytes: b.bytesIn(from, to), File: diskshare.InSegment})
		rest.from = to
	}
	return pieces
}
