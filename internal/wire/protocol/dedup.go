// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Deduplication of sends. Goddard only.

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// Attributes of a topic with a deduplication window.
const (
	AttrDedupWindow = "dedup.window" // see ParseDedupWindow
	AttrDedupBy     = "dedup.by"     // DedupByID or DedupByKey
)

// Values of AttrDedupBy.
const (
	DedupByID  = "id"
	DedupByKey = "key"
)

// Values of the property CLUSTER with which a message is sent again on purpose. Any other value counts as ResendAlways: the sender has read the
// message from a broker. Brokers replace the value, except in batches.
const (
	ResendAlways = "resend"        // the message is never a duplicate
	ResendNewID  = "resend-new-id" // the message has a new id, and is a duplicate only of an earlier attempt with that id
)

// Limits of a deduplication window.
const (
	MinDedupWindow = time.Second
	MaxDedupWindow = 7 * 24 * time.Hour
)

// Dedup is the deduplication window of a topic. The zero value is none.
type Dedup struct {
	Window time.Duration
	ByKey  bool
}

// DedupOf returns the window that the attributes of a topic describe. An invalid length is no window.
func DedupOf(attributes map[string]string) Dedup {
	text, ok := attributes[AttrDedupWindow]
	if !ok {
		return Dedup{}
	}
	window, err := ParseDedupWindow(text)
	if err != nil || window == 0 {
		return Dedup{}
	}
	return Dedup{Window: window, ByKey: attributes[AttrDedupBy] == DedupByKey}
}

// ParseDedupWindow parses the value of AttrDedupWindow. 0 is no window.
func ParseDedupWindow(text string) (time.Duration, error) {
	const longest = 32 // zeros before the number would be kept, however many
	d, err := textvalue.Duration(text)
	if err != nil || len(text) > longest || d != 0 && (d < MinDedupWindow || d > MaxDedupWindow) {
		return 0, fmt.Errorf("the deduplication window is %.32q: want a duration from 1s to 7d, such as 10m, or 0 for none", text)
	}
	return d, nil
}

// DedupWindowText returns the length of a window without zeros at its end: 10m.
func DedupWindowText(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// CanDedup reports whether a topic can have a window. Retries, dead letters and the topics of the system repeat ids and keys on purpose.
func CanDedup(topic string) bool {
	return !IsRetryTopic(topic) && !IsDeadLetterTopic(topic) && !IsSystemTopic(topic)
}

// On reports whether there is a window.
func (d Dedup) On() bool { return d.Window > 0 }

// By returns the value of AttrDedupBy.
func (d Dedup) By() string {
	if d.ByKey {
		return DedupByKey
	}
	return DedupByID
}

// DedupStatus is the state of the window of a topic at one broker.
type DedupStatus struct {
	By              string `json:"by"`
	Duplicates      int64  `json:"duplicates"`      // messages that were not stored, since the broker was opened
	EffectiveMillis int64  `json:"effectiveMillis"` // less than WindowMillis after the window has shrunk
	IDs             int64  `json:"ids"`             // in memory
	Shrinks         int64  `json:"shrinks"`         // how often ids were forgotten early
	WindowMillis    int64  `json:"windowMillis"`
}

// Bits of QueueData.TopicSysFlag by which clients learn of a window. Name servers pass them on, and RocketMQ's clients ignore them.
const (
	RouteFlagDedup      int32 = 1 << 16
	RouteFlagDedupByKey int32 = 1 << 17
)

// RouteFlags returns the flags that a broker registers for a topic with this window and these flags of its own.
func (d Dedup) RouteFlags(own int32) int32 {
	own &^= RouteFlagDedup | RouteFlagDedupByKey
	switch {
	case !d.On():
		return own
	case d.ByKey:
		return own | RouteFlagDedup | RouteFlagDedupByKey
	}
	return own | RouteFlagDedup
}

// SentPlace is the place of one message of a send that contained duplicates: see SendResponse.Duplicates.
type SentPlace struct {
	QueueID     int32
	QueueOffset int64
	FirstID     string // of a duplicate: UNIQ_KEY of the message that was stored first, if it has one
	Duplicate   bool
}

// AppendSentPlace appends a place to a list. The places are separated by commas, and are QUEUE:OFFSET for a new message, and
// QUEUE:OFFSET:ID for a duplicate. The id is escaped as in the query of a URL.
func AppendSentPlace(list []byte, p SentPlace) []byte {
	if len(list) > 0 {
		list = append(list, ',')
	}
	list = append(strconv.AppendInt(list, int64(p.QueueID), 10), ':')
	list = strconv.AppendInt(list, p.QueueOffset, 10)
	if p.Duplicate {
		list = append(append(list, ':'), url.QueryEscape(p.FirstID)...)
	}
	return list
}

// ParseSentPlaces parses a list of AppendSentPlace.
func ParseSentPlaces(list string) ([]SentPlace, error) {
	if list == "" {
		return nil, nil
	}
	var places []SentPlace
	for text := range strings.SplitSeq(list, ",") {
		queueText, rest, _ := strings.Cut(text, ":")
		offsetText, escaped, duplicate := strings.Cut(rest, ":")
		queue, queueErr := strconv.ParseInt(queueText, 10, 32)
		offset, offsetErr := strconv.ParseInt(offsetText, 10, 64)
		id, idErr := url.QueryUnescape(escaped)
		if queueErr != nil || offsetErr != nil || idErr != nil {
			return nil, fmt.Errorf("place %.64q of a duplicate is not QUEUE:OFFSET[:ID]", text)
		}
		places = append(places, SentPlace{QueueID: int32(queue), QueueOffset: offset, FirstID: id, Duplicate: duplicate})
	}
	return places, nil
}
