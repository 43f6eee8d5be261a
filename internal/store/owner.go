// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

// What the store asks of its owner, also while it recovers the log. Methods must not block, unless their comment says otherwise.

import (
	"math"
	"time"
)

// Topics has the settings of topics.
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

// State is what a broker keeps beside the log: see package broker/state. The content of a state record is valid during the call.
type State interface {
	// Arrived is called for each message that became readable, in the order of the log.
	Arrived(a Arrival)

	// Copying is called for each state record of a master before the record is written. After an error it is not written.
	Copying(content []byte) error
	// Found is called for each state record before the records behind it are added to their queues: when it is copied from a master, and
	// during recovery. It may not be released yet.
	Found(content []byte, physicalOffset int64)
	// Released is called for each state record that was released, in the order of the log.
	Released(content []byte, physicalOffset int64)
	// Saved returns the physical offset below which state records are not needed any more, because the tables on disk have their changes.
	Saved() int64
	// FreesSpace reports whether a state record must be written although messages are refused, because log files can be removed only
	// after it.
	FreesSpace(content []byte) bool

	// Needs returns the physical offset of the first record that the broker itself still needs, such as a delayed message, or
	// math.MaxInt64. Log files from there on are not removed for their age. It is called in cleaning rounds and may block.
	Needs() int64
	// Free is called before the first log file, which ends at a physical offset, is kept or removed although the broker needs it. It reports
	// whether the file has to stay, because the broker has not moved its records out yet. It may block for a moment.
	Free(end int64) (keep bool)
	// Expired is called after messages were removed because of their age or for lack of disk space, and Cleaned at the end of a cleaning
	// round in which that happened. Both may block.
	Expired(r []Removal, why Cause)
	Cleaned()
}

// Group is the replica group of the store.
type Group interface {
	// Refusal returns why the group refuses messages, or nil, for the metric goddard_store_writable.
	Refusal() error
	// MayRemoveEarly returns the physical offset up to which log files may be removed although they are not expired, because the disk is
	// full or the store too large. It can take some time.
	// With diskFull false, the store is larger than fileReservedBytes, which another master would not change.
	MayRemoveEarly(diskFull bool) int64
	// Damaged is called while the broker starts, when the store finds that records are missing from a physical offset on that had been on disk: see Store.Damage.
	// The log is not changed before it returns.
	Damaged(offset int64) error
	// KnownDamage reports whether it is known that no broker has an undamaged record at a physical offset. Then Damage does not report it.
	KnownDamage(offset int64) bool
	// CanRepair reports whether Repair can ask other brokers. It returns false while the broker starts.
	CanRepair() bool
	// Repair is called when readers find no undamaged record at a physical offset. It replaces the record by a copy from another broker:
	// see Repairer.Restore. The error is ErrNoMessage if there is none, and otherwise temporary. It returns nil if the record was replaced
	// already. It may block, and must not read the log with methods that call it.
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
func (NoState) Cleaned()                 {}

// NoGroup implements Group for a store that cannot ask other brokers.
type NoGroup struct{}

func (NoGroup) Refusal() error            { return nil }
func (NoGroup) MayRemoveEarly(bool) int64 { return math.MaxInt64 }
func (NoGroup) Damaged(int64) error       { return nil }
func (NoGroup) KnownDamage(int64) bool    { return false }
func (NoGroup) CanRepair() bool           { return true }
func (NoGroup) Repair(int64) error        { return ErrNoMessage }
