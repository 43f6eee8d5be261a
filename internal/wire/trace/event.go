// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package trace

import "strconv"

// Kind is the kind of an event (RocketMQ: TraceType).
type Kind string

// Kinds of events.
const (
	Pub            Kind = "Pub"            // a message was sent
	SubBefore      Kind = "SubBefore"      // a consumer starts to process a message
	SubAfter       Kind = "SubAfter"       // a consumer has processed a message
	EndTransaction Kind = "EndTransaction" // a transaction was committed or rolled back
	Recall         Kind = "Recall"         // a delayed message was recalled
)

// MessageType is the type of a message (RocketMQ: MessageType).
type MessageType int32

// Message types.
const (
	Normal      MessageType = 0
	Half        MessageType = 1 // part of a transaction that has not ended
	Transaction MessageType = 2 // part of a transaction that has ended
	Delay       MessageType = 3
	Order       MessageType = 4
)

var typeNames = [...]string{"normal", "half", "transaction", "delay", "order"}

// String returns the name of the type.
func (t MessageType) String() string {
	if t >= 0 && int(t) < len(typeNames) {
		return typeNames[t]
	}
	return "type " + strconv.Itoa(int(t))
}

// ReturnCode is the result of a message handler (RocketMQ: ConsumeReturnType).
type ReturnCode int32

// Return codes.
const (
	Succeeded    ReturnCode = 0
	TimedOut     ReturnCode = 1
	Threw        ReturnCode = 2
	ReturnedNull ReturnCode = 3
	Failed       ReturnCode = 4
)

var returnNames = [...]string{"success", "timeout", "exception", "returned null", "failed"}

// String returns the name of the code.
func (c ReturnCode) String() string {
	if c >= 0 && int(c) < len(returnNames) {
		return returnNames[c]
	}
	return "code " + strconv.Itoa(int(c))
}

// Event is a trace event. The kind, and the version of the client, determine which fields are set.
type Event struct {
	Kind   Kind
	Time   int64  // ms, clock of the client; 0 in SubAfter of old clients
	Region string // not in SubAfter
	Group  string // producer or consumer group; "" in SubAfter of old clients
	Topic  string // not in SubBefore and SubAfter

	MessageID string // unique id
	Tags      string // Pub, EndTransaction
	Keys      string // separated by spaces; not in Recall
	StoreHost string // broker that stores the message; Pub, EndTransaction
	Cost      int64  // ms; Pub, SubAfter

	Success    bool // Pub, SubAfter, Recall
	HasSuccess bool // false for a Pub with an unknown number of fields

	Type     MessageType // Pub, EndTransaction
	Bytes    int64       // of the body; Pub
	OffsetID string      // Pub

	RequestID  string     // identical in a SubBefore and its SubAfter
	Retries    int32      // number of previous attempts; SubBefore
	ReturnCode ReturnCode // SubAfter
	HasCode    bool       // false for SubAfter of the oldest clients

	TransactionID string // EndTransaction
	State         string // COMMIT_MESSAGE, ROLLBACK_MESSAGE, UNKNOW; EndTransaction
	FromCheck     bool   // the broker had asked for the state; EndTransaction

	ClientHost string // host:port; only Go clients set it. For others use the born host of the trace message
}
