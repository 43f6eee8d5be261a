// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Formats are optional fields with which a broker reports versions of its data format. Both are 0 if it is a RocketMQ broker or an older
// Goddard. See package dataformat.
type Formats struct {
	Format       int `header:"dataFormat,omitempty"`       // the highest that the broker understands
	StoredFormat int `header:"storedDataFormat,omitempty"` // of its directory
}

// Names of the same values in the state of a broker, see RuntimeInfoHeader.
const (
	FormatKey       = "dataFormat"
	StoredFormatKey = "storedDataFormat"
)
