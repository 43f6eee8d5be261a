// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package staterecord

import "github.com/goddard-mq/goddard/internal/wire/protocol"

// Versioned is a record of a table that has a data version.
type Versioned interface {
	// MadeVersion returns the version of the table after the change.
	MadeVersion() protocol.DataVersion
}

// IsNewer reports whether a record must be applied to a table with the given version. A table with a larger counter or
// a later time contains the change, or another server has written it since.
func IsNewer(record, table protocol.DataVersion) bool {
	return record.Counter > table.Counter && record.Timestamp >= table.Timestamp
}
