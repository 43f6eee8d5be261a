// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statelog

import (
	"bytes"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
)

// Kind is a kind of state record, with the rules by which a [Term] writes it. This file declares all kinds.
//
// No record may hold a password or a secret key. The log is compressed together with the messages of clients, and the
// compressed size would reveal a secret to a client that guesses parts of it.
type Kind struct {
	// Name is the first line of each record. It must never change, because it is stored in the log.
	Name string
	// Format is the data format that the records need. The directory must have that format before a record is written,
	// and a slave raises its own when it copies one. For a Marked kind, the upgrade to that format must be finished.
	Format int
	// Marked is true if the records are written inside a [Mark]. A slave that does not know the kind then skips them, so
	// use it only for a table that a broker can do without.
	Marked bool
	// BehindFence is true if the records are also written while the master begins no new work: see [Term.Refusal]. Set it
	// only if they complete a change that has been made, let the broker remove log files, or set and end the fence.
	BehindFence bool
	// Replayed is true if a change is durable only through its record. [Term.Prepare] then makes the master write records
	// also without slaves, and the next start applies them.
	Replayed bool
	// FreesSpace is true if the records are written even on a full disk, because log files can be removed only after them.
	FreesSpace bool
}

// The tables that Java brokers have too. They change first and record afterwards, so their records cannot wait.
var (
	// Topic has the settings of a topic, or its deletion.
	Topic = declare(Kind{Name: "topic", BehindFence: true})
	// Group has the settings of a consumer group, its deletion, or the topics that it must not read.
	Group = declare(Kind{Name: "group", BehindFence: true})
	// Mode says whether a group consumes a topic by pull or by POP.
	Mode = declare(Kind{Name: "mode", BehindFence: true})
	// Offsets has offsets of consumer groups.
	Offsets = declare(Kind{Name: "offsets", BehindFence: true})
	// Lock has the queue locks of a client.
	Lock = declare(Kind{Name: "lock", BehindFence: true})
	// Delay has the delivery progress of delayed messages.
	Delay = declare(Kind{Name: "delay", BehindFence: true})
	// Timer has the delivery progress of timed messages.
	Timer = declare(Kind{Name: "timer", BehindFence: true})
)

// The records that the Recorder writes by itself.
var (
	// Mark wraps another state record, or is empty. A slave applies the inner record if it knows that record's kind, and
	// otherwise skips it. Outside a mark, an unknown kind is an error. Recorder.Barrier waits for an empty mark.
	Mark = declare(Kind{Name: "mark", BehindFence: true})
	// Reload makes slaves copy the master's tables again. It follows a record that was refused, whose change they lack.
	Reload = declare(Kind{Name: "reload", BehindFence: true})
)

// The records that only raise the data format of the slaves.
var (
	// Journals says that state files may have journals.
	Journals = declare(Kind{Name: "journals", Format: dataformat.Reversible})
	// Compacted says that the group has a compacted topic.
	Compacted = declare(Kind{Name: "compacted", Format: dataformat.Reversible})
	// Compressed precedes the first compressed tiered object of a master.
	Compressed = declare(Kind{Name: "compressed", Format: dataformat.V11, FreesSpace: true})
	// Move precedes moved messages. A broker that does not know moves would deliver a message and its copy.
	Move = declare(Kind{Name: "move", Format: dataformat.Reversible, Replayed: true})
	// Upgrade has the format to which the upgrade is finished.
	Upgrade = declare(Kind{Name: "upgrade", Format: dataformat.Full})
)

// The tables that every broker of the group must know.
var (
	// Fence has the whole table of package cutover. A Java slave would ignore it. A full disk is a reason for a cut-over.
	Fence = declare(Kind{Name: "cutover", Format: dataformat.Reversible, BehindFence: true, Replayed: true, FreesSpace: true})
	// POP has changes of leases. Requests are admitted before the fence, and their changes are written a moment later.
	POP = declare(Kind{Name: "pop", Format: dataformat.Reversible, BehindFence: true, Replayed: true})
	// Tier has a change of the catalog of tiered topics.
	Tier = declare(Kind{Name: "tier", Format: dataformat.Reversible, BehindFence: true, FreesSpace: true})
	// Segments has a change of the catalog of segments.
	Segments = declare(Kind{Name: "segments", Format: dataformat.Full, BehindFence: true, FreesSpace: true})
	// Subgroup has changes of lanes and of the members of broadcasting groups.
	Subgroup = declare(Kind{Name: "subgroup", Format: dataformat.Full, Replayed: true, FreesSpace: true})
	// SubgroupStart is like Subgroup, for the corrections of a new master.
	SubgroupStart = declare(Kind{Name: Subgroup.Name, Format: dataformat.Full, BehindFence: true})
	// Purge has the purge of a topic.
	Purge = declare(Kind{Name: "purge", Format: dataformat.Full, Replayed: true, FreesSpace: true})
	// Rollouts has all filters of the groups whose members differ.
	Rollouts = declare(Kind{Name: "rollouts", Format: dataformat.Full})
	// CoordinatedGroups has changes of the saved coordinated groups.
	CoordinatedGroups = declare(Kind{Name: "coordinatedGroups", Format: dataformat.V10, Replayed: true})
	// OffsetNotes has changes of the notes that clients commit with offsets.
	OffsetNotes = declare(Kind{Name: "offsetNotes", Format: dataformat.V10, Replayed: true})
)

// The tables that a broker can do without.
var (
	// Promotion is like Fence, and ends the fence that a mirror has copied. It raises no format.
	Promotion = declare(Kind{Name: Fence.Name, Marked: true, BehindFence: true})
	// Deletion has the beginning or the end of the deletion of topics or a group.
	Deletion = declare(Kind{Name: "deletion", Marked: true, BehindFence: true})
	// Agreed has the versions of topics and groups on which the master has agreed with the controllers.
	Agreed = declare(Kind{Name: "agreed", Marked: true, BehindFence: true})
	// Settings announces a change of the settings of the data. It is empty, so that an old record cannot bring back old values.
	Settings = declare(Kind{Name: "settings", Marked: true, BehindFence: true})
	// LiteSubscriptions has subscriptions to lite topics that have begun or ended.
	LiteSubscriptions = declare(Kind{Name: "lite-subscriptions", Marked: true, BehindFence: true})
	// Members has memberships of groups that have begun, changed or ended.
	Members = declare(Kind{Name: "members", Marked: true})
	// History has steps of the history of consumer groups.
	History = declare(Kind{Name: "history", Format: dataformat.V10, Marked: true})
	// Learnt has changes of the learnt facts.
	Learnt = declare(Kind{Name: "learnt", Format: dataformat.V11, Marked: true})
)

// kindKey tells the kinds apart.
type kindKey struct {
	name   string
	marked bool
}

// kinds has the first declaration for each key.
var kinds = map[kindKey]*Kind{}

func declare(k Kind) *Kind {
	k.Format = max(k.Format, dataformat.Base)
	if key := (kindKey{k.Name, k.Marked}); kinds[key] == nil {
		kinds[key] = &k
	}
	return &k
}

// KindOf returns the kind of a state record, or nil if it is unknown. For a mark, it returns the kind of the inner record
// if that is known, and otherwise Mark.
func KindOf(content []byte) *Kind {
	name, change := Decode(content)
	if name == Mark.Name {
		inner, _ := Decode(change)
		if k := kinds[kindKey{inner, true}]; k != nil {
			return k
		}
	}
	return kinds[kindKey{name, false}]
}

// FormatOf returns the format that a directory needs before it stores a state record. An unknown kind needs the highest
// one, so that it cannot be copied into an unmarked directory by mistake.
func FormatOf(content []byte) int {
	switch k := KindOf(content); {
	case k == nil:
		return dataformat.Current
	case k.Marked:
		return dataformat.Base
	default:
		return k.Format
	}
}

// Encode returns the content of a state record: the name of its kind, a newline and the change, which is usually JSON. For
// a Marked kind, that is the change of a Mark.
func Encode(k *Kind, change []byte) []byte {
	b := make([]byte, 0, len(Mark.Name)+len(k.Name)+2+len(change))
	if k.Marked {
		b = append(b, Mark.Name...)
		b = append(b, '\n')
	}
	b = append(b, k.Name...)
	b = append(b, '\n')
	return append(b, change...)
}

// Decode splits the content of a state record into the name of its kind and the change. It does not look into a mark.
func Decode(content []byte) (kind string, change []byte) {
	first, rest, _ := bytes.Cut(content, []byte{'\n'})
	return string(first), rest
}
