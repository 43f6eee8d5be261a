// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package textvalue

import (
	"errors"
	"fmt"
	"math"
	"strings"
)

// byteUnits has the factors of the units, in lower case.
var byteUnits = map[string]float64{
	"b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
}

// Bytes reads a number of bytes, or a size such as 500kB or 10MiB.
func Bytes(text string) (int64, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	number := strings.TrimRight(text, "bkmgti")
	if number == text {
		return Int(text, 64)
	}
	x, err := Float(number)
	factor, known := byteUnits[text[len(number):]]
	if err != nil || !known || x < 0 || x*factor > math.MaxInt64/2 {
		return 0, errors.New("want a number of bytes, or a size such as 500kB or 10MiB")
	}
	return int64(math.Ceil(x * factor)), nil
}

// FormatBytes formats a number of bytes: 798 B, 1.2 KiB, 98.3 GiB. RocketMQ's tools parse this form in the runtime info of a broker.
func FormatBytes(n int64) string {
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	size, unit := float64(n)/1024, 0
	for size >= 1024 {
		size, unit = size/1024, unit+1
	}
	return fmt.Sprintf("%.1f %ciB", size, "KMGTPE"[unit])
}
