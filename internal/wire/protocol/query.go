// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// UniqueKeyQuery is the extension field of QUERY_MESSAGE that is "true" if the key is a UNIQ_KEY.
const UniqueKeyQuery = "_UNIQUE_KEY_QUERY"

// QueryRequest is the header of QUERY_MESSAGE (12) (RocketMQ: QueryMessageRequestHeader). The body of the response is the
// concatenated records.
type QueryRequest struct {
	Topic          string `header:"topic,required"`
	Key            string `header:"key,required"`
	MaxNum         int32  `header:"maxNum,required"`
	BeginTimestamp int64  `header:"beginTimestamp,required"` // ms, inclusive
	EndTimestamp   int64  `header:"endTimestamp,required"`   // ms, inclusive
	IndexType      string `header:"indexType,omitempty"`     // K: keys, U: unique key, T: tags; since 5.5
	LastKey        string `header:"lastKey,omitempty"`
	UniqueKey      bool   `header:"_UNIQUE_KEY_QUERY"`
	// Before limits the query to messages before a physical offset, so that a long result can be read in parts. Goddard only.
	Before *int64 `header:"beforeOffset"`
}

// QueryResponse is the header of the response to QUERY_MESSAGE (12): the last message in the index.
type QueryResponse struct {
	IndexLastUpdateTimestamp int64 `header:"indexLastUpdateTimestamp,required"` // ms
	IndexLastUpdateOffset    int64 `header:"indexLastUpdatePhyoffset,required"`
	// More reports whether older messages may have the key, too. It is set if the request has Before. Goddard only.
	More *bool `header:"more"`
}

// QueryAllTopicsRequest is the header of QUERY_ALL_TOPICS (900005, Goddard only), which returns the messages with a key in all topics except
// system topics. The body of the response is the concatenated records.
type QueryAllTopicsRequest struct {
	Key            string `header:"key,required"`
	MaxNum         int32  `header:"maxNum,required"`         // messages of each topic
	BeginTimestamp int64  `header:"beginTimestamp,required"` // ms, inclusive
	EndTimestamp   int64  `header:"endTimestamp,required"`   // ms, inclusive
}

// QueryAllTopicsResponse is the header of the response to QUERY_ALL_TOPICS (900005).
type QueryAllTopicsResponse struct {
	Topics   int32 `header:"topics,required"`   // of the broker
	Searched int32 `header:"searched,required"` // fewer than Topics if the time or the size of the response was used up
	More     bool  `header:"more,omitempty"`    // older messages may have the key, too
}

// ViewRequest is the header of VIEW_MESSAGE_BY_ID (33) (RocketMQ: ViewMessageRequestHeader). The body of the response is the
// record.
type ViewRequest struct {
	Offset int64  `header:"offset,required"` // in the commit log
	Topic  string `header:"topic"`
	// Conclusive lets only a master say that there is no such message. Another broker may not have copied it yet, and
	// answers SERVICE_NOT_AVAILABLE. RocketMQ has no such field.
	Conclusive bool `header:"conclusive,omitempty"`
}
