// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagesearch

import (
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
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
	i := strings.LastIndexByte(text, separator)
	if i <= 0 {
		return "", 0, false
	}
	n, err := strconv.ParseUint(text[i+1:], 10, bits)
	return text[:i], int64(n), err == nil
}

// cursor holds the next place to search for each unfinished broker group. The queues of a group are searched in the
// order of their numbers, so the size of a cursor does not depend on the number of queues.
type cursor []topicadmin.Place

// String returns the places, separated by commas.
func (c cursor) String() string {
	texts := make([]string, len(c))
	for i, place := range c {
		texts[i] = place.String()
	}
	return strings.Join(texts, ",")
}

// maxCursorPlaces limits the broker groups in a cursor.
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
