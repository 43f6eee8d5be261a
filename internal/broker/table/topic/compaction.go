// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/attr"
)

// Compacted returns the names of the compacted topics.
func (t *Table) Compacted() []string { return slices.Clone(t.retentionTimes().compacted) }

// checkCompaction returns an error if a change of attributes adds a conflict with compaction. It accepts the conflicts that a topic has had
// before, because Java brokers and earlier releases allow them.
func checkCompaction(before, after map[string]string) error {
	for _, conflict := range attr.CompactionConflicts(after) {
		if !slices.Contains(attr.CompactionConflicts(before), conflict) {
			return errors.New(conflict)
		}
	}
	return nil
}
