// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// checkStates checks the state files and compares the offsets in them with the queues.
func (v *verifier) checkStates() error {
	dir := v.o.Store.path(configName)
	if !exists(dir) {
		return nil
	}
	files, err := FindStates(dir)
	if err != nil {
		return nil // there are none
	}
	for _, s := range files {
		v.checkState(s)
		switch filepath.Base(s.Path) {
		case "consumerOffset.json", "lmqConsumerOffset.json":
			v.checkGroupOffsets(s)
		case "delayOffset.json":
			v.checkDelayOffsets(s)
		}
	}
	return nil
}

// checkState adds findings for faults of a state file, its backup and its journals.
func (v *verifier) checkState(s *StateFile) {
	found := Finding{Part: PartState, File: s.Path}
	switch backup := s.Path + ".bak"; {
	case errors.Is(s.Err, fs.ErrNotExist):
	case s.Err != nil && filepath.Base(s.Path) == "consumerFilter.json":
		found.Severity, found.What, found.Remedy = Note, s.Err.Error(), "none; heartbeats contain the filters"
		v.add(found)
	case s.Err != nil:
		found.Severity, found.What, found.Remedy = Damaged, s.Err.Error(), "restore it from a backup; a broker does not start with it"
		v.add(found)
	case s.Used == backup:
		found.Severity, found.What, found.Remedy = Note, "it is missing or damaged", "a start uses the backup: "+backup
		for _, g := range s.Generations {
			if g.Role == RoleFile && g.Fault != "" {
				found.Severity, found.What = Damaged, g.Fault
				found.Remedy += "; later changes are lost unless a journal contains them"
			}
		}
		v.add(found)
	}
	for _, g := range s.Generations {
		switch {
		case g.Role == RoleStale:
			v.add(Finding{Severity: Note, Part: PartState, File: g.Path, What: "the journal is ignored, because its state file was replaced", Remedy: "none; it may be removed"})
		case g.damaged:
			v.add(Finding{Severity: Damaged, Part: PartState, File: g.Path, What: g.Fault, Remedy: "the later changes are lost: copy the state file and its journal from another broker of the group, or restore a backup"})
		case g.Role == RoleJournal && g.Fault != "":
			v.add(Finding{Severity: Note, Part: PartState, File: g.Path, What: g.Fault, Remedy: "none; it was being written when the machine stopped, and the next start removes it"})
		}
	}
	for _, c := range s.Changes {
		if c.Fault != "" {
			v.add(Finding{Severity: Damaged, Part: PartState, File: c.Path, Offset: c.At, What: "invalid change: " + c.Fault, Remedy: "a broker does not start with it: move the journal away to continue without its changes"})
		}
	}
}

// checkGroupOffsets compares the offsets of groups with the ends of their queues.
func (v *verifier) checkGroupOffsets(s *StateFile) {
	if s.Table == nil {
		return
	}
	offsets := below(s.Table, tables["consumerOffset.json"])
	for _, key := range slices.Sorted(maps.Keys(offsets)) {
		topic, group, ok := protocol.SplitGroupKey(key)
		queues, isTable := offsets[key].(Table)
		if !ok || !isTable {
			continue
		}
		for _, id := range slices.Sorted(maps.Keys(queues)) {
			n, err := strconv.ParseInt(id, 10, 32)
			if err == nil {
				v.checkOffset(s, fmt.Sprintf("group %s", group), topic, int32(n), number(queues, id))
			}
		}
	}
}

// checkDelayOffsets compares the offsets of delay levels with the ends of their queues.
func (v *verifier) checkDelayOffsets(s *StateFile) {
	if s.Table == nil {
		return
	}
	offsets := below(s.Table, tables["delayOffset.json"])
	for _, level := range slices.Sorted(maps.Keys(offsets)) {
		n, err := strconv.ParseInt(level, 10, 32)
		if err == nil && n > 0 {
			v.checkOffset(s, "delay level "+level, protocol.TopicSchedule, int32(n)-1, number(offsets, level))
		}
	}
}

// checkOffset adds a finding if an offset is past the end of its queue. Then messages were lost, or new messages will get
// offsets that count as consumed.
func (v *verifier) checkOffset(s *StateFile, who, topic string, id int32, offset int64) {
	c := v.queues[topic][id]
	end := int64(0)
	switch {
	case c != nil && c.q.Batch():
		if end = c.last + 1; !c.hasRecords {
			return // the end is unknown
		}
	case c != nil && c.hasRecords:
		end = max(c.end, c.last+1)
	case c != nil:
		end = c.end
	}
	if offset <= end || c == nil && v.unknown(topic) {
		return
	}
	f := Finding{Severity: Damaged, Part: PartState, File: s.Used, Topic: topic, Queue: new(id), QueueOffset: new(offset),
		What:   fmt.Sprintf("%s is at offset %d of queue %d of topic %s, which ends at %d", who, offset, id, topic, end),
		Remedy: "messages at the end of the queue are lost; reset the offset of the group after starting the broker, or it may skip new messages"}
	if v.crashed {
		f.Severity = Note
	}
	v.add(f)
}
