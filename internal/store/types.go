// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"log/slog"
	"net/netip"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/disk/copyturn"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/store/logcompress"
	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Deps holds the dependencies of the store. Callbacks must not block, unless their comment says otherwise.
type Deps struct {
	Logger *slog.Logger // defaults to slog.Default
	Topics Topics       // defaults to TopicFuncs{}
	State  State        // defaults to NoState{}
	Group  Group        // defaults to NoGroup{}
	Placer Placer       // is nil if each message goes to the queue that it names
	// Written is called with the range of each write to the log, in log order, before the range is synced. ReadLog can
	// already read that range. Written may be nil.
	Written func(begin, end int64)
	// Forward is called before Written if senders wait until followers have the written records. It may send them to
	// the followers, but must not block. If it reports that all followers were sent the whole log, Written is not
	// called. Forward may be nil.
	Forward func() (done bool)
	// DelayOf returns the delay of a delay level (property DELAY). The store uses it to compute the due times in the
	// queues of SCHEDULE_TOPIC_XXXX. If DelayOf is nil, every level has a delay of 1 s.
	DelayOf func(level int) time.Duration
	// FilterBits returns a bitmap of the consumer groups whose filters match a message. The store saves the bitmap in
	// ConsumeQueueExt. The result may use the memory of dst. If FilterBits is nil or returns no bits, readers have to
	// apply their filter to the message itself.
	FilterBits func(dst []byte, topic string, properties []byte) []byte
	// Recovering is called periodically with the progress of recovery in the log. It may be nil.
	Recovering func(offset, end int64)
	// Replicated is true if the store belongs to a replica of a group with a controller. Other replicas may lack the
	// last records of the log, so these records are not readable after Open. The store starts with the policy
	// Release{Wait: true, Keep: true}, and the records wait for Confirm or for another policy.
	Replicated bool
	// OnlyForDelivery reports whether consumers never read a topic. If it is nil, Store.Extent is never surveyed.
	OnlyForDelivery func(topic string) bool
	// SameBoot is true if the machine is known to have been running since the store was last open. The files then have
	// everything that was written to them, even without a sync.
	SameBoot bool
	// End, if it is not 0, is the physical offset at which Open truncates the log. If Open fails or the process crashes
	// during Open, the next Open needs the same value.
	End int64
	// Tier holds messages that are no longer in the log, and takes part in the decision when log files are removed. It
	// may be nil.
	Tier Tier
	// Hold keeps the log files that consumers still need. It may be nil.
	Hold retention.Hold
	// Segments moves wanted messages out of a log file before its removal. Tier must include them. It may be nil.
	Segments retention.Segments
	// Moved reads the messages that Segments has moved. It may be nil.
	Moved Moved
	// Format says whether log files may be compressed. If it is nil, they are neither compressed nor unpacked.
	Format logcompress.Format
	// Turns orders the copies of log files that the brokers of a process make. It may be nil.
	Turns *copyturn.Turns
	// FS is the file system. The default is the file system of the operating system.
	FS vfs.FS
	// Clock determines the store times and the ages of messages. The default is the machine's clock.
	Clock Clock
}

// Clock returns two readings: the time of day, and a monotonic time that does not change when the time of day is set.
type Clock = retention.Clock

// ClockOf returns a Clock that takes the time of day from the function now.
func ClockOf(now func() time.Time) Clock { return retention.ClockOf(now) }

// Removal reports that messages of a queue can no longer be read.
type Removal = retention.Removal

// Cause is the reason why messages were removed.
type Cause = retention.Cause

// These are the causes of a removal. Package retention describes them.
const (
	CauseAge      = retention.CauseAge
	CauseTopicAge = retention.CauseTopicAge
	CauseSize     = retention.CauseSize
	CauseDisk     = retention.CauseDisk
	CauseTier     = retention.CauseTier
	CauseUnwanted = retention.CauseUnwanted
)

// Arrival describes a message, or an inner batch, that became readable in a queue.
type Arrival struct {
	Topic          string
	QueueID        int32
	Next           int64 // is the new end of the queue: the queue offset behind the message or batch
	PhysicalOffset int64
	TagsCode       int64
	StoreTimestamp int64  // is in milliseconds
	Record         []byte // is valid only during the call, and is nil for a light message queue

	// Superseded is true if a later message of the same queue, with the same tags code, has become readable together
	// with this message. Its Arrival follows at once. So a receiver that only wakes consumers can ignore this Arrival.
	Superseded bool
}

// Status is the outcome of an append (RocketMQ: PutMessageStatus).
type Status = commitlog.Status

// These are the outcomes of an append. Package commitlog describes them.
const (
	OK                  = commitlog.OK
	FlushDiskTimeout    = commitlog.FlushDiskTimeout
	FlushSlaveTimeout   = commitlog.FlushSlaveTimeout
	SlaveNotAvailable   = commitlog.SlaveNotAvailable
	ServiceNotAvailable = commitlog.ServiceNotAvailable
	Busy                = commitlog.Busy
	CreateFileFailed    = commitlog.CreateFileFailed
	MessageIllegal      = commitlog.MessageIllegal
	PropertiesTooLong   = commitlog.PropertiesTooLong
	UnknownError        = commitlog.UnknownError
)

// Message is a message to append. The store does not use its slices after Append has returned.
type Message struct {
	Topic          string
	QueueID        int32
	Flag           int32
	SysFlag        int32
	BornTimestamp  int64
	BornHost       netip.AddrPort
	StoreHost      netip.AddrPort
	ReconsumeTimes int32
	PreparedOffset int64
	Body           []byte
	// Properties holds the encoded properties. It is empty or ends with the separator 0x02. In a batch, these
	// properties are added to those of each item.
	Properties []byte
	// Batch is true if Body is a batch from a client (message.EachBatchItem). Its items are stored as separate
	// messages.
	Batch bool
	// InnerBatch, together with Batch, stores the batch as one record. The record gets Properties, INNER_NUM and
	// INNER_BASE. The topic must have batch queues.
	InnerBatch bool
	// Delayed is true if the delay of the message is over, and the message is now appended to its real topic.
	Delayed bool
	// Copy is true for a copy of a message that is already in the log. maxMessageSize does not apply to a copy, because
	// that limit may have changed since the original was stored.
	Copy bool
	// Retry is true for a message that a client has sent to a retry topic. A full disk treats it like a copy.
	Retry bool
	// NoWait is true if the sender does not wait for the disk or for followers (property WAIT=false).
	NoWait bool

	// If Offsets is not nil, Append adds the physical offset of each record to the slice before it returns, unless the
	// message is refused. If the write fails later, these offsets are assigned to other records.
	Offsets *[]int64
}

// Appended is the result of an append.
type Appended = commitlog.Appended

// Waiter receives the result of an append. It is notified once, on the goroutine that has committed the append. Its
// methods must not block.
type Waiter = commitlog.Waiter

// Patient is embedded in a Waiter that needs the final outcome of its append. Such a waiter is not notified of a
// timeout while it is still unknown whether its message will be in the log.
type Patient = commitlog.Patient

// ReadStatus is the outcome of a read (RocketMQ: GetMessageStatus).
type ReadStatus uint8

// These are the outcomes of a read.
const (
	Found ReadStatus = iota
	NoMatchedMessage
	MessageWasRemoving
	OffsetFoundNull
	OffsetOverflowBadly
	OffsetOverflowOne
	OffsetTooSmall
	NoMatchedLogicQueue
	NoMessageInQueue
	OffsetReset // is used by the broker, and is never returned by the store
	Unreadable  // is a temporary failure; ReadResult.Err has the reason
)

var readStatusNames = [...]string{
	Found:               "FOUND",
	NoMatchedMessage:    "NO_MATCHED_MESSAGE",
	MessageWasRemoving:  "MESSAGE_WAS_REMOVING",
	OffsetFoundNull:     "OFFSET_FOUND_NULL",
	OffsetOverflowBadly: "OFFSET_OVERFLOW_BADLY",
	OffsetOverflowOne:   "OFFSET_OVERFLOW_ONE",
	OffsetTooSmall:      "OFFSET_TOO_SMALL",
	NoMatchedLogicQueue: "NO_MATCHED_LOGIC_QUEUE",
	NoMessageInQueue:    "NO_MESSAGE_IN_QUEUE",
	OffsetReset:         "OFFSET_RESET",
	Unreadable:          "UNREADABLE",
}

// String returns the name that the status has in RocketMQ.
func (s ReadStatus) String() string {
	if int(s) < len(readStatusNames) {
		return readStatusNames[s]
	}
	return "UNKNOWN"
}

// Filter selects messages. A nil Filter matches all messages.
type Filter interface {
	// MatchTags reports whether a message whose tags have this code may match. The code usually comes from the consume
	// queue, so that a rejected message is not read from the log.
	MatchTags(tagsCode int64) bool
	// MatchProperties reports whether a message with these encoded properties matches.
	MatchProperties(properties []byte) bool
	// NeedsProperties reports whether the messages that pass MatchTags must also pass MatchProperties.
	NeedsProperties() bool
}

// ExtFilter is a Filter that can also use the data in ConsumeQueueExt, the optional extension of a consume queue.
type ExtFilter interface {
	Filter
	// MatchExt reports whether the message at a physical offset may match. If it returns false, the message is not
	// read.
	MatchExt(physicalOffset int64, x *ExtUnit) bool
}

// RecordFilter is a Filter that selects messages by more than their properties, for example by their physical offset.
type RecordFilter interface {
	Filter
	// MatchRecord is called instead of MatchProperties. It must not keep r.
	MatchRecord(r *message.Record) bool
}

// matchRecord reports whether a record matches a filter that needs properties.
func matchRecord(f Filter, r *message.Record) bool {
	if rf, ok := f.(RecordFilter); ok {
		return rf.MatchRecord(r)
	}
	return f.MatchProperties(r.Properties)
}

// ExtUnit is the entry of a message in ConsumeQueueExt.
type ExtUnit = consumequeue.ExtUnit

// ReadRequest is a request for messages of a queue, starting at an offset.
type ReadRequest struct {
	Topic    string
	QueueID  int32
	Offset   int64
	MaxCount int
	Large    bool // allows up to LimitsConfig.LargeCount messages in the result
	MaxBytes int  // limits the size of the result; with 0, only the configured limits apply
	Filter   Filter
	// FilterTime limits the total time that is spent in Filter.MatchProperties. The read ends after the message that
	// exceeds this time. Zero means no limit.
	FilterTime time.Duration
	// Inspection is true if the reader is a tool, not a consumer. The statistics do not count such messages as
	// transferred.
	Inspection bool
	// Urgent is true if the read must not pause for the syncs of the log, because free disk space depends on it.
	Urgent bool
	// InPlace, if it is not nil, allows the read to leave large records in the log files instead of copying them to
	// dst. It must be empty before the read. If it is not empty afterwards, it holds all records of the result.
	InPlace *InPlace
	// Memory, if it is not nil, is grown by the size of each record before the record is read. The read ends when the
	// reservation cannot grow. If the result has no message by then, its status is Unreadable and its error is
	// budget.ErrNoMemory.
	Memory *budget.Reservation
}

// ReadResult is the result of a read.
type ReadResult struct {
	Status         ReadStatus
	Next, Min, Max int64 // are queue offsets: where to continue, and the start and the end of the queue
	Count          int   // is the number of messages found, including each message of an inner batch
	Bytes          int   // is the total size of the records found
	SuggestSlave   bool  // is true if the reader has so much lag that a slave should serve it
	Err            error // is the reason for the status Unreadable; the reader should try again
}

// QueueEntry is the entry (unit) of a message in its queue. It always has the real tags code, even if the queue's file
// stores the address of an ExtUnit in that field.
type QueueEntry = consumequeue.Unit

// QueueName identifies a queue.
type QueueName struct {
	Topic   string
	QueueID int32
}
