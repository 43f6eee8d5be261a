// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "github.com/goddard-mq/goddard/internal/wire/header"

// QueryOffsetHeader is the header of QUERY_CONSUMER_OFFSET (14).
type QueryOffsetHeader struct {
	ConsumerGroup     []byte
	Topic             []byte
	QueueID           int32
	SetZeroIfNotFound bool // default true
	// NoChoice asks for the start of a topic's first group although SetZeroIfNotFound is false. Goddard only.
	NoChoice bool
}

// Decode reads the fields, which the slices alias. The error is a *header.FieldError.
func (h *QueryOffsetHeader) Decode(f header.Fields) error {
	*h = QueryOffsetHeader{SetZeroIfNotFound: true}
	var r fieldReader
	queue := false
	for i := range f {
		v := f[i].Value
		switch r.field = ""; string(f[i].Key) {
		case "consumerGroup":
			h.ConsumerGroup = v
		case "topic":
			h.Topic = v
		case "queueId":
			r.field, queue = "queueId", true
			h.QueueID = r.int32(v)
		case "setZeroIfNotFound":
			h.SetZeroIfNotFound = r.bool(v)
		case "goddardNoChoice":
			h.NoChoice = r.bool(v)
		}
	}
	requireNames(&r, h.ConsumerGroup, h.Topic)
	if !queue {
		r.missing("queueId")
	}
	return r.failed()
}

func requireNames(r *fieldReader, group, topic []byte) {
	if group == nil {
		r.missing("consumerGroup")
	}
	if topic == nil {
		r.missing("topic")
	}
}

// UpdateOffsetHeader is the header of UPDATE_CONSUMER_OFFSET (15). Decode accepts a request without queue or offset; the
// handler returns RocketMQ's error for it.
type UpdateOffsetHeader struct {
	ConsumerGroup []byte
	Topic         []byte
	QueueID       int32
	CommitOffset  int64
	HasQueueID    bool
	HasOffset     bool
	Kept          bool  // see KeptOffsetHeader
	Generation    int64 // likewise
}

// Decode reads the fields, which the slices alias. The error is a *header.FieldError.
func (h *UpdateOffsetHeader) Decode(f header.Fields) error {
	*h = UpdateOffsetHeader{}
	var r fieldReader
	for i := range f {
		v := f[i].Value
		switch r.field = ""; string(f[i].Key) {
		case "consumerGroup":
			h.ConsumerGroup = v
		case "topic":
			h.Topic = v
		case "queueId":
			r.field, h.HasQueueID = "queueId", true
			h.QueueID = r.int32(v)
		case "commitOffset":
			r.field, h.HasOffset = "commitOffset", true
			h.CommitOffset = r.int64(v)
		case "kept":
			h.Kept = string(v) == "true"
		case "createdAtLogOffset":
			r.field = "createdAtLogOffset"
			h.Generation = r.int64(v)
		}
	}
	requireNames(&r, h.ConsumerGroup, h.Topic)
	return r.failed()
}

// EncodeFields writes the request, for clients.
func (h *UpdateOffsetHeader) EncodeFields(w header.Writer) {
	w.Bytes("consumerGroup", h.ConsumerGroup)
	w.Bytes("topic", h.Topic)
	w.Int32("queueId", h.QueueID)
	w.Int64("commitOffset", h.CommitOffset)
}

// EncodeFields writes the request, for clients.
func (h *QueryOffsetHeader) EncodeFields(w header.Writer) {
	w.Bytes("consumerGroup", h.ConsumerGroup)
	w.Bytes("topic", h.Topic)
	w.Int32("queueId", h.QueueID)
	w.Bool("setZeroIfNotFound", h.SetZeroIfNotFound)
	if h.NoChoice {
		w.Bool("goddardNoChoice", true)
	}
}

// QueueHeader is the header of GET_MAX_OFFSET (30), GET_MIN_OFFSET (31) and GET_EARLIEST_MSG_STORETIME (32).
type QueueHeader struct {
	Topic   string `header:"topic,required"`
	QueueID int32  `header:"queueId,required"`
}

// SearchOffsetHeader is the header of SEARCH_OFFSET_BY_TIMESTAMP (29).
type SearchOffsetHeader struct {
	Topic        string `header:"topic,required"`
	QueueID      int32  `header:"queueId,required"`
	Timestamp    int64  `header:"timestamp,required"` // ms
	BoundaryType string `header:"boundaryType"`       // "upper": last message at or before the time; else the first at or after
}

// OffsetResponse is the header of the response to 14, 29, 30 and 31.
type OffsetResponse struct{ Offset int64 }

var _ header.Encoder = OffsetResponse{}

// EncodeFields writes the response.
func (a OffsetResponse) EncodeFields(w header.Writer) { w.Int64("offset", a.Offset) }

// TimestampResponse is the header of the response to GET_EARLIEST_MSG_STORETIME (32).
type TimestampResponse struct {
	Timestamp int64 `header:"timestamp"` // ms
}

// ResetOffsetHeader is the header of INVOKE_BROKER_TO_RESET_OFFSET (222), admin to broker, and of
// RESET_CONSUMER_CLIENT_OFFSET (220), broker to consumer.
type ResetOffsetHeader struct {
	Topic     string `header:"topic,required"`
	Group     string `header:"group,required"`
	Timestamp int64  `header:"timestamp,required"` // ms; < 0: the end of each queue
	IsForce   bool   `header:"isForce,required"`   // reset also to a larger offset than the current one
	QueueID   *int32 `header:"queueId"`            // < 0 or nil: all queues
	Offset    *int64 `header:"offset"`             // with QueueID: replaces Timestamp
	// Notify also sends the offsets to the members (220), which otherwise get them with their next pull. Goddard only.
	Notify bool `header:"notifyMembers,omitempty"`
	// RequestID identifies the reset, so that a repeated request does not move the offsets again. Goddard only.
	RequestID int64 `header:"resetId,omitempty"`
	// ConfirmOnly makes the request fail unless the broker already has the reset with RequestID. Goddard only.
	ConfirmOnly bool `header:"confirmOnly,omitempty"`
}

// ResetOffsetBody is the response to 222 and the body of 220: new offsets by queue.
type ResetOffsetBody struct {
	OffsetTable map[MessageQueue]int64 `json:"offsetTable"`
}

// ResetOffsetList is the ResetOffsetBody for C++ clients (RocketMQ: ResetOffsetBodyForC).
type ResetOffsetList struct {
	OffsetTable []QueueOffset `json:"offsetTable"`
}

// QueueOffset is an entry of a ResetOffsetList.
type QueueOffset struct {
	BrokerName string `json:"brokerName"`
	Offset     int64  `json:"offset"`
	QueueID    int32  `json:"queueId"`
	Topic      string `json:"topic"`
}

// CloneOffsetHeader is the header of CLONE_GROUP_OFFSET (314).
type CloneOffsetHeader struct {
	SrcGroup  string `header:"srcGroup,required"`
	DestGroup string `header:"destGroup,required"`
	Topic     string `header:"topic"`
	Offline   bool   `header:"offline"` // include topics without a current subscription of the source group
}

// CorrectionOffsetHeader is the header of QUERY_CORRECTION_OFFSET (308).
type CorrectionOffsetHeader struct {
	Topic        string `header:"topic,required"`
	CompareGroup string `header:"compareGroup,required"`
	FilterGroups string `header:"filterGroups"` // groups to ignore, separated by commas
}

// CorrectionOffsets is the response to QUERY_CORRECTION_OFFSET (308): the smallest offset of the groups by
// queue, or math.MaxInt64 where CompareGroup is behind all of them.
type CorrectionOffsets struct {
	CorrectionOffsets map[int32]int64 `json:"correctionOffsets"`
}

// ConsumerOffsets is the response to GET_ALL_CONSUMER_OFFSET (43): offsets by topic@group and queue.
type ConsumerOffsets struct {
	DataVersion     DataVersion                `json:"dataVersion"`
	GroupTopicMap   map[string][]string        `json:"groupTopicMap"`
	OffsetTable     map[string]map[int32]int64 `json:"offsetTable"`
	PullOffsetTable map[string]map[int32]int64 `json:"pullOffsetTable"`
}
