// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package reclaim

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const (
	fileBytes = 1 << 20
	never     = time.Duration(math.MaxInt64)
)

// model is a disk on which removed files and other writers change the usage.
type model struct {
	vfs.FS
	t     *testing.T
	watch *Watch
	began time.Time

	delay    time.Duration // is the time after which a removal frees its space
	bySync   bool          // is true if a sync of the file system frees the space
	rate     int64         // is what others write, in bytes a second
	full     bool          // is true if the files are removed with RemoveFull
	other    int64
	removals []*freeing
}

type freeing struct {
	at    time.Time
	delay time.Duration
	bytes int64
}

func (m *model) Usage(string) (vfs.Usage, error) {
	used := 1<<30 + m.other + int64(time.Since(m.began).Seconds()*float64(m.rate))
	for _, r := range m.removals {
		if time.Since(r.at) >= r.delay {
			used -= r.bytes
		}
	}
	return vfs.Usage{Total: 1 << 40, Free: 1<<40 - used}, nil
}

func (m *model) SyncAll(string) error {
	if m.bySync {
		m.release()
	}
	return nil
}

// release frees the space of all removed files.
func (m *model) release() {
	for _, r := range m.removals {
		r.delay = 0
	}
}

// remove removes a file, while another program writes a burst of bytes.
func (m *model) remove(bytes, burst int64) {
	if err := vfs.WriteFile(m, "/data/file", make([]byte, bytes)); err != nil {
		m.t.Fatal(err)
	}
	remove := func() error {
		m.removals = append(m.removals, &freeing{time.Now(), m.delay, bytes})
		m.other += burst
		return m.Remove("/data/file")
	}
	var err error
	if m.full {
		err = m.watch.RemoveFull(m.t.Context(), "/data/file", remove)
	} else {
		err = m.watch.Remove(m.t.Context(), []string{"/data/file"}, remove)
	}
	if err != nil {
		m.t.Fatal(err)
	}
}

// pass lets some seconds pass, and reports whether the disk has counted as keeping deleted files meanwhile.
func (m *model) pass(seconds int) (kept bool) {
	for range seconds {
		time.Sleep(time.Second)
		m.watch.Observe()
		m.watch.Commit()
		kept = kept || m.watch.State().KeepsDeleted
	}
	return kept
}

func run(t *testing.T, situation string, test func(m *model)) {
	t.Run(situation, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			m := &model{FS: faultfs.NewDisk(), t: t, began: time.Now()}
			if err := m.MkdirAll("/data"); err != nil {
				t.Fatal(err)
			}
			m.watch = New(m, fileBytes)
			m.watch.Enable(true)
			test(m)
		})
	})
}

func TestWhenADiskKeepsDeletedFiles(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		situation string
		delay     time.Duration
		bySync    bool
		rate      int64
		want      bool
	}{
		{situation: "space is freed at once"},
		{situation: "others write much more than is removed", rate: 1000 * fileBytes},
		{situation: "space is freed after a moment, beside a fast writer", delay: 3 * time.Millisecond, rate: 100 * fileBytes},
		{situation: "space is freed after ten seconds", delay: 10 * time.Second, rate: fileBytes / 2},
		{situation: "space is freed by a commit", delay: never, bySync: true, rate: fileBytes},
		{situation: "a snapshot keeps the files", delay: never, want: true},
		{situation: "a snapshot keeps the files, beside a fast writer", delay: never, rate: 100 * fileBytes, want: true},
	} {
		run(t, row.situation, func(m *model) {
			m.delay, m.bySync, m.rate = row.delay, row.bySync, row.rate
			for range 5 {
				m.remove(fileBytes, 0)
			}
			if kept := m.pass(15); kept != row.want || m.watch.State().Pending != 0 {
				m.t.Errorf("keeps deleted files: %t, with the state %+v", kept, m.watch.State())
			}
		})
	}
	run(t, "bursts of another writer hide single removals", func(m *model) {
		for range 5 {
			m.remove(fileBytes, 10*fileBytes)
			if m.pass(20) {
				m.t.Fatal("the disk counts as keeping deleted files")
			}
			m.remove(fileBytes, 0)
		}
	})
	run(t, "the disk has plenty of room", func(m *model) {
		m.delay = never
		m.watch.Enable(false)
		m.remove(3*fileBytes, 0)
		if m.pass(20) {
			m.t.Error("the disk counts as keeping deleted files")
		}
	})
}

func TestWhenADiskStopsKeepingDeletedFiles(t *testing.T) {
	t.Parallel()
	churn := func(m *model) {
		for range 100 {
			m.other += fileBytes / 2
			m.pass(1)
			m.other -= fileBytes / 2
			m.pass(1)
		}
	}
	restart := func(m *model) {
		vain := m.watch.State().Vain
		m.watch = New(m, fileBytes)
		m.watch.Restore(vain, []string{"/data"})
	}
	for situation, row := range map[string]struct {
		then func(m *model)
		ends bool
	}{
		"the snapshot is deleted":                 {(*model).release, true},
		"the snapshot is deleted after a restart": {func(m *model) { restart(m); m.release() }, true},
		"a full file frees its space":             {func(m *model) { m.remove(fileBytes, 0) }, true},
		"the disk is enlarged":                    {func(m *model) { m.watch.Enable(false) }, true},
		"a small file frees its space":            {func(m *model) { m.remove(fileBytes/10, 0) }, false},
		"another program has temporary files":     {churn, false},
		"the server restarts":                     {restart, false},
	} {
		run(t, situation, func(m *model) {
			m.delay = never
			m.remove(4*fileBytes, 0)
			if !m.pass(15) {
				m.t.Fatal("the snapshot is not noticed")
			}
			m.delay = 0
			row.then(m)
			if kept := m.pass(1); kept == row.ends {
				m.t.Errorf("keeps deleted files: %t", kept)
			}
		})
	}
}

func TestCompressedFileCountsLikeAFullOne(t *testing.T) {
	t.Parallel()
	run(t, "under a snapshot, and after it", func(m *model) {
		m.full = true
		m.delay = never
		m.remove(fileBytes/16, 0)
		m.remove(fileBytes/16, 0)
		if !m.pass(15) || m.watch.State().Vain != fileBytes/8 {
			m.t.Fatalf("the state is %+v", m.watch.State())
		}
		m.delay = 0
		m.remove(fileBytes/64, 0)
		if m.watch.State().KeepsDeleted {
			m.t.Error("a removal that works has changed nothing")
		}
	})
}
