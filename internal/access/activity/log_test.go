// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package activity

import (
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// disk is a file system that can be full, and that does not sync directories.
type disk struct {
	vfs.FS
	full bool
}

func (d *disk) Open(name string, flag int) (vfs.File, error) {
	if d.full && flag&os.O_CREATE != 0 {
		return nil, syscall.ENOSPC
	}
	return d.FS.Open(name, flag)
}

func (d *disk) SyncDir(string) error { return nil }

// server is a log with a clock and a disk. The test takes the steps of Log.Run.
type server struct {
	*saver
	disk      disk
	dir       string
	now       time.Time
	upgrading bool
}

func newServer(t testing.TB) *server {
	s := &server{disk: disk{FS: vfs.OS}, dir: t.TempDir(), now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)}
	s.start()
	return s
}

// start is a crash, unless save(true) comes before.
func (s *server) start() {
	s.saver = &saver{Log: New(Config{
		FS:      &s.disk,
		Dir:     s.dir,
		Now:     func() time.Time { return s.now },
		Logger:  slog.New(slog.DiscardHandler),
		MaySave: func() bool { return !s.upgrading },
	})}
	s.load()
	s.save(false)
}

func (s *server) pass(d time.Duration) {
	s.now = s.now.Add(d)
	s.save(false)
}

func hostNumber(n int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, byte(n >> 8), byte(n)}) }

func (s *server) read(user string, host int, topic string, messages int) {
	s.forgetTime()
	a := s.Actor(Identity{User: user, Key: "k"}).At(hostNumber(host))
	a.Add(Login, nil, 0)
	a.Add(Read, []byte(topic), messages)
}

// want checks the messages of the user shop, and returns the answer.
func (s *server) want(t *testing.T, situation string, q Query, messages int64) Answer {
	t.Helper()
	q.User = "shop"
	a := s.Answer(q)
	var sum int64
	for _, r := range a.Rows {
		sum += r.Messages
	}
	if sum != messages {
		t.Errorf("%s: %d messages, want %d", situation, sum, messages)
	}
	return a
}

func TestHoursSurviveRestarts(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	begin := s.now
	s.read("shop", 1, "orders", 5)
	s.read("other", 1, "orders", 1000)
	s.pass(time.Minute)
	s.want(t, "saved and in memory", Query{}, 5)
	s.pass(time.Hour)
	s.read("shop", 1, "orders", 7)
	s.save(true)
	s.start()
	s.read("shop", 1, "orders", 1)
	if a := s.want(t, "after a stop", Query{}, 13); len(a.Rows) != 2 || !a.Since.Equal(begin) || len(a.Crashes) > 0 {
		t.Errorf("after a stop: %+v", a)
	}
	if a := s.want(t, "hourly", Query{Hourly: true}, 13); len(a.Rows) != 4 {
		t.Errorf("hourly: %+v", a.Rows)
	}
	s.want(t, "the second hour", Query{From: begin.Add(time.Hour)}, 8)
	s.want(t, "the first hour", Query{Until: begin.Add(time.Hour)}, 5)

	s.read("shop", 2, "orders", 2)
	s.pass(SaveInterval)
	s.read("shop", 3, "orders", 100)
	s.start()
	if a := s.want(t, "after a crash", Query{}, 15); len(a.Crashes) != 1 {
		t.Errorf("the crashes are %v", a.Crashes)
	}
	if a := s.want(t, "last uses", Query{LastUse: true}, 0); len(a.Rows) != 2 {
		t.Errorf("the last uses are %+v", a.Rows)
	}
}

func TestNothingIsLostWhileFilesCannotBeWritten(t *testing.T) {
	t.Parallel()
	for _, upgrading := range []bool{false, true} {
		s := newServer(t)
		s.dir = t.TempDir()
		s.upgrading, s.disk.full = upgrading, !upgrading
		s.start()
		for range 5 {
			s.read("shop", 1, "orders", 1)
			s.pass(time.Hour)
		}
		a := s.want(t, "meanwhile", Query{}, 5)
		if files, _ := os.ReadDir(s.dir); len(files) > 0 || a.Upgrading != upgrading || (a.SaveError == "") != upgrading {
			t.Errorf("upgrading %t: the files are %v, and the gaps %+v", upgrading, files, a.Gaps)
		}
		s.upgrading, s.disk.full = false, false
		if s.Answer(Query{LastUse: true}).Upgrading {
			t.Error("a finished upgrade is reported until the next save")
		}
		s.pass(SaveInterval)
		s.start()
		if a := s.want(t, "afterwards", Query{}, 5); a.Upgrading || a.SaveError != "" {
			t.Errorf("upgrading %t: the gaps remain: %+v", upgrading, a.Gaps)
		}
	}
}

func TestDamageIsReportedOrHarmless(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.read("shop", 1, "orders", 5)
	s.pass(time.Hour)
	s.read("shop", 2, "orders", 7)
	s.save(true)
	if err := os.Truncate(s.path(stateFile), 20); err != nil {
		t.Fatal(err)
	}
	s.start()
	if a := s.want(t, "without the state", Query{LastUse: true}, 0); len(a.Rows) != 2 {
		t.Errorf("the last uses are %+v", a.Rows)
	}
	files, _ := s.files()
	path := s.path(files[0].name)
	intact, _ := os.ReadFile(path)
	for i := range intact {
		damaged := slices.Clone(intact)
		damaged[i] ^= 1
		if err := os.WriteFile(path, damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		want := int64(12)
		if s.Answer(Query{User: "shop"}).Damaged > 0 {
			want = 7
		}
		s.want(t, fmt.Sprint("byte ", i), Query{}, want)
	}
}

func TestOneUserCannotPushOutOthers(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	const n = 5 * userRows
	for i := range n {
		s.read("shop", i, fmt.Sprint("topic", i), 1)
	}
	a := s.want(t, "many hosts", Query{}, n)
	if len(a.Rows) > 2*userRows+2 || !slices.ContainsFunc(a.Rows, func(r Row) bool { return !r.Host.IsValid() && r.Key == "k" }) {
		t.Errorf("%d rows, or none for the other hosts", len(a.Rows))
	}
	for i := range 50 * userRows {
		s.read(fmt.Sprint("user", i/userRows), i, "orders", 1)
	}
	s.read("late", 1, "orders", 1)
	if rows := s.Answer(Query{User: "late"}).Rows; len(rows) != 2 || rows[0].Host != hostNumber(1) || rows[1].Host != hostNumber(1) {
		t.Errorf("a user in a full table has the rows %+v", rows)
	}
	if most := 2*tableRows + 52*(2*reservedRows+2); len(s.current.tallies) > most {
		t.Errorf("%d rows, want at most %d", len(s.current.tallies), most)
	}
}

func TestHostsBeyondTheLimitStillCountAsUse(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	for i := range 3 * keyHosts {
		s.now = s.now.Add(100 * time.Millisecond)
		s.read("shop", i, "orders", 1)
	}
	last := s.now
	s.pass(time.Hour)
	rows := s.Answer(Query{LastUse: true}).Rows
	if len(rows) != keyHosts+1 || !rows[0].Last.Equal(last) || rows[keyHosts].Host.IsValid() {
		t.Errorf("%d hosts, and the last use is %v instead of %v", len(rows), rows[0].Last, last)
	}
}

func TestWhichFilesExpire(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	for _, row := range []struct {
		situation string
		files     int
		apart     time.Duration
		clock     time.Duration // is the error of the clock
		want      int
	}{
		{"30 days", keptHours, time.Hour, 0, 0},
		{"31 days", keptHours + 24, time.Hour, 0, 22},
		{"a restart in each hour", 2 * keptHours, time.Hour / 2, 0, 0},
		{"a clock that is a year ahead", keptHours + 1, time.Hour, 365 * 24 * time.Hour, 1},
		{"a clock that is a year behind", keptHours + 24, time.Hour, -365 * 24 * time.Hour, 0},
		{"constant restarts", maxFiles + 3, time.Second, 0, 3},
	} {
		files := make([]file, row.files)
		for i := range files {
			files[i].hour = now.Add(-time.Duration(row.files-i) * row.apart)
		}
		if got := expired(files, now.Add(row.clock)); got != row.want {
			t.Errorf("%s: %d files expire, want %d", row.situation, got, row.want)
		}
	}
}

func TestExpiryMovesTheBeginning(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.read("shop", 1, "orders", 5)
	s.pass(time.Hour)
	second := s.now
	for i := range keptHours {
		name := fmt.Sprintf("%09d_%s", i+2, s.now.Format(tableName))
		if err := os.WriteFile(s.path(name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		s.now = s.now.Add(time.Hour)
	}
	s.pass(2 * time.Hour)
	s.start()
	s.want(t, "after 30 days", Query{}, 0)
	if a := s.Answer(Query{LastUse: true}); len(a.Rows) > 0 || !a.Since.Equal(second) {
		t.Errorf("the last uses are %+v, want none since %v", a, second)
	}
}

func TestRowsPassToAnotherLog(t *testing.T) {
	t.Parallel()
	endpoint, master := newServer(t), newServer(t)
	for i := range 3 {
		endpoint.read("shop", i, "orders", 2)
	}
	for range 3 {
		master.AddRows(endpoint.Take(4))
	}
	endpoint.want(t, "the endpoint", Query{}, 0)
	master.want(t, "the master", Query{}, 6)
}

func FuzzFiles(f *testing.F) {
	s := newServer(f)
	s.read("shop", 1, "orders", 5)
	s.pass(time.Hour)
	names, _ := filepath.Glob(s.path("*"))
	for _, name := range names {
		content, _ := os.ReadFile(name)
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		for _, name := range names {
			if err := os.WriteFile(name, content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		s.start()
		for _, r := range s.Answer(Query{User: "shop"}).Rows {
			if r.User != "shop" {
				t.Errorf("the answer has the row %+v", r)
			}
		}
	})
}
