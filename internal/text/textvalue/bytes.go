// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package textvalue

import "fmt"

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
