// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// ReadSegments is the request of a broker for messages that another broker of its group has moved to segments, or is
// about to. Goddard only.
const ReadSegments int32 = 901410

// ReadSegmentsHeader is the header of READ_SEGMENTS (901410). The body of the response has the records from the queue
// offset Offset on. The last ones may lie behind End.
type ReadSegmentsHeader struct {
	Topic   string `header:"topic,required"`
	QueueID int32  `header:"queueId"`
	Range   int64  `header:"range"` // is the id of the queue's range in the catalog of segments
	Offset  int64  `header:"offset"`
	End     int64  `header:"end"`
}

// ReadSegmentsResponse is the header of the response to READ_SEGMENTS.
type ReadSegmentsResponse struct {
	// Next is where to continue. Messages below it that the body lacks are lost or no longer wanted.
	Next int64 `header:"next"`
	// Lacks is true if this broker has no message below Next, although another one may have them.
	Lacks bool `header:"lacks"`
}

// AskForRoom is the request with which a replica or a mirror asks its master to give up the expired messages that
// nobody seems to want. Only Goddard has it.
const AskForRoom int32 = 901411

// AskForRoomHeader is the header of ASK_FOR_ROOM (901411).
type AskForRoomHeader struct {
	Bytes int64 `header:"bytes,required"` // is how much room the sender lacks
}
