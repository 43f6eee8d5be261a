// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// javaFiles is the content of the files that a Java broker left, and the messages of its queue rmq_sys_wheel_timer.
type javaFiles struct {
	LogFirst   int64             `json:"logFirst"` // name of the first file
	TimerLog   []byte            `json:"timerLog"`
	TimerCheck string            `json:"timerCheck"`
	Wheel      map[string]string `json:"wheel"` // the other slots are zero
	Messages   []struct {
		Physical int64  `json:"physical"`
		Size     int32  `json:"size"`
		Topic    string `json:"topic"`
		OutMs    int64  `json:"outMs"`
		Delete   bool   `json:"delete"`
	} `json:"messages"`
}

const javaFileSize = 1040

func (f *javaFiles) LogEnd() int64 {
	last := f.Messages[len(f.Messages)-1]
	return last.Physical + int64(last.Size)
}

func (f *javaFiles) Sync() error { return nil }

func (f *javaFiles) Entries(_ string, _ int32, from int64, count int) (entries []store.QueueEntry) {
	for _, m := range f.Messages[from:min(int(from)+count, len(f.Messages))] {
		entries = append(entries, store.QueueEntry{PhysicalOffset: m.Physical, Size: m.Size})
	}
	return entries
}

// write writes the files to a directory.
func (f *javaFiles) write(t *testing.T, root string) {
	t.Helper()
	for i := 0; i < len(f.TimerLog); i += javaFileSize {
		write(t, filepath.Join(root, "timerlog", segment.Name(f.LogFirst+int64(i))), f.TimerLog[i:i+javaFileSize])
	}
	check, err := hex.DecodeString(f.TimerCheck)
	must(t, err)
	write(t, filepath.Join(root, "config", "timercheck"), append(check, make([]byte, 4096-len(check))...))
	wheel := make([]byte, timerfile.WheelBytes)
	for place, text := range f.Wheel {
		i, err := strconv.Atoi(place)
		must(t, err)
		b, err := hex.DecodeString(text)
		must(t, err)
		copy(wheel[i*timerfile.SlotSize:], b)
	}
	write(t, filepath.Join(root, "timerwheel"), wheel)
}

func write(t *testing.T, path string, b []byte) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, b, 0o644))
}

// The index that a Java broker left has each message that is not delivered, once, and the files stay as Java wrote them.
func TestJavaFiles(t *testing.T) {
	t.Parallel()
	for _, situation := range []string{"clean", "killed"} {
		t.Run(situation, func(t *testing.T) {
			b, err := os.ReadFile(filepath.Join("testdata", situation+".json"))
			must(t, err)
			var f javaFiles
			must(t, json.Unmarshal(b, &f))
			root := t.TempDir()
			f.write(t, root)
			file, err := os.ReadFile(filepath.Join(root, "config", "timercheck"))
			must(t, err)
			check, _, _ := timerfile.DecodeCheckpoint(file)
			cfg := IndexConfig{
				Root: root, Store: &f, FileBytes: javaFileSize, Logger: slog.New(slog.DiscardHandler),
				Now: func() time.Time { return time.UnixMilli(check.Java.ReadTime) },
			}
			for range 2 { // the second time, the files are Goddard's
				x, err := OpenIndex(cfg)
				must(t, err)
				s := x.State()
				if s.ReadTime != check.Java.ReadTime || s.QueueOffset != check.Java.QueueOffset {
					t.Errorf("state %+v, checkpoint %+v", s, check.Java)
				}
				for _, m := range f.Messages[s.QueueOffset:] {
					e := Entry{Slot: m.OutMs, Due: m.OutMs + second, Physical: m.Physical, Size: m.Size, Delete: m.Delete}
					must(t, x.Add(&e))
				}
				f.check(t, x)
				must(t, x.Close())
			}
			f.checkFiles(t, root, check.Java.ReadTime)
		})
	}
}

// check compares the index with the messages.
func (f *javaFiles) check(t *testing.T, x *Index) {
	t.Helper()
	found := map[int64]Entry{}
	for slot, ok := x.Next(0); ok; slot, ok = x.Next(slot + second) {
		entries, err := x.Entries(slot)
		must(t, err)
		for _, e := range entries {
			if _, twice := found[e.Physical]; twice {
				t.Errorf("message at %d is in the index twice", e.Physical)
			}
			found[e.Physical] = e
		}
	}
	pending := 0
	for _, m := range f.Messages {
		e, ok := found[m.Physical]
		switch {
		case m.OutMs < x.State().ReadTime:
			if ok {
				t.Errorf("message at %d is delivered, and in the index", m.Physical)
			}
			continue
		case !ok:
			t.Errorf("message at %d is not in the index", m.Physical)
		case e.Roll && e.Slot >= m.OutMs || !e.Roll && (e.Slot != m.OutMs || e.Due != m.OutMs+second),
			e.Size != m.Size, e.Delete != m.Delete, e.TopicHash != message.HashString([]byte(m.Topic)):
			t.Errorf("message %+v is in the index as %+v", m, e)
		}
		pending++
	}
	if pending < 100 || pending != len(found) {
		t.Errorf("%d messages are pending, %d are in the index", pending, len(found))
	}
}

// checkFiles compares the files with those that Java wrote.
func (f *javaFiles) checkFiles(t *testing.T, root string, readTime int64) {
	t.Helper()
	wheel, err := os.ReadFile(filepath.Join(root, "timerwheel"))
	must(t, err)
	for place, text := range f.Wheel {
		i, _ := strconv.Atoi(place)
		got := wheel[i*timerfile.SlotSize:][:timerfile.SlotSize]
		if number, err := strconv.ParseInt(text[:16], 16, 64); err != nil || number*second < readTime { // delivered
			text = hex.EncodeToString(make([]byte, timerfile.SlotSize))
		}
		if hex.EncodeToString(got) != text {
			t.Errorf("slot %s is %x, Java wrote %s", place, got, text)
		}
	}
	log := f.TimerLog
	for at := 0; at < len(log); at += timerfile.UnitSize {
		u, ok, full := timerfile.DecodeUnit(log[at:at-at%javaFileSize+javaFileSize], second)
		if full {
			left := javaFileSize - at%javaFileSize
			if got := timerfile.AppendFileEnd(nil, int64(left)); string(got) != string(log[at:at+timerfile.EndSize]) {
				t.Errorf("file end %x, Java wrote %x", got, log[at:at+timerfile.EndSize])
			}
			at += left - timerfile.UnitSize
			continue
		}
		if !ok {
			break
		}
		got := timerfile.AppendUnit(nil, &u, int64(binary.BigEndian.Uint64(log[at+16:])))
		if string(got[:timerfile.UnitSize-8]) != string(log[at:at+timerfile.UnitSize-8]) {
			t.Errorf("unit %x, Java wrote %x", got, log[at:at+timerfile.UnitSize])
		}
	}
}

func (*javaFiles) ParentOf(m *store.Message) int32 { return m.QueueID }
