// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Status is the result of an append (RocketMQ: PutMessageStatus).
type Status uint8

// Results of an append. See also Status.Stored.
const (
	OK                  Status = iota
	FlushDiskTimeout           // not durable within the timeout
	FlushSlaveTimeout          // followers did not confirm it within the timeout
	SlaveNotAvailable          // there is no follower
	ServiceNotAvailable        // shutdown, full disk or I/O error: see the error
	Busy                       // too many bytes wait to be written
	CreateFileFailed
	MessageIllegal
	PropertiesTooLong
	UnknownError
)

var statusNames = [...]string{
	OK:                  "PUT_OK",
	FlushDiskTimeout:    "FLUSH_DISK_TIMEOUT",
	FlushSlaveTimeout:   "FLUSH_SLAVE_TIMEOUT",
	SlaveNotAvailable:   "SLAVE_NOT_AVAILABLE",
	ServiceNotAvailable: "SERVICE_NOT_AVAILABLE",
	Busy:                "OS_PAGE_CACHE_BUSY",
	CreateFileFailed:    "CREATE_MAPPED_FILE_FAILED",
	MessageIllegal:      "MESSAGE_ILLEGAL",
	PropertiesTooLong:   "PROPERTIES_SIZE_EXCEEDED",
	UnknownError:        "UNKNOWN_ERROR",
}

// String returns RocketMQ's name of the status.
func (s Status) String() string {
	if int(s) < len(statusNames) {
		return statusNames[s]
	}
	return statusNames[UnknownError]
}

// Stored reports whether the message is in the log and will be delivered, although it may be less durable than demanded.
func (s Status) Stored() bool { return s <= SlaveNotAvailable }

// Appended is the result of an append.
type Appended struct {
	Status          Status
	Err             error   // why it failed
	PhysicalOffset  int64   // of the first message
	QueueOffset     int64   // of the first message
	QueueID         int32   // of the first message
	StoreTimestamp  int64   // ms
	GroupSize       int     // records that were written together with this one, itself included
	Count           int     // messages stored: more than 1 for both kinds of batches
	Bytes           int64   // size of their records
	PhysicalOffsets []int64 // of each record of a batch; valid during the call
}

// ErrUnconfirmed is wrapped by the error of a message that is in the log, but whose sender does not wait any longer for the followers:
// see Release.Keep and Log.FailWaiting.
var ErrUnconfirmed = errors.New("the message is stored, but not confirmed")

// Unconfirmed reports whether the message is in the log, but may be removed: if another master is elected that does not have it.
func (a *Appended) Unconfirmed() bool { return errors.Is(a.Err, ErrUnconfirmed) }

// InLog reports whether the message is in the log, and may be delivered, although its sender may get an error. The broker must not append
// it again.
func (a *Appended) InLog() bool { return a.Status.Stored() || a.Unconfirmed() }

// Undecided reports whether the disk hangs, and the message will be stored if its write succeeds. A Patient waiter never gets this result.
func (a *Appended) Undecided() bool { return errors.Is(a.Err, errNotWritten) }

// Patient is embedded in a Waiter that must know whether its message is in the log.
//
// With sync flush, an ordinary Waiter gets an error if its record is not written within SyncTimeout. The write may
// still succeed, so a sender that retries could store its message twice. A Waiter that embeds Patient never gets that
// error. It waits until the write ends.
type Patient struct{}

func (Patient) awaitsWrite() {}

func isPatient(w Waiter) bool {
	_, patient := w.(interface{ awaitsWrite() })
	return patient
}

// Waiter is the callback through which a sender gets the result of an append. It is notified exactly once, on any
// goroutine. Its methods must not block.
//
// The log reports the results of a batch of records in two passes. First it calls Appended on each Waiter, which queues
// a response. Then it calls Flush on each, which sends the queued responses. So if a batch has several messages from
// one connection, all their responses are sent with one write.
type Waiter interface {
	Appended(a *Appended)
	Flush()
}

// Counter assigns the offsets of one queue. It is guarded by the log's lock.
type Counter struct {
	Owner any // the queue; set once, before the first Append

	next    int64
	removed bool
}

// Draft is a record without queue offset, physical offset and store time. Append sets its Size.
type Draft struct {
	Record       message.Record
	TagsCode     int64 // for the queue entry
	Delay        int64 // ms; if Delayed, the tags code of the queue entry is the store time plus Delay
	Delayed      bool
	HasRecordCRC bool // the properties end in a checksum property that Append fills in: see AppendRecordCRC
	// Counter is that of the record's queue. nil: the one passed to Append.
	Counter *Counter

	// For inner batches: the number of messages (0 for other records), and the part of the record's properties that Append
	// replaces with the queue offset in decimal digits. Its length must match: see ErrDigits.
	Messages int32
	Offset   []byte

	// LMQs are further queues that get the record, or nil. Append fills in their offsets and keeps a reference.
	LMQs *LMQs
}

// LMQs are the further queues of one record.
type LMQs []LMQ

// LMQ is a further queue that contains the record (RocketMQ: light message queue).
type LMQ struct {
	Name        string // for Log.FenceLMQs
	Counter     *Counter
	Offset      []byte // part of the draft's properties that is replaced with QueueOffset in decimal digits, as in Draft.Offset
	QueueOffset int64  // in this queue; set by Append
}

// Entry is one record of a group, in log order.
type Entry struct {
	Counter        *Counter
	Record         []byte // as written; valid during Dispatch
	PhysicalOffset int64
	QueueOffset    int64
	StoreTimestamp int64 // ms
	TagsCode       int64
	LMQs           *LMQs // nil: none
	Messages       int32 // in the record: more than 1 in an inner batch

	FieldChecksum uint32 // 0: not computed yet
	PropertiesLen int32
	queueID       int32 // is set only by an append
	count         int32 // records of this append, of which this is the first; 0 for the others
	Queued        bool  // false for prepared and rolled back records, which are in no queue
	noWait        bool
	waiter        Waiter
	start         time.Duration // of the append, since the log's epoch
}

// Properties returns the encoded properties of the record.
func (e *Entry) Properties() []byte { return e.Record[len(e.Record)-int(e.PropertiesLen):] }

// span is a part of a chunk that is to be written.
type span struct {
	chunk    *chunk
	from, to int
}

// group is a run of records that are written together.
type group struct {
	entries     []Entry
	spans       []span
	begin, end  int64 // physical offsets; the log returns to begin if the group cannot be written
	requests    int32 // calls of Append
	wokeSenders bool  // the write has left it to other goroutines to send the records to followers that must confirm them

	notifying vsync.Mutex // held while waiters are notified; guards the entries' waiter fields once the group is no longer pending
	notified  bool        // all waiters were; guarded by notifying
	result    Appended    // passed to waiters; guarded by notifying
	offsets   []int64     // scratch for batches
}

func (g *group) reset() {
	clear(g.entries) // drop references to waiters
	clear(g.spans)
	g.entries, g.spans, g.requests, g.notified, g.result = g.entries[:0], g.spans[:0], 0, false, Appended{}
}

// Limits of the memory that is kept for later groups. Of the kept groups one is pending, one is being written or synced, and
// the others are being delivered.
const (
	keepEntries = 1 << 14
	keepSpans   = 1 << 8
	keepGroups  = 4
)
