// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagesearch

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/match"
)

// queue identifies a queue of the searched topic.
type queue struct {
	broker string
	id     int32
}

// parseQueue parses BROKER:NUMBER.
func parseQueue(text string) (queue, bool) {
	broker, id, ok := cutNumber(text, ':', 31)
	return queue{broker, int32(id)}, ok
}

// cutNumber splits text at the last separator, which a number without a sign must follow.
func cutNumber(text string, separator byte, bits int) (before string, number int64, ok bool) {
	before, digits, _ := strings.CutLast(text, string(separator))
	if before == "" || digits == "" {
		return "", 0, false
	}
	n, err := strconv.ParseUint(digits, 10, bits)
	return before, int64(n), err == nil
}

// cursor holds the next place to search for each unfinished broker group. The queues of a group are searched in the
// order of their numbers, so the first place of a group is enough to continue.
//
// Further places of a group say how far its later queues were searched ahead. No message before such a place matches.
// So if the place is left out, these messages are only searched and counted again.
type cursor []topicadmin.Place

// String returns the places, separated by commas.
func (c cursor) String() string {
	texts := make([]string, len(c))
	for i, place := range c {
		texts[i] = place.String()
	}
	return strings.Join(texts, ",")
}

// maxAheadPlaces is the length up to which a cursor takes places that were searched ahead. A cursor must fit in a URL.
const maxAheadPlaces = 128

// withAhead adds as many places as fit.
func (c cursor) withAhead(places cursor) cursor {
	room := max(maxAheadPlaces-len(c), 0)
	return append(c, places[:min(len(places), room)]...)
}

// maxCursorPlaces limits the places in a cursor.
const maxCursorPlaces = 1024

// parseCursor reverses cursor.String. It returns nil for an empty text.
func parseCursor(text string) (cursor, error) {
	if text == "" {
		return nil, nil
	}
	var c cursor
	for part := range strings.SplitSeq(text, ",") {
		name, offset, hasOffset := cutNumber(part, '@', 63)
		q, hasQueue := parseQueue(name)
		if !hasOffset || !hasQueue || len(c) == maxCursorPlaces {
			return nil, admin.Invalid("invalid cursor %.80q: pass the cursor of an earlier search unchanged", text)
		}
		c = append(c, topicadmin.Place{Broker: q.broker, QueueID: q.id, Offset: offset})
	}
	return c, nil
}

// start returns where the search of a broker group begins, or false if that group is finished.
func (c cursor) start(broker string) (topicadmin.Place, bool) {
	i := slices.IndexFunc(c, func(p topicadmin.Place) bool { return p.Broker == broker })
	if i < 0 {
		return topicadmin.Place{}, c == nil
	}
	return c[i], true
}

// seenQueue marks a last place whose offset holds a match.Seen. That place repeats the name of a broker.
const seenQueue = math.MaxInt32

// withSeen adds what a search without a match has seen. The cursor must not be empty.
func (c cursor) withSeen(seen match.Seen) cursor {
	return append(c, topicadmin.Place{Broker: c[0].Broker, QueueID: seenQueue, Offset: int64(seen)})
}

// cutSeen reverses withSeen. It reports false if it is unknown what the earlier parts of the search have seen.
func (c cursor) cutSeen() (cursor, match.Seen, bool) {
	if last := len(c) - 1; last > 0 && c[last].QueueID == seenQueue {
		return c[:last], match.Seen(c[last].Offset), true
	}
	return c, 0, c == nil
}
