// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// MaxPopMessages is the largest number of messages that one POP request may ask for.
const MaxPopMessages = 32

// AnyQueue is the queue id of a POP request that reads all queues of a topic.
const AnyQueue int32 = -1

// Values of PopHeader.InitMode: where a group starts in a queue for which it has no offset.
const (
	PopFromMin int32 = 0
	PopFromMax int32 = 1
)

// PopHeader is the header of POP_MESSAGE (200050). Like all requests of POP, it needs a frame with a JSON header: the code
// does not fit into a binary header.
type PopHeader struct {
	ConsumerGroup string `header:"consumerGroup,required"`
	Topic         string `header:"topic,required"`
	QueueID       int32  `header:"queueId,required"` // or AnyQueue
	MaxMessages   int32  `header:"maxMsgNums,required"`
	InvisibleTime int64  `header:"invisibleTime,required"` // ms
	PollTime      int64  `header:"pollTime,required"`      // ms to wait for a message, from BornTime
	BornTime      int64  `header:"bornTime"`               // ms; 0: when the request arrives
	InitMode      int32  `header:"initMode,required"`
	ExpType       string `header:"expType,omitempty"`
	Exp           string `header:"exp,omitempty"`
	Order         bool   `header:"order"`
	AttemptID     string `header:"attemptId,omitempty"`  // an ordered pop with the same id gets the same messages again
	ClientAddr    string `header:"clientAddr,omitempty"` // Goddard only: ip:port of the client behind a proxy, for traces
	// ChoseEnd says that the application has chosen PopFromMax, which otherwise counts as no choice. Goddard only.
	ChoseEnd bool `header:"goddardChoseEnd,omitempty"`
	// OneKey limits the response to the messages of one key, if the group orders by key. Goddard only.
	OneKey bool `header:"oneKey,omitempty"`
	// RetriesOnly reads only the retry topics of POP, for a group that now pulls the topic itself. Goddard only.
	RetriesOnly bool `header:"retriesOnly,omitempty"`
	// MaxBytes, if positive, limits the size of the stored messages in the response, also of the first: see PopResponse.NeedBytes. Goddard only.
	MaxBytes int32 `header:"maxBytes,omitempty"`
	MemberFields

	// StoredTopics is not sent. The broker sets it for a client that needs retries under the name of their retry topic.
	StoredTopics bool `header:"-"`
}

// PopResponse is the header of the response to POP_MESSAGE and PEEK_MESSAGE. The body holds the stored messages.
// SetHandles writes the three lists, and Handle reads them.
type PopResponse struct {
	PopTime         int64  `header:"popTime"`       // ms
	InvisibleTime   int64  `header:"invisibleTime"` // ms
	ReviveQueue     int32  `header:"reviveQid"`     // OrderedReviveQueue for an ordered pop
	Rest            int64  `header:"restNum"`       // messages that wait in the queues
	StartOffsetInfo string `header:"startOffsetInfo,omitempty"`
	MsgOffsetInfo   string `header:"msgOffsetInfo,omitempty"`
	OrderCountInfo  string `header:"orderCountInfo,omitempty"`
	// NeedBytes is the size of the next message if that exceeds PopHeader.MaxBytes, so that nothing was leased. Goddard only.
	NeedBytes int32 `header:"needBytes,omitempty"`
}

// PeekHeader is the header of PEEK_MESSAGE (200052).
type PeekHeader struct {
	ConsumerGroup string `header:"consumerGroup,required"`
	Topic         string `header:"topic,required"`
	QueueID       int32  `header:"queueId,required"`
	MaxMessages   int32  `header:"maxMsgNums,required"`
}

// AckHeader is the header of ACK_MESSAGE (200051).
type AckHeader struct {
	ConsumerGroup string `header:"consumerGroup,required"`
	Topic         string `header:"topic,required"` // the topic that stores the message: ReceiptHandle.StoredTopic
	QueueID       int32  `header:"queueId,required"`
	ExtraInfo     string `header:"extraInfo,required"` // the text of the ReceiptHandle
	Offset        int64  `header:"offset,required"`
	LiteTopic     string `header:"liteTopic,omitempty"`
	Failed        bool   `header:"failed,omitempty"` // Goddard only: the message has become a dead letter, for traces
	Strict        bool   `header:"strict,omitempty"` // Goddard only: an ack that ends no lease is an error
}

// ChangeInvisibleHeader is the header of CHANGE_MESSAGE_INVISIBLETIME (200053).
type ChangeInvisibleHeader struct {
	AckHeader
	InvisibleTime int64 `header:"invisibleTime,required"` // ms from now
	Suspend       bool  `header:"suspend"`                // the next delivery does not count as another attempt
	KeepHandle    bool  `header:"keepHandle,omitempty"`   // Goddard only: the handle in the request stays valid
	// Holder is the id of the push consumer that has the message. The broker stores it until the lease changes again. Goddard only.
	Holder string `header:"holder,omitempty"`
	// Retry is true if InvisibleTime is a default delay before a retry, see QuickRetriesKey. Goddard only.
	Retry bool `header:"retry,omitempty"`
}

// ChangeInvisibleResponse is the header of the response. Its fields replace those of the receipt handle.
type ChangeInvisibleResponse struct {
	PopTime       int64 `header:"popTime,required"`
	InvisibleTime int64 `header:"invisibleTime,required"`
	ReviveQueue   int32 `header:"reviveQid,required"`
}

// BatchAckBody is the body of BATCH_ACK_MESSAGE (200151).
type BatchAckBody struct {
	Acks       []BatchAck `json:"acks"`
	BrokerName string     `json:"brokerName,omitempty"`
	// Reported counts if Acks is empty. The body of the response then has a byte for each message: AckEnded, or 0. A broker
	// that does not know this field answers NO_MESSAGE. Goddard only.
	Reported []BatchAck `json:"reportedAcks,omitempty"`
}

// AckEnded is the result for a message in BatchAckBody.Reported whose lease the request has ended.
const AckEnded = 1

// BatchAck acknowledges messages that one pop took from one queue.
type BatchAck struct {
	Bits          []byte `json:"b"` // bit n%8 of byte n/8: the message at StartOffset+n
	ConsumerGroup string `json:"c"`
	InvisibleTime int64  `json:"it"`
	PopTime       int64  `json:"pt"`
	QueueID       int32  `json:"q"`
	Retry         string `json:"r"` // a RetryMark as a digit
	ReviveQueue   int32  `json:"rq"`
	StartOffset   int64  `json:"so"`
	Topic         string `json:"t"` // the topic of the subscription, also for a retried message
}

// NotificationHeader is the header of NOTIFICATION (200054), which waits for messages without taking them.
type NotificationHeader struct {
	ConsumerGroup string `header:"consumerGroup,required"`
	Topic         string `header:"topic,required"`
	QueueID       int32  `header:"queueId,required"`
	PollTime      int64  `header:"pollTime,required"`
	BornTime      int64  `header:"bornTime"`
	Order         bool   `header:"order"`
	AttemptID     string `header:"attemptId,omitempty"`
	ExpType       string `header:"expType,omitempty"`
	Exp           string `header:"exp,omitempty"`
	// LiteClient is the id of a client for whose lite topics to wait. Topic is their parent then. Goddard only.
	LiteClient string `header:"liteClientId,omitempty"`
	// Start makes a group without offsets start in the queues, as a pop with PopFromMax does. Goddard only.
	Start      bool   `header:"startGroup,omitempty"`
	ClientAddr string `header:"clientAddr,omitempty"` // see PopHeader
	MemberFields
}

// NotificationResponse is the header of the response.
type NotificationResponse struct {
	HasMessage  bool `header:"hasMsg,required"`
	PollingFull bool `header:"pollingFull"`
}

// PollingInfoHeader is the header of POLLING_INFO (200055).
type PollingInfoHeader struct {
	ConsumerGroup string `header:"consumerGroup,required"`
	Topic         string `header:"topic,required"`
	QueueID       int32  `header:"queueId,required"`
}

// PollingInfoResponse is the header of the response.
type PollingInfoResponse struct {
	Waiting int32 `header:"pollingNum,required"`
}

// PopResult is the outcome of a pop, for callers in the process of the broker. Without messages, only the numbers of the
// response are set.
type PopResult struct {
	PopResponse                 // without its lists: see SetHandles
	Body        []byte          // stored messages; one from a retry topic has its original topic and the property POP_CK
	Messages    []PoppedMessage // one for each message in Body; the handles have physical offsets
	Throttled   bool            // there are no messages because of the rate of the group, or for lack of memory
}
