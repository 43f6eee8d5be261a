// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// GetDamagedLogHeader is the header of GET_DAMAGED_LOG (900012, Goddard only). A slave sends it to its master when it has received no valid
// record at the end of its log.
type GetDamagedLogHeader struct {
	Offset int64 `header:"offset"` // physical
}

// DamagedLog is the body of the response to GET_DAMAGED_LOG: a part of the master's log without a valid record.
type DamagedLog struct {
	Offset int64         `json:"offset"` // physical
	Data   []byte        `json:"data"`   // empty: the log of the master is good there
	Last   []LastMessage `json:"last"`   // of queues whose last message was in this part
}

// GetLogHeader is the header of GET_LOG (900013, Goddard only). A broker whose log is damaged sends it to the others of its group. The body
// of the response is a part of the log, which may be shorter. It is empty if the log does not have it, or has it from another master.
type GetLogHeader struct {
	Offset     int64 `header:"offset"` // physical
	Size       int64 `header:"size"`
	Epoch      int32 `header:"epoch"` // of the master that has written this part
	EpochStart int64 `header:"epochStart"`
}

// LastMessage is the last message of a queue.
type LastMessage struct {
	Topic          string `json:"topic"`
	QueueID        int32  `json:"queueId"`
	QueueOffset    int64  `json:"queueOffset"`
	PhysicalOffset int64  `json:"physicalOffset"`
	Size           int32  `json:"size"`
	TagsCode       int64  `json:"tagsCode"`
	Count          int32  `json:"count"`          // messages, in a batch queue
	StoreTimestamp int64  `json:"storeTimestamp"` // ms, in a batch queue
}
