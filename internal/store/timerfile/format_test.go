// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timerfile

import (
	"encoding/hex"
	"testing"
)

const (
	second = 1000
	begin  = 1_700_000_000 * second
)

// javaUnit is a unit as a Java broker writes it.
const javaUnit = "00000034" + "ffffffffffffffff" + "00000001" + "0000018bcfe56800" + "0000ea60" + "0000000000001000" + "00000086" + "00000000" + "0000000000000000"

func FuzzDecode(f *testing.F) {
	f.Add(make([]byte, UnitSize))
	b, err := hex.DecodeString(javaUnit)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b)
	f.Add(AppendUnit(nil, &Unit{Slot: begin, Due: begin + 1, Physical: 100, Size: 100, Previous: NoUnit}, begin))
	f.Add((&Checkpoint{Java: JavaCheckpoint{ReadTime: begin}, Mark: Mark{Precision: second}}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if u, ok, full := DecodeUnit(b, second); ok {
			if full || u.Physical < 0 || u.Size <= 0 || u.Slot < 0 || u.Slot%second != 0 || u.Due < 0 || u.Previous < NoUnit {
				t.Errorf("%+v, full=%v of %d bytes", u, full, len(b))
			}
			again, ok, _ := DecodeUnit(AppendUnit(nil, &u, u.Slot), second)
			if u.NoSum = false; !ok || again != u {
				t.Errorf("%+v becomes %+v, %t", u, again, ok)
			}
		}
		if c, own, ok := DecodeCheckpoint(b); ok && (c.Java.ReadTime < 0 || c.Java.QueueOffset < 0) {
			t.Errorf("%+v", c)
		} else if own && string(c.Encode()) != string(b[:CheckpointSize]) {
			t.Errorf("%+v has another encoding", c)
		}
		if len(b) >= SlotSize {
			again := make([]byte, SlotSize)
			DecodeSlot(b).Encode(again)
			if string(again[:28]) != string(b[:28]) {
				t.Errorf("slot %x becomes %x", b[:28], again)
			}
		}
	})
}
