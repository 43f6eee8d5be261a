// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package header

// Writer appends extFields to the frame that is being encoded. It is implemented by package remoting. All values are sent as
// text.
type Writer interface {
	Text(key, value string)
	Bytes(key string, value []byte)
	Int32(key string, value int32)
	Int64(key string, value int64)
	Bool(key string, value bool)
}

// Encoder writes the extFields of a command. Frequent commands implement it without allocations.
type Encoder interface{ EncodeFields(w Writer) }
