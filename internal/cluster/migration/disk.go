// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package migration

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// Disk describes the log of a Java broker and its disk. A fact that is not known has its zero value.
type Disk struct {
	LogBytes   int64
	LogAge     time.Duration // is the age of the oldest message
	TotalBytes int64
	Used       float64 // is the used part of the disk, from 0 to 1
}

// DiskOf returns the facts in a broker's response to GET_BROKER_RUNTIME_INFO.
func DiskOf(info map[string]string, now time.Time) (d Disk) {
	number := func(text string) float64 {
		n, _ := strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64) // Java formats sizes for its locale.
		return n
	}
	d.LogBytes = int64(number(info["commitLogMaxOffset"]) - number(info["commitLogMinOffset"]))
	d.Used = number(info["commitLogDiskRatio"])
	if oldest := int64(number(info["earliestMessageTimeStamp"])); oldest > 0 {
		d.LogAge = now.Sub(time.UnixMilli(oldest))
	}
	if words := strings.Fields(info["commitLogDirCapacity"]); len(words) > 3 { // Total : 252.0 GiB, Free : 234.8 GiB.
		shift := 10 * (1 + strings.IndexByte("KMGTPE", words[3][0]))
		d.TotalBytes = int64(number(words[2]) * float64(int64(1)<<shift))
	}
	return d
}

// leastSample is the age from which a log that has lost no file shows how fast it grows.
const leastSample = time.Hour

// smallDisk finds a disk that fills before its messages expire, if they keep arriving as they have so far.
func smallDisk(s *Source) string {
	d := s.Disk
	known := d.LogBytes > 0 && d.LogAge > 0 && d.TotalBytes > 0 && (s.LogBegin > 0 || d.LogAge >= leastSample)
	if !known || s.Settings["holdUnreadMessages"] == "false" { // Java shows the keys of its file that it does not know.
		return ""
	}
	hours, _ := strconv.ParseFloat(s.Settings["fileReservedTime"], 64)
	percent, _ := strconv.ParseFloat(s.Settings["diskSpaceCleanForciblyRatio"], 64)
	full := min(max(cmp.Or(percent, 85), 30), 85) / 100
	room := max(full-d.Used, 0) * float64(d.TotalBytes)
	holds := d.LogAge.Hours() * (1 + room/float64(d.LogBytes))
	if holds >= hours {
		return ""
	}
	return fmt.Sprintf("the disk of %s holds the messages of about %.1f hours, and fileReservedTime is %.0f",
		textvalue.FormatBytes(d.TotalBytes), holds, hours)
}
