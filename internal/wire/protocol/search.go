// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// SearchRequest is the header of SEARCH_MESSAGES (900205, Goddard only), which runs one step of a search in one queue.
// The body of the request holds the conditions, as package match encodes them.
type SearchRequest struct {
	Topic   string `header:"topic,required"`
	QueueID int32  `header:"queueId,required"`
	// Offset is the queue offset of the first message to search, and End is the offset behind the last message.
	Offset int64 `header:"queueOffset,required"`
	End    int64 `header:"endOffset,required"`
	// MaxMatches ends the step after this number of matching records. 0 means no limit.
	MaxMatches int64 `header:"maxNum"`
	// Ahead is empty, or a JSON list of SearchAhead for the queues that the client will search next.
	Ahead string `header:"ahead,omitempty"`
}

// MaxSearchAhead is the maximum length of the list in SearchRequest.Ahead.
const MaxSearchAhead = 31

// SearchAhead is a range of offsets in another queue of the topic. A step reads it together with its own queue, in the
// order of the log, but only up to the first match or gap.
type SearchAhead struct {
	QueueID int32 `json:"queueId"`
	Offset  int64 `json:"offset"`
	End     int64 `json:"end"`
}

// SearchedAhead is the result for a SearchAhead.
type SearchedAhead struct {
	// Searched is the number of messages at the beginning of the range that do not match. Oldest and Newest are the
	// store times of the first and the last of them, in Unix milliseconds.
	Searched int64 `json:"searched"`
	Oldest   int64 `json:"oldest"`
	Newest   int64 `json:"newest"`
	// Stopped is true if only a step in this queue can search any further.
	Stopped bool `json:"stopped"`
}

// SearchResponse is the header of the response to SEARCH_MESSAGES. The body holds the matching records as they are
// stored. A batch that is stored as one record is returned whole if any of its messages matches.
type SearchResponse struct {
	Next     int64 `header:"nextOffset,required"` // the first queue offset that the step has not searched
	Searched int64 `header:"searched"`            // the number of messages that were compared with the conditions
	// Oldest and Newest are the store times of the first and the last searched message, in Unix milliseconds.
	Oldest int64 `header:"oldest"`
	Newest int64 `header:"newest"`
	// Gap, unless it is empty, is the reason why the offsets from Next up to GapEnd cannot be searched. Detail may hold
	// the text of an error.
	Gap    string `header:"gap"`
	GapEnd int64  `header:"gapEnd"`
	Detail string `header:"detail"`
	// Seen is the match.Seen of this step.
	Seen int64 `header:"seen"`
	// Ahead is a JSON list with a SearchedAhead for each element of SearchRequest.Ahead.
	Ahead string `header:"ahead,omitempty"`
}

// These are the values of SearchResponse.Gap.
const (
	GapRemoved     = "removed"     // the messages have expired or were purged
	GapMissing     = "missing"     // the queue ends before the requested offsets, for example after a failover
	GapDamaged     = "damaged"     // the store has skipped the messages, because they are damaged or lost
	GapUndecodable = "undecodable" // the body cannot be decompressed, or a batch cannot be split
	GapUnavailable = "unavailable" // reading has failed, and may succeed later
)

// Count adds searched messages with a store time in Unix milliseconds to the response.
func (r *SearchResponse) Count(messages, stored int64) {
	if r.Searched == 0 {
		r.Oldest = stored
	}
	r.Newest = stored
	r.Searched += messages
}

// SetGap records that the offsets from r.Next up to end cannot be searched. The cause may be nil.
func (r *SearchResponse) SetGap(reason string, end int64, cause error) {
	r.Gap = reason
	r.GapEnd = end
	if cause != nil {
		r.Detail = cause.Error()
	}
}
