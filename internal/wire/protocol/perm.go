// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Permission bits of topics and brokers (RocketMQ: PermName).
const (
	PermInherit  int32 = 1 // topics may be created from this template
	PermWrite    int32 = 2
	PermRead     int32 = 4
	PermPriority int32 = 8 // unused

	PermReadWrite = PermRead | PermWrite
)

// CanRead reports whether consumers may read.
func CanRead(perm int32) bool { return perm&PermRead != 0 }

// CanWrite reports whether producers may write.
func CanWrite(perm int32) bool { return perm&PermWrite != 0 }

// CanInherit reports whether the topic is a template for topics that are created on first use.
func CanInherit(perm int32) bool { return perm&PermInherit != 0 }

// ValidPerm reports whether perm has only read, write and inherit bits.
func ValidPerm(perm int32) bool { return perm >= 0 && perm < PermPriority }

// PermText returns "RWX" with a dash for each bit that is not set (RocketMQ: PermName.perm2String).
func PermText(perm int32) string {
	text := []byte("---")
	if CanRead(perm) {
		text[0] = 'R'
	}
	if CanWrite(perm) {
		text[1] = 'W'
	}
	if CanInherit(perm) {
		text[2] = 'X'
	}
	return string(text)
}
