// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/storecmd"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
)

func TestDumpTimerFiles(t *testing.T) {
	t.Parallel()
	const slot = 1_700_000_000_000
	var log []byte
	for i, e := range []timerfile.Entry{
		{Slot: slot, Due: slot + 7, Physical: 100, Size: 90, TopicHash: 5},
		{Slot: slot, Due: slot + 9, Physical: 200, Size: 90, TopicHash: 5, Delete: true},
		{Slot: slot + 1000, Due: slot + 90_000_000, Physical: 300, Size: 90, TopicHash: 5, Roll: true},
	} {
		log = timerfile.AppendUnit(log, &timerfile.Unit{Entry: e, Previous: int64(i%2*timerfile.UnitSize) - 1}, slot-5000)
	}
	wheel := make([]byte, timerfile.WheelBytes)
	const number = slot / 1000
	timerfile.Slot{Number: number, First: 0, Last: 52, Count: 0}.Encode(wheel[number%timerfile.SlotCount*timerfile.SlotSize:])
	check := timerfile.Checkpoint{Java: timerfile.JavaCheckpoint{ReadTime: slot, QueueOffset: 3}, Mark: timerfile.Mark{Precision: 1000}}
	dir := t.TempDir()
	write := func(name string, b []byte) {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, b, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	write("timerlog/00000000000000000000", append(log, make([]byte, 1000)...))
	write("timerwheel", wheel)
	write("config/timercheck", append(check.Encode(), make([]byte, 3584)...))

	units := printedLines[storecmd.TimerUnitLine](t, "dump", "timerlog", dir)
	if len(units) != 3 || units[1].Physical != 200 || !units[1].Delete || !units[2].Roll || units[2].Position != 104 {
		t.Errorf("units: %+v", units)
	}
	slots := printedLines[storecmd.TimerSlotLine](t, "dump", "timerwheel", dir)
	if len(slots) != 1 || slots[0].Last != 52 || slots[0].Time != units[0].Slot {
		t.Errorf("slots: %+v", slots)
	}
	if c := printedLines[storecmd.TimerCheckpointLine](t, "dump", "timercheck", dir); c[0].QueueOffset != 3 || c[0].Precision != 1000 || c[0].ReadTime != units[0].Slot {
		t.Errorf("checkpoint: %+v", c)
	}
	for _, row := range []struct {
		file  string
		lines int
		text  string
	}{{"timerlog", 5, "cancels another message"}, {"timerwheel", 2, "52"}, {"timercheck", 16, "Used after a power failure"}} {
		got := printed(t, "dump", row.file, dir)
		if got.code != exitOK || strings.Count(got.out, "\n") != row.lines || !strings.Contains(got.out, row.text) {
			t.Errorf("%s: exit %d, %s\n%s", row.file, got.code, got.err, got.out)
		}
	}

	log[60] ^= 1
	write("timerlog/00000000000000000000", log)
	if got := printed(t, "dump", "timerlog", dir); got.code != exitFailed || !strings.Contains(got.out, "52  DAMAGED: no valid unit") {
		t.Errorf("damaged unit: exit %d, %s\n%s", got.code, got.err, got.out)
	}
}
