// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Compacted returns the names of the compacted topics.
func (t *Table) Compacted() []string { return slices.Clone(t.retentionTimes().compacted) }

// CheckCompaction returns an error if the attributes of a topic combine compaction with something that cannot work with it.
func CheckCompaction(attributes map[string]string) error { return checkCompaction(nil, attributes) }

// checkCompaction is like CheckCompaction for a change. It accepts the conflicts that a topic has had before, because Java brokers and earlier
// releases allow them.
func checkCompaction(before, after map[string]string) error {
	for _, conflict := range compactionConflicts(after) {
		if !slices.Contains(compactionConflicts(before), conflict) {
			return fmt.Errorf("%s=%s cannot be combined with %s", attrCleanupPolicy, Compaction, conflict)
		}
	}
	return nil
}

func compactionConflicts(attributes map[string]string) (conflicts []string) {
	if attributes[attrCleanupPolicy] != string(Compaction) {
		return nil
	}
	if hours, err := strconv.ParseInt(attributes[attrLocalTime], 10, 64); err == nil && hours >= 0 {
		conflicts = append(conflicts, attrLocalTime+": the tiered store keeps replaced and deleted values")
	}
	if attributes[attrMessageType] == string(Lite) {
		conflicts = append(conflicts, "message.type=LITE: lite topics are read from the log only, so their last values expire")
	}
	if protocol.DedupOf(attributes).On() && attributes[protocol.AttrDedupBy] == protocol.DedupByKey {
		conflicts = append(conflicts, protocol.AttrDedupBy+"=key: the window drops a new value of a key as a duplicate. Deduplicate by id")
	}
	return conflicts
}
