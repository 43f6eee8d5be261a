// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segment

import (
	"fmt"
	"strconv"
	"strings"
)

// nameDigits is the number of decimal digits in a file name.
const nameDigits = 20

// These suffixes follow the name of a log file.
const (
	compressedSuffix = ".compressed"
	copySuffix       = ".copy" // marks the unfinished copy in the other form
)

// IsCompressed reports whether a name or path is that of a compressed log file.
func IsCompressed(name string) bool { return strings.HasSuffix(name, compressedSuffix) }

// ParseLogName is like ParseName, but also accepts the name of a compressed file.
func ParseLogName(name string) (start int64, ok bool) {
	return ParseName(strings.TrimSuffix(name, compressedSuffix))
}

// Name returns the name of the file that begins at an offset (RocketMQ: UtilAll.offset2FileName).
func Name(start int64) string { return fmt.Sprintf("%0*d", nameDigits, start) }

// ParseName returns the offset for a file name. ok is false if the name is not an offset.
func ParseName(name string) (start int64, ok bool) {
	if len(name) != nameDigits {
		return 0, false
	}
	for i := range len(name) {
		if name[i] < '0' || name[i] > '9' {
			return 0, false
		}
	}
	start, err := strconv.ParseInt(name, 10, 64)
	return start, err == nil
}
