// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "github.com/goddard-mq/goddard/internal/wire/header"

// SendRequest is the header of all send requests. SEND_MESSAGE (10) and SEND_REPLY_MESSAGE (324) use long field names;
// SEND_MESSAGE_V2 (310), SEND_BATCH_MESSAGE (320) and SEND_REPLY_MESSAGE_V2 (325) use single letters (RocketMQ:
// SendMessageRequestHeader, SendMessageRequestHeaderV2). With any code, the body is a client batch if Batch is set, and
// otherwise the body of the message.
//
// Byte slices alias the decoded fields. EncodeFields writes single letters; V1 returns an encoder for long names.
type SendRequest struct {
	ProducerGroup         []byte
	Topic                 []byte
	DefaultTopic          []byte // template for a topic that does not exist yet: TBW102
	DefaultTopicQueueNums int32  // number of queues of a topic that does not exist yet
	QueueID               int32  // < 0: the broker selects a queue
	SysFlag               int32
	BornTimestamp         int64 // ms
	Flag                  int32
	Properties            []byte
	ReconsumeTimes        int32
	UnitMode              bool
	MaxReconsumeTimes     int32
	HasMaxReconsumeTimes  bool
	Batch                 bool
	BrokerName            []byte // broker that the client expects
}

var _ header.Encoder = (*SendRequest)(nil)

// The fields of both forms, in the order of SendRequest.
var (
	sendNamesV1 = [...]string{
		"producerGroup", "topic", "defaultTopic", "defaultTopicQueueNums", "queueId", "sysFlag", "bornTimestamp", "flag",
		"properties", "reconsumeTimes", "unitMode", "maxReconsumeTimes", "batch", "bname",
	}
	sendNamesV2 = [...]string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m", "n"}
)

// sendRequired has a bit for each required field, which are the first eight.
const sendRequired = 1<<8 - 1

// DecodeV1 reads long names. The error is a *header.FieldError.
func (h *SendRequest) DecodeV1(f header.Fields) error {
	*h = SendRequest{}
	var r fieldReader
	seen := 0
	for i := range f {
		n := fieldIndex(sendNamesV1[:], f[i].Key)
		if n < 0 {
			continue
		}
		seen |= 1 << n
		r.field = sendNamesV1[n]
		h.set(&r, n, f[i].Value)
	}
	r.require(sendRequired, seen, sendNamesV1[:])
	return r.failed()
}

// DecodeV2 reads single letters. The error is a *header.FieldError with the long name.
func (h *SendRequest) DecodeV2(f header.Fields) error {
	*h = SendRequest{}
	var r fieldReader
	seen := 0
	for i := range f {
		k := f[i].Key
		if len(k) != 1 || k[0] < 'a' || k[0] > 'n' {
			continue
		}
		n := int(k[0] - 'a')
		seen |= 1 << n
		r.field = sendNamesV1[n]
		h.set(&r, n, f[i].Value)
	}
	r.require(sendRequired, seen, sendNamesV1[:])
	return r.failed()
}

func (h *SendRequest) set(r *fieldReader, n int, v []byte) {
	switch n {
	case 0:
		h.ProducerGroup = v
	case 1:
		h.Topic = v
	case 2:
		h.DefaultTopic = v
	case 3:
		h.DefaultTopicQueueNums = r.int32(v)
	case 4:
		h.QueueID = r.int32(v)
	case 5:
		h.SysFlag = r.int32(v)
	case 6:
		h.BornTimestamp = r.int64(v)
	case 7:
		h.Flag = r.int32(v)
	case 8:
		h.Properties = v
	case 9:
		h.ReconsumeTimes = r.int32(v)
	case 10:
		h.UnitMode = r.bool(v)
	case 11:
		h.MaxReconsumeTimes, h.HasMaxReconsumeTimes = r.int32(v), true
	case 12:
		h.Batch = r.bool(v)
	case 13:
		h.BrokerName = v
	}
}

// EncodeFields writes single letters.
func (h *SendRequest) EncodeFields(w header.Writer) { h.encode(w, &sendNamesV2) }

func (h *SendRequest) encode(w header.Writer, names *[14]string) {
	w.Bytes(names[0], h.ProducerGroup)
	w.Bytes(names[1], h.Topic)
	w.Bytes(names[2], h.DefaultTopic)
	w.Int32(names[3], h.DefaultTopicQueueNums)
	w.Int32(names[4], h.QueueID)
	w.Int32(names[5], h.SysFlag)
	w.Int64(names[6], h.BornTimestamp)
	w.Int32(names[7], h.Flag)
	w.Bytes(names[8], h.Properties)
	w.Int32(names[9], h.ReconsumeTimes)
	w.Bool(names[10], h.UnitMode)
	if h.HasMaxReconsumeTimes {
		w.Int32(names[11], h.MaxReconsumeTimes)
	}
	w.Bool(names[12], h.Batch)
	writeNotEmpty(w, names[13], h.BrokerName)
}

// SendResponse is the header of the response to all send requests. Clients need queue id and offset with SUCCESS and with the
// codes of messages that are stored but not synced or replicated (10, 11, 12). With other codes only Region and TraceOn
// are set.
type SendResponse struct {
	MessageID     []byte // offset id; for a batch one id per message, separated by commas
	QueueID       int32  // requested queue, also if the message is stored in another queue until it is due
	QueueOffset   int64  // of the first message; for a delayed message the offset in the delay queue
	TransactionID []byte // UNIQ_KEY of the message
	BatchUniqueID []byte
	RecallHandle  []byte
	Duplicates    []byte // if a message was a duplicate, the places of all: see AppendSentPlace. Goddard only
	Region        string // MSG_REGION; "": neither Region nor TraceOn is written
	TraceOn       bool   // TRACE_ON
	Refused       bool   // the request failed: only Region, TraceOn and MaybeStored are written
	MaybeStored   bool   // with Refused: the message may be stored nevertheless. Goddard only
}

var _ header.Encoder = (*SendResponse)(nil)

// EncodeFields writes the fields that are present.
func (h *SendResponse) EncodeFields(w header.Writer) {
	if h.Region != "" {
		w.Text("MSG_REGION", h.Region)
		w.Bool("TRACE_ON", h.TraceOn)
	}
	if h.Refused {
		if h.MaybeStored {
			w.Bool("maybeStored", true)
		}
		return
	}
	w.Bytes("msgId", h.MessageID)
	w.Int32("queueId", h.QueueID)
	w.Int64("queueOffset", h.QueueOffset)
	writeNotEmpty(w, "transactionId", h.TransactionID)
	writeNotEmpty(w, "batchUniqId", h.BatchUniqueID)
	writeNotEmpty(w, "recallHandle", h.RecallHandle)
	writeNotEmpty(w, "duplicates", h.Duplicates)
}

func writeNotEmpty(w header.Writer, name string, value []byte) {
	if len(value) > 0 {
		w.Bytes(name, value)
	}
}

// Decode reads the response. Byte slices alias the fields. No field is required, as errors have fewer.
func (h *SendResponse) Decode(f header.Fields) error {
	*h = SendResponse{}
	var r fieldReader
	for i := range f {
		v := f[i].Value
		switch string(f[i].Key) {
		case "msgId":
			h.MessageID = v
		case "queueId":
			r.field = "queueId"
			h.QueueID = r.int32(v)
		case "queueOffset":
			r.field = "queueOffset"
			h.QueueOffset = r.int64(v)
		case "transactionId":
			h.TransactionID = v
		case "batchUniqId":
			h.BatchUniqueID = v
		case "recallHandle":
			h.RecallHandle = v
		case "duplicates":
			h.Duplicates = v
		case "MSG_REGION":
			h.Region = string(v)
		case "TRACE_ON":
			h.TraceOn = r.bool(v)
		case "maybeStored":
			h.MaybeStored = r.bool(v)
		}
	}
	return r.failed()
}

// SendBackRequest is the header of CONSUMER_SEND_MSG_BACK (36): a consumer failed to process a message and requests
// redelivery (RocketMQ: ConsumerSendMsgBackRequestHeader). The response has no header.
type SendBackRequest struct {
	Offset            int64  `header:"offset,required"` // of the message in the commit log
	Group             string `header:"group,required"`
	DelayLevel        int32  `header:"delayLevel,required"` // 0: depends on the number of attempts; < 0: dead letter
	OriginMessageID   string `header:"originMsgId"`
	OriginTopic       string `header:"originTopic"`
	UnitMode          bool   `header:"unitMode"`
	MaxReconsumeTimes *int32 `header:"maxReconsumeTimes"`       // used for clients since V3_4_9
	FailureReason     string `header:"failureReason,omitempty"` // why the consumer failed; Goddard only
}

// PushReplyRequest is the header of PUSH_REPLY_MESSAGE_TO_CLIENT (326): the broker forwards a reply to the requesting
// client (RocketMQ: ReplyMessageRequestHeader). The body is the body of the reply. The client responds with SUCCESS or
// SYSTEM_ERROR.
//
// ProducerGroup and DefaultTopic are not required: the replying client may leave them empty, and in a binary header an empty field is absent.
type PushReplyRequest struct {
	ProducerGroup         string `header:"producerGroup"`
	Topic                 string `header:"topic,required"`
	DefaultTopic          string `header:"defaultTopic"`
	DefaultTopicQueueNums int32  `header:"defaultTopicQueueNums,required"`
	QueueID               int32  `header:"queueId,required"`
	SysFlag               int32  `header:"sysFlag,required"`
	BornTimestamp         int64  `header:"bornTimestamp,required"` // ms
	Flag                  int32  `header:"flag,required"`
	Properties            string `header:"properties"`
	ReconsumeTimes        int32  `header:"reconsumeTimes"`
	UnitMode              bool   `header:"unitMode"`
	BornHost              string `header:"bornHost,required"`  // ip:port
	StoreHost             string `header:"storeHost,required"` // ip:port
	StoreTimestamp        int64  `header:"storeTimestamp,required"`
}

// IsPlainSend reports whether a request code is that of a send or a batch, as RocketMQ's producers make them.
func IsPlainSend(code int32) bool {
	return code == SendMessage || code == SendMessageV2 || code == SendBatchMessage
}
