// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"bytes"
	"strconv"
)

// OffsetInLMQ returns the offset of a stored message in one of its light message queues, or -1.
func OffsetInLMQ(properties []byte, queue string) int64 {
	names, _ := FindProperty(properties, PropMultiDispatch)
	offsets, _ := FindProperty(properties, PropMultiQueueOffset)
	for name := range bytes.SplitSeq(names, []byte(",")) {
		var digits []byte
		digits, offsets, _ = bytes.Cut(offsets, []byte(","))
		if offset, err := strconv.ParseInt(string(digits), 10, 64); err == nil && string(name) == queue {
			return offset
		}
	}
	return -1
}
