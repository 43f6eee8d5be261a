// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"time"
)

// UniqueIDInfo holds the parts of a unique id.
type UniqueIDInfo struct {
	Addr    netip.Addr
	PID     uint16
	Time    time.Time
	Counter uint16
}

// ParseUniqueID parses a unique id. The id does not contain the month, so the latest possible time before now is returned.
// The location of now should be that of the producer.
func ParseUniqueID(id string, now time.Time) (UniqueIDInfo, error) {
	var info UniqueIDInfo
	if len(id) != IDLengthV4 && len(id) != IDLengthV6 {
		return info, fmt.Errorf("unique id %.64q has %d characters, not %d or %d", id, len(id), IDLengthV4, IDLengthV6)
	}
	b, err := hex.DecodeString(id)
	if err != nil {
		return info, fmt.Errorf("unique id %q: %w", id, err)
	}
	if len(id) == IDLengthV6 {
		info.Addr = netip.AddrFrom16([16]byte(b[:16]))
		b = b[16:]
	} else {
		info.Addr = netip.AddrFrom4([4]byte(b[:4]))
		b = b[4:]
	}
	info.PID = binary.BigEndian.Uint16(b)
	since := time.Duration(binary.BigEndian.Uint32(b[6:])) * time.Millisecond
	info.Counter = binary.BigEndian.Uint16(b[10:])

	begin := time.UnixMilli(monthOf(now).begin).In(now.Location())
	if begin.Add(since).After(now) {
		begin = begin.AddDate(0, -1, 0)
	}
	info.Time = begin.Add(since)
	return info, nil
}
