// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package attr

import (
	"strconv"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CompactionConflicts returns a sentence for each attribute of a compacted topic that cannot work with compaction.
func CompactionConflicts(values map[string]string) (conflicts []string) {
	if !protocol.IsCompacted(values) {
		return nil
	}
	const with = "cleanup.policy=COMPACTION cannot be combined with "
	if hours, err := strconv.ParseInt(values["tiered.local.time"], 10, 64); err == nil && hours >= 0 {
		conflicts = append(conflicts, with+"tiered.local.time: the tiered store keeps replaced and deleted values")
	}
	if values["message.type"] == "LITE" {
		conflicts = append(conflicts, with+"message.type=LITE: lite topics are read from the log only, so their last values expire")
	}
	if window := protocol.DedupOf(values); window.On() && window.ByKey {
		conflicts = append(conflicts, with+"dedup.by=key: the window drops a new value of a key as a duplicate. Deduplicate by id")
	}
	return conflicts
}
