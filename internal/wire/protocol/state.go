// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// ActAsMasterHeader is the header of ACT_AS_MASTER (900011, Goddard only). A slave that acts as the master registers with its id, so that
// clients send to it, and forwards what only the master can do. When it no longer acts as the master, it forwards until it restarts, because
// clients may still have its address.
type ActAsMasterHeader struct {
	Acting bool `header:"acting"`
}

// GetStateHeader is the header of GET_STATE (900010, Goddard only). A slave sends it to its master before it copies the tables. From
// then on, the master writes all changes to its log.
type GetStateHeader struct {
	// Committed: the response is sent when everything that the master has written is committed.
	Committed bool `header:"committed"`
	// After is the value of Next in the previous response.
	After string `header:"after,omitempty"`
	// Table is the kind of the state records of the requested table. "": the queue locks.
	Table string `header:"table,omitempty"`
}

// GetStateResponse is the header of the response to GET_STATE. The body has a part of the requested table.
type GetStateResponse struct {
	// Table is that of the request. It is "" if the master does not have that table: then the body has queue locks.
	Table string `header:"table,omitempty"`
	// Recorder identifies the process that writes the changes. If a slave has the tables and gets all records of the same process, it
	// need not copy them again.
	Recorder string `header:"recorder"`
	// LogOffset is a physical offset. Tables that are read after the response contain the changes that are in the log before it.
	LogOffset int64  `header:"logOffset"`
	Next      string `header:"next,omitempty"` // the table does not fit into one response: another request gets what follows
}

// KeptOffsetHeader is the header of UPDATE_CONSUMER_OFFSET (15) when a slave sends offsets that were committed there.
type KeptOffsetHeader struct {
	ConsumerGroup string `header:"consumerGroup"`
	Topic         string `header:"topic"`
	QueueID       int32  `header:"queueId"`
	CommitOffset  int64  `header:"commitOffset"`
	Kept          bool   `header:"kept"`               // a higher offset at the master stays; Goddard only
	Generation    int64  `header:"createdAtLogOffset"` // at the slave: where in the log the topic was created, the offsets reset or the group deleted; Goddard only
}

// AllOffsetsHeader is the header of GET_ALL_CONSUMER_OFFSET (43).
type AllOffsetsHeader struct {
	Complete *bool `header:"complete"` // the response also has what Java brokers do not know, such as pending resets; Goddard only
	// After, with Complete, is the value of Next in the previous response. Goddard only.
	After string `header:"after,omitempty"`
}

// AllOffsetsResponse is the header of the response to GET_ALL_CONSUMER_OFFSET (43) with Complete.
type AllOffsetsResponse struct {
	Next string `header:"next,omitempty"` // the offsets do not fit into one response: another request gets those that follow
}

// FieldForwarded is in the header of a response that a broker has fetched from the master of its group. The client's route is outdated.
// Goddard only.
const FieldForwarded = "goddardForwarded"
