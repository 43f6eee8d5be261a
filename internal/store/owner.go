// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

// What the store asks of its owner, also while it recovers the log. Methods must not block, unless their comment says otherwise.

import (
	"math"
	"time"
)

// Topics provides the settings of topics that the store needs. Package broker/state implements it.
type Topics interface {
	// TopicExists reports whether a topic exists and was created before the record at a physical offset was written. If
	// not, the record belongs to a deleted topic, and neither recovery nor an append creates a queue for it. It is
	// called with locks held.
	//
	// A new topic can have the name of a deleted topic, so the log can hold records of both. The broker tells them
	// apart by topic.Config.Since, the log position at which the new topic was created.
	//
	// On a follower, messages may arrive before the settings of their topic. So the result must be true there even for
	// a topic that is not known yet. Otherwise Copier.AppendReplicated would create no queue for these messages.
	TopicExists(topic string, physicalOffset int64) bool
	// BatchTopic reports whether a topic has batch queues (attribute queue.type=BatchCQ). Open replaces queues of the other type. ok is
	// false if the topic does not exist: then queues on disk keep their type, and new ones are simple.
	BatchTopic(topic string) (batch, ok bool)
	// TopicRetention returns the topics with their own retention time, and that time. It is called once in each cleaning round.
	TopicRetention() map[string]time.Duration
}

// Placer can put new messages into other queues of their topics.
type Placer interface {
	// Place may change the QueueID of messages that are about to be appended. If it returns true, the store calls Unlock
	// as soon as the messages have their offsets, or are refused.
	Place(messages []Message) (locked bool)
	Unlock()
	// Parent returns the other queue into which Place may ever have put such a message, or else the message's own queue.
	Parent(m *Message) int32
}

// State connects the store with the broker's other data, such as its topics, offsets and timed messages. Package
// broker/state implements it. An argument named content is the body of a state record, and is valid only during the
// call.
type State interface {
	// Arrived is called for each message that has become readable, in the order of the log. It must not block, because
	// the commit log holds its lock Log.writing or releaser.releasing.
	Arrived(a Arrival)

	// Copying is called at a follower before a state record of the master is written to the log. If it returns an
	// error, the record is not written.
	Copying(content []byte) error
	// Found is called for each state record that is copied from a master or read during recovery, before any later
	// message is added to its queue. The record may not be committed yet.
	Found(content []byte, physicalOffset int64)
	// Released is called for each state record when it is committed, at the point where a message would become
	// readable. Its order and locks are those of Arrived.
	Released(content []byte, physicalOffset int64)
	// Saved returns the physical offset below which the broker's files contain the changes of all state records, so
	// that those records are no longer needed. It returns math.MaxInt64 if the broker needs no state record.
	Saved() int64
	// FreesSpace reports whether a state record must be written although messages are refused, because log files can be removed only
	// after it.
	FreesSpace(content []byte) bool

	// Needs returns the physical offset of the first record that the broker itself still needs, such as a delayed message, or
	// math.MaxInt64. Log files from there on are not removed for their age. It is called in cleaning rounds and may block.
	Needs() int64
	// Free asks the broker to move the records that it needs out of the oldest log file, which ends at the physical
	// offset end. Retention calls it before it removes such a file for lack of space. If keep is true, the file stays,
	// even if the disk is full. Free may block briefly.
	Free(end int64) (keep bool)
	// Expired is called after messages were removed because of their age or for lack of disk space. It may block.
	Expired(r []Removal, why Cause)
	// Unreadable is called each time a reader meets messages that are damaged and cannot be repaired. If the queue of a
	// message is unknown, r has no topic, and From is its physical offset. The reader may hold locks, so it must not block.
	Unreadable(r Removal)
	// Cleaned is called at the end of a cleaning round that has removed messages. It may block.
	Cleaned()
}

// Group lets the store consult its broker group before it gives up messages, and when it finds damage.
type Group interface {
	// Refusal returns why the group refuses messages, or nil, for the metric goddard_store_writable.
	Refusal() error
	// MayRemoveEarly returns the physical offset up to which unexpired log files may be removed for lack of space.
	// diskFull is true if the disk is too full. It is false if the store exceeds fileReservedBytes, which a change of
	// the master would not cure. MayRemoveEarly may block.
	MayRemoveEarly(diskFull bool) int64
	// ReplicasNeedBegin returns the physical offset at which a master's log must begin, so that enough of its slaves have
	// disk space to accept messages. It returns 0 if they have. It does not block.
	ReplicasNeedBegin() int64
	// Damaged is called during the start if records that were once on disk are missing from a physical offset on. The
	// store does not change the log until Damaged has returned. See Store.Damage.
	Damaged(offset int64) error
	// KnownDamage reports whether the record at a physical offset is known to be damaged at every broker of the group.
	// Store.Damage does not report such a record.
	KnownDamage(offset int64) bool
	// HasPeers reports whether another replica of the group is known to have had the log. It does not block, and may be
	// called during the start.
	HasPeers() bool
	// CanRepair reports whether Repair can ask other brokers. It returns false while the broker starts.
	CanRepair() bool
	// Repair is called when a reader finds a damaged record at a physical offset. It fetches the record from another
	// broker, and passes it to Repairer.Restore. It returns nil if this or an earlier call has replaced the record, and
	// ErrNoMessage if no broker has it. Other errors are temporary.
	//
	// Repair may block. It must not read the log through a method that could call Repair again.
	Repair(offset int64) error
}

// TopicFuncs implements Topics for tools that open a store without a broker. All topics use fileReservedTime.
type TopicFuncs struct {
	Exists func(topic string, physicalOffset int64) bool // nil: all topics exist
	Batch  func(topic string) (batch, ok bool)           // nil: queues keep their type
}

func (f TopicFuncs) TopicExists(topic string, physicalOffset int64) bool {
	return f.Exists == nil || f.Exists(topic, physicalOffset)
}

func (f TopicFuncs) BatchTopic(topic string) (batch, ok bool) {
	if f.Batch == nil {
		return false, false
	}
	return f.Batch(topic)
}

func (TopicFuncs) TopicRetention() map[string]time.Duration { return nil }

// NoState implements State for an owner that keeps nothing beside the log.
type NoState struct {
	OnArrival func(Arrival) // may be nil
}

func (n NoState) Arrived(a Arrival) {
	if n.OnArrival != nil {
		n.OnArrival(a)
	}
}

func (NoState) Copying([]byte) error     { return nil }
func (NoState) Found([]byte, int64)      {}
func (NoState) Released([]byte, int64)   {}
func (NoState) Saved() int64             { return math.MaxInt64 }
func (NoState) FreesSpace([]byte) bool   { return false }
func (NoState) Free(int64) bool          { return false }
func (NoState) Needs() int64             { return math.MaxInt64 }
func (NoState) Expired([]Removal, Cause) {}
func (NoState) Unreadable(Removal)       {}
func (NoState) Cleaned()                 {}

// NoGroup implements Group for a store that cannot ask other brokers.
type NoGroup struct{}

func (NoGroup) Refusal() error            { return nil }
func (NoGroup) MayRemoveEarly(bool) int64 { return math.MaxInt64 }
func (NoGroup) ReplicasNeedBegin() int64  { return 0 }
func (NoGroup) Damaged(int64) error       { return nil }
func (NoGroup) KnownDamage(int64) bool    { return false }
func (NoGroup) HasPeers() bool            { return false }
func (NoGroup) CanRepair() bool           { return true }
func (NoGroup) Repair(int64) error        { return ErrNoMessage }
