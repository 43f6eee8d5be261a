// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Keys of Goddard's own values about compression at rest in the response to GET_BROKER_RUNTIME_INFO. RocketMQ and
// Goddard 1.5 have none of them.
const (
	PlainBytesKey      = "goddardPlainBytes"         // is the size of the log and the segments without compression
	SavedBytesKey      = "goddardSavedBytes"         // is how much less they take on disk
	CompressedFilesKey = "goddardCompressedLogFiles" // is the number of compressed files in the log
)
