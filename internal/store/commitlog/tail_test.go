// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"bytes"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

// Followers get the bytes of the files, in one piece although they are in several chunks. This is also so after the log was cut, if the next record
// does not fit into the rest of the chunk, which then still contains the removed records.
func TestTailAfterCut(t *testing.T) {
	t.Parallel()
	l := newLog(t, faultfs.NewDisk(), func(c *Config) { c.FileSize, c.TailBytes, c.PendingBytes = 4*maxChunk, 4*maxChunk, 4*maxChunk })
	l.Start(0)
	l.SetRelease(Release{Wait: true, Keep: true})
	c := &Counter{}
	write := func(body string) (end int64) {
		add(t, l, c, new(answers), "m", draft(body))
		l.Drain()
		return l.Max()
	}
	cut := write(strings.Repeat("k", maxChunk-1000))
	write("removed")
	if err := l.Cut(cut); err != nil {
		t.Fatal(err)
	}
	want := make([]byte, write(strings.Repeat("n", 2000)))
	if _, err := l.files.ReadAt(want, 0); err != nil {
		t.Fatal(err)
	}
	for _, limit := range []int{int(cut), int(cut) + 1, len(want), 2 * len(want)} {
		got, err := l.ReadWritten(nil, 0, limit)
		if err != nil || !bytes.Equal(got, want[:min(limit, len(want))]) {
			t.Errorf("limit %d: %d of %d bytes, with the removed record: %v, error: %v", limit, len(got), len(want), bytes.Contains(got, []byte("removed")), err)
		}
	}
}

// A follower's socket may stall for minutes. The log must neither wait for it, nor change the bytes that are being sent.
func TestViewOutlivesTheTail(t *testing.T) {
	t.Parallel()
	for _, cut := range []bool{false, true} {
		l := newLog(t, faultfs.NewDisk(), nil)
		l.Start(0)
		l.SetRelease(Release{Wait: true, Keep: true})
		c := &Counter{}
		write := func(body string) (end int64) {
			add(t, l, c, new(answers), "m", draft(body))
			l.Drain()
			return l.Max()
		}
		first := write("first")
		end := write("second")
		parts, release := l.ViewWritten(0, maxChunk)
		want := bytes.Join(parts, nil)
		if int64(len(want)) != end {
			t.Fatalf("the view has %d of %d bytes", len(want), end)
		}
		if cut {
			if err := l.Cut(first); err != nil {
				t.Fatal(err)
			}
		}
		for l.Max() < 4*l.cfg.TailBytes {
			l.Confirm(write(strings.Repeat("n", 1000)))
		}
		if size := l.Max() - l.TailStart(); size > l.cfg.TailBytes {
			t.Errorf("cut %v: the tail has grown to %d bytes", cut, size)
		}
		if !bytes.Equal(bytes.Join(parts, nil), want) {
			t.Errorf("cut %v: the bytes of the view have changed", cut)
		}
		release()
	}
}

func TestCopyBuffer(t *testing.T) {
	t.Parallel()
	master, l := newLog(t, faultfs.NewDisk(), nil), newLog(t, faultfs.NewDisk(), nil)
	master.Start(0)
	l.Start(0)
	add(t, master, &Counter{}, new(answers), "m", draft("copied"))
	master.Drain()
	record, err := master.ReadWritten(nil, 0, maxChunk)
	if err != nil {
		t.Fatal(err)
	}
	const incomplete = "the start of the next record"
	buffer := l.CopyBuffer(append(record, incomplete...), len(record)+len(incomplete))
	if err := l.AppendCopies(0, buffer[:len(record)], make([]Entry, 1)); err != nil {
		t.Fatal(err)
	}
	parts, release := l.ViewWritten(0, maxChunk)
	if len(parts) != 1 || !bytes.Equal(parts[0], record) || &parts[0][0] != &buffer[0] {
		t.Errorf("the record is not where it was received, or has changed: %q", parts)
	}
	release()
	if l.CopyBuffer(nil, l.tail.size+1) != nil {
		t.Error("a buffer is larger than a chunk")
	}
	// A follower that has not stopped yet must not share memory with the records of the new master.
	for c := new(Counter); l.Max() < 4*l.cfg.TailBytes; l.Drain() {
		add(t, l, c, new(answers), "m", draft(strings.Repeat("n", 1000)))
	}
	if got := string(buffer[len(record):]); got != incomplete {
		t.Errorf("the log has written %q to the buffer", got)
	}
}

// TailStart returns the lowest offset in memory, or the end of the log if there is none.
func (l *Log) TailStart() int64 {
	if list := *l.tail.index.Load(); len(list) > 0 {
		return list[0].base
	}
	return l.written.Load()
}
