// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagesearch

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// minAheadCount is the number of offsets that must remain in the current queue for a step to search ahead. With fewer,
// that would save little time, and only make the cursor longer.
const minAheadCount = 64

// aheadPlace is how far a queue was searched before its turn.
type aheadPlace struct {
	offset  int64
	stopped bool // the queue has to wait for its turn at offset
}

// aheadResult is what a step has searched of the span with an index in scan.spans.
type aheadResult struct {
	protocol.SearchedAhead
	index int
}

// askAhead returns SearchRequest.Ahead for the next step, and the indexes of its ranges in c.spans.
func (c *scan) askAhead() (text string, indexes []int) {
	if c.spans[0].Count() < minAheadCount {
		return "", nil
	}
	var ranges []protocol.SearchAhead
	for i := 1; i < min(len(c.spans), 1+protocol.MaxSearchAhead); i++ {
		span := c.spans[i]
		if place := c.ahead[span.QueueID]; !place.stopped || place.offset != span.First {
			ranges = append(ranges, protocol.SearchAhead{QueueID: span.QueueID, Offset: span.First, End: span.End})
			indexes = append(indexes, i)
		}
	}
	if len(ranges) == 0 {
		return "", nil
	}
	encoded, _ := json.Marshal(ranges) // numbers cannot fail
	return string(encoded), indexes
}

// parseAhead decodes SearchResponse.Ahead. The indexes come from askAhead.
func parseAhead(text string, indexes []int) (results []aheadResult, err error) {
	if text == "" {
		return nil, nil
	}
	if json.Unmarshal([]byte(text), &results) != nil || len(results) != len(indexes) {
		return nil, fmt.Errorf("read the result of a search: want results for %d queues, got %.80q", len(indexes), text)
	}
	for i, index := range indexes {
		results[i].index = index
	}
	return results, nil
}

// acceptAheadLocked moves the later spans behind the messages that a step has searched ahead.
func (c *scan) acceptAheadLocked(results []aheadResult) {
	for _, r := range results {
		span := &c.spans[r.index]
		span.First += r.Searched
		c.ahead[span.QueueID] = aheadPlace{span.First, r.Stopped}
		c.search.report.addSearched(&protocol.SearchResponse{Searched: r.Searched, Oldest: r.Oldest, Newest: r.Newest})
	}
	c.spans = slices.DeleteFunc(c.spans, func(span topicadmin.QueueSpan) bool { return span.Count() == 0 })
}

// placesAheadLocked returns the places of the later queues in which messages were searched.
func (c *scan) placesAheadLocked() (places cursor) {
	for _, id := range slices.Sorted(maps.Keys(c.ahead)) {
		if offset := c.ahead[id].offset; len(c.spans) > 0 && id > c.spans[0].QueueID && offset > 0 {
			places = append(places, topicadmin.Place{Broker: c.broker.Name, QueueID: id, Offset: offset})
		}
	}
	return places
}
