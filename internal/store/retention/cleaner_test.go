// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const (
	fileBytes = 100
	logFiles  = 5
	day       = 24 * time.Hour
)

var errFailed = errors.New("planned failure")

// fakeStore is the log, the queues and the disk of a Cleaner. The log has five files with one message each, in the
// only queue of the topic T. The messages are 5, 4, 3, 2 and 1 days old. A file expires when the message in the next
// file is 60 hours old, so the first two files have expired. It is 12 o'clock, and files expire only at 4 o'clock.
type fakeStore struct {
	vfs.FS
	files   *segment.Files
	config  *Config
	options Options
	now     time.Time
	steady  time.Duration

	ages          []time.Duration // of the messages; a negative age lies in the future
	damaged       int64           // start of a file whose message cannot be read; 0: none
	delivered     int64
	topicStart    int64
	otherBytes    int64 // of the 1000 bytes of the disk, those that the log does not use
	checkpointErr error
	removeErr     error
	onRemove      func()
	queueCleanups int // calls of RemoveExpired

	reported []string // calls of Options.Removed and Options.Cleaned
	refusal  error    // of the last call of Options.Refuse
}

var testNoon = time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC)

func newFakeStore(t *testing.T) *fakeStore {
	disk := faultfs.NewDisk()
	must(t, disk.MkdirAll("/data/log"))
	files, err := segment.OpenLog(segment.NewHandles(disk, 16), fileBytes, 0, []string{"/data/log"}, nil)
	must(t, err)
	for i := range int64(logFiles) {
		must(t, files.Create(i*fileBytes))
	}
	s := &fakeStore{
		FS:        disk,
		files:     files,
		now:       testNoon,
		steady:    time.Second,
		ages:      []time.Duration{5 * day, 4 * day, 3 * day, 2 * day, day},
		delivered: math.MaxInt64,
		onRemove:  func() {},
		config: &Config{
			DeleteWhen:     "04",
			Reserved:       60 * time.Hour,
			BatchMax:       10,
			MaxUsedPercent: 60,
			CleanPercent:   75,
			WarningPercent: 90,
			CleanForcibly:  true,
		},
	}
	s.options = Options{
		Config:    func() *Config { return s.config },
		Logger:    slog.New(slog.DiscardHandler),
		FS:        s,
		Clock:     func() (time.Time, time.Duration) { return s.now, s.steady },
		Root:      "/data",
		LogDirs:   func() []string { return []string{"/data/log"} },
		StatePath: "/data/retention.json",
		Refuse:    func(err error, _ Reserve) { s.refusal = err },
		Removed: func(removals []Removal, why Cause) {
			s.reported = append(s.reported, fmt.Sprintf("%d-%d %s", removals[0].From, removals[0].To, why))
		},
		Cleaned: func() { s.reported = append(s.reported, "cleaned") },
	}
	s.writeState(t, fmt.Sprintf(`{"day":%d,"floors":{}}`, testNoon.UnixMilli()))
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *fakeStore) writeState(t *testing.T, text string) {
	must(t, vfs.ReplaceFile(s, s.options.StatePath, []byte(text)))
}

// open returns a new Cleaner, as after a start of the broker.
func (s *fakeStore) open(t *testing.T) *Cleaner {
	c := New(s.options, s, s)
	c.Load()
	must(t, c.Begin(s.Max()))
	c.MeasureDisks()
	return c
}

func (s *fakeStore) Usage(string) (vfs.Usage, error) {
	free := 1000 - s.otherBytes - int64(s.files.Len())*fileBytes
	return vfs.Usage{Total: 1000, Free: free, Available: free}, nil
}

func (s *fakeStore) Min() int64            { return s.files.Starts()[0] }
func (s *fakeStore) Max() int64            { return logFiles * fileBytes }
func (s *fakeStore) Confirmed() int64      { return s.Max() }
func (s *fakeStore) Delivered() int64      { return s.delivered }
func (s *fakeStore) Files() *segment.Files { return s.files }

func (s *fakeStore) StoreTime(offset int64) (int64, error) {
	if offset > 0 && offset == s.damaged {
		return 0, errFailed
	}
	return testNoon.Add(-s.ages[offset/fileBytes]).UnixMilli(), nil
}

func (s *fakeStore) NextRecord(from, limit int64) (int64, bool, error) {
	next := (from + fileBytes - 1) / fileBytes * fileBytes
	return next, next < limit, nil
}

func (s *fakeStore) SkipRecords(from, limit int64, old func(int64) bool) int64 {
	for ; from < limit; from += fileBytes {
		if ms, err := s.StoreTime(from); err != nil || !old(ms) {
			break
		}
	}
	return from
}

func (s *fakeStore) RemoveFirst() error {
	s.onRemove()
	if s.removeErr != nil {
		return s.removeErr
	}
	return s.files.Remove(s.Min())
}

func (s *fakeStore) All() []Queue { return []Queue{s} }

func (s *fakeStore) Of(topic string) []Queue {
	if topic != "T" {
		return nil
	}
	return s.All()
}

func (s *fakeStore) TopicStart(topic string) (int64, bool) { return s.topicStart, topic == "T" }
func (s *fakeStore) SetTopicStart(_ string, offset int64)  { s.topicStart = offset }
func (s *fakeStore) Checkpoint(int64) error                { return s.checkpointErr }
func (s *fakeStore) Bytes() int64                          { return 0 }

func (s *fakeStore) RemoveExpired(context.Context) error {
	s.queueCleanups++
	return nil
}

func (s *fakeStore) Topic() string { return "T" }
func (s *fakeStore) ID() int32     { return 0 }
func (s *fakeStore) Start() int64  { return max(s.Min(), s.topicStart) / fileBytes }

func (s *fakeStore) FirstRecord() (int64, bool) {
	if s.Start() == logFiles {
		return 0, false
	}
	return s.Start() * fileBytes, true
}

// fakeTier is a tier with the topic T.
type fakeTier struct {
	local    time.Duration // 0: T is not tiered
	releases bool
	uploaded int64 // the log is kept from this offset on
}

func (f fakeTier) Topics() map[string]time.Duration {
	if f.local == 0 {
		return nil
	}
	return map[string]time.Duration{"T": f.local}
}

func (f fakeTier) Releases(_ int64, age time.Duration) bool { return f.releases && age >= f.local }
func (f fakeTier) MayHide(_ string, end int64) bool         { return end <= f.uploaded }

func (f fakeTier) Keeps(end int64) error {
	if end > f.uploaded {
		return errFailed
	}
	return nil
}

// A condition changes a fakeStore before the Cleaner starts.
type condition = func(*fakeStore)

func deleteHour(s *fakeStore)      { s.config.DeleteWhen = "03; 12" }
func sizeLimit(s *fakeStore)       { s.config.ReservedBytes = 2 * fileBytes }
func failsCheckpoint(s *fakeStore) { s.checkpointErr = errFailed }
func nothingExpires(s *fakeStore)  { s.config.Reserved = 100 * day }

func diskAt(percent int64) condition {
	return func(s *fakeStore) { s.otherBytes = percent*10 - logFiles*fileBytes }
}

func undeliveredFrom(offset int64) condition {
	return func(s *fakeStore) { s.options.Undelivered = func() int64 { return offset } }
}

func topicKeeps(topic string, reserved time.Duration) condition {
	return func(s *fakeStore) {
		s.options.TopicRetention = func() map[string]time.Duration { return map[string]time.Duration{topic: reserved} }
	}
}

func withTier(f fakeTier) condition { return func(s *fakeStore) { s.options.Tier = f } }

// groupAllows lets the broker group limit the removal of files that have not expired.
func groupAllows(forSize, forDisk int64) condition {
	return func(s *fakeStore) {
		s.options.MayRemoveEarly = func(diskFull bool) int64 {
			if diskFull {
				return forDisk
			}
			return forSize
		}
	}
}

func TestWhatARoundRemoves(t *testing.T) {
	t.Parallel()
	type given = []condition
	const all = math.MaxInt64
	moving := func(s *fakeStore) { s.options.Free = func(int64) bool { return true } }
	for _, row := range []struct {
		situation string
		given     given
		files     int64 // that are removed
		messages  int64 // that cannot be read any more
		cause     Cause
	}{
		{"another hour", nil, 0, 0, ""},
		{"the hour of deletion", given{deleteHour}, 2, 2, CauseAge},
		{"another hour, and the disk fills up", given{diskAt(70)}, 2, 2, CauseAge},
		{"the last file stays", given{deleteHour, func(s *fakeStore) { s.config.Reserved = 0 }}, 4, 4, CauseAge},
		{"a limit for each round", given{deleteHour, func(s *fakeStore) { s.config.BatchMax = 1 }}, 1, 1, CauseAge},
		{"the queues lag behind", given{deleteHour, func(s *fakeStore) { s.delivered = 150 }}, 1, 1, CauseAge},
		{"the checkpoint fails", given{deleteHour, failsCheckpoint}, 0, 0, ""},
		{"the first removal fails", given{deleteHour, func(s *fakeStore) {
			next := errFailed
			s.onRemove = func() { s.removeErr, next = next, nil }
		}}, 0, 0, ""},
		{"a delayed message has been moved", given{deleteHour, func(s *fakeStore) {
			first := int64(0)
			s.options.Undelivered = func() int64 { return first }
			s.options.Free = func(end int64) bool {
				first = end
				return false
			}
		}}, 2, 2, CauseAge},
		{"a delayed message waits", given{deleteHour, undeliveredFrom(150)}, 1, 1, CauseAge},
		{"nothing needs to be moved", given{deleteHour, undeliveredFrom(all), moving}, 2, 2, CauseAge},
		{"a damaged message counts as young", given{deleteHour, func(s *fakeStore) { s.damaged = 200 }}, 1, 1, CauseAge},
		{"the age is not known", given{deleteHour, func(s *fakeStore) {
			s.config.Reserved = 0
			s.ages = []time.Duration{day, -day, -day, -day, -day}
		}}, 0, 0, ""},
		{"the settings change during the round", given{deleteHour, func(s *fakeStore) {
			s.onRemove = func() { s.config = new(*s.config) }
		}}, 1, 1, CauseAge},
		{"the clock has jumped ahead", given{deleteHour, func(s *fakeStore) { s.now = s.now.Add(100 * day) }}, 2, 2, CauseAge},
		{"the time of the last run is not known", given{deleteHour, func(s *fakeStore) {
			s.options.StatePath = "/data/missing.json"
		}}, 0, 0, ""},

		{"the store is too large", given{sizeLimit}, 3, 3, CauseSize},
		{"too large, but the checkpoint fails", given{sizeLimit, failsCheckpoint}, 0, 0, ""},
		{"too large, although a delayed message waits", given{deleteHour, sizeLimit, undeliveredFrom(0)}, 3, 3, CauseSize},
		{"too large, while delayed messages are moved", given{sizeLimit, undeliveredFrom(0), moving}, 0, 0, ""},
		{"too large, but the group needs the files", given{sizeLimit, groupAllows(100, all)}, 1, 1, CauseSize},

		{"the disk is full", given{nothingExpires, diskAt(90)}, 2, 2, CauseDisk},
		{"full, although the checkpoint fails", given{nothingExpires, diskAt(90), failsCheckpoint}, 2, 2, CauseDisk},
		{"full, but the group needs the files", given{nothingExpires, diskAt(90), groupAllows(all, 100)}, 1, 1, CauseDisk},
		{"full, but removal is turned off", given{nothingExpires, diskAt(90), func(s *fakeStore) {
			s.config.CleanForcibly = false
		}}, 0, 0, ""},
		{"too large and full: each cause has its own limit", given{nothingExpires, diskAt(99), groupAllows(all, 0),
			func(s *fakeStore) { s.config.ReservedBytes = 4 * fileBytes }}, 1, 1, CauseSize},
		{"full of other data", given{nothingExpires, diskAt(90), func(s *fakeStore) { s.config.CleanPercent = 45 }}, 0, 0, ""},

		{"a topic keeps messages for less time", given{topicKeeps("T", 36*time.Hour)}, 0, 4, CauseTopicAge},
		{"a topic keeps messages for longer", given{deleteHour, topicKeeps("T", 10*day)}, 0, 0, ""},
		{"a topic needs only the second file", given{deleteHour, topicKeeps("T", 108*time.Hour)}, 1, 1, CauseTopicAge},
		{"another topic keeps messages for longer", given{deleteHour, topicKeeps("other", 10*day)}, 2, 2, CauseAge},
		{"a topic without queues has a short time", given{topicKeeps("other", time.Hour)}, 0, 0, ""},
		{"an empty topic needs no file", given{deleteHour, topicKeeps("T", 10*day), func(s *fakeStore) {
			s.topicStart = s.Max()
		}}, 2, 5, ""},
		{"a long time does not protect against the size limit", given{sizeLimit, topicKeeps("T", 10*day)}, 3, 3, CauseSize},
		{"the start of a topic cannot be saved", given{topicKeeps("T", time.Hour), func(s *fakeStore) {
			s.FS.(*faultfs.Disk).FailWrites(func(faultfs.Op) error { return errFailed })
		}}, 0, 0, ""},

		{"the tier has the messages", given{withTier(fakeTier{2 * day, true, all})}, 3, 3, CauseTier},
		{"the tier has some messages", given{withTier(fakeTier{2 * day, true, 100})}, 1, 1, CauseTier},
		{"other topics need the files", given{withTier(fakeTier{2 * day, false, all})}, 0, 0, ""},
		{"a tiered file of unknown age", given{withTier(fakeTier{-1, true, all}), func(s *fakeStore) {
			s.ages = []time.Duration{day, -day, -day, -day, -day}
		}}, 0, 0, ""},
		{"no topic is tiered", given{withTier(fakeTier{0, true, all})}, 0, 0, ""},
		{"a tiered topic stays local for longer", given{deleteHour, withTier(fakeTier{4 * day, false, all})}, 1, 1, CauseAge},
		{"the tier lags behind on a full disk", given{diskAt(90), withTier(fakeTier{day, true, 0})}, 0, 0, ""},
		{"the tier lags behind a topic's time", given{topicKeeps("T", time.Hour), withTier(fakeTier{})}, 0, 0, ""},
		{"the tier has what a topic hides", given{topicKeeps("T", time.Hour), withTier(fakeTier{uploaded: all})}, 0, 5, CauseTopicAge},
	} {
		s := newFakeStore(t)
		for _, change := range row.given {
			change(s)
		}
		s.open(t).Clean(t.Context())
		if files := s.Min() / fileBytes; files != row.files || s.Start() != row.messages {
			t.Errorf("%s: %d files and %d messages are removed, want %d and %d",
				row.situation, files, s.Start(), row.files, row.messages)
		}
		report := strings.Join(s.reported, ", ")
		if (report == "") != (row.cause == "") || report != "" && !strings.HasSuffix(report, string(row.cause)+", cleaned") {
			t.Errorf("%s: reported %q, want the cause %q", row.situation, report, row.cause)
		}
	}
}

func TestCleanSoonTrustsTheClockForSomeRounds(t *testing.T) {
	t.Parallel()
	s := newFakeStore(t)
	s.now = s.now.Add(day) // a jump, which other rounds ignore
	c := s.open(t)
	c.CleanSoon()
	for range manualRounds {
		c.Clean(t.Context())
	}
	s.config.Reserved = 0
	c.Clean(t.Context())
	const want = "0-1 fileReservedTime, 1-2 fileReservedTime, 2-3 fileReservedTime, cleaned"
	if got := strings.Join(s.reported, ", "); got != want {
		t.Errorf("reported %q, want %q", got, want)
	}
}

func TestLaterRoundsFollowTheClockAndTheQueues(t *testing.T) {
	t.Parallel()
	s := newFakeStore(t)
	deleteHour(s)
	topicKeeps("T", 6*day)(s)
	c := s.open(t)
	for round, want := range []int64{0, 1, 2} {
		c.Clean(t.Context())
		if s.Min() != want*fileBytes || s.queueCleanups != round+1 {
			t.Errorf("round %d: the log starts at %d, after %d cleanups of the queues", round, s.Min(), s.queueCleanups)
		}
		if restarted := s.open(t).Now(); !restarted.Equal(s.now) {
			t.Errorf("round %d: after a crash, messages age from %s instead of %s", round, restarted, s.now)
		}
		s.now = s.now.Add(day)
		s.steady += day
	}
}

func TestRoundEndsWithItsContext(t *testing.T) {
	t.Parallel()
	s := newFakeStore(t)
	deleteHour(s)
	s.config.LogPause = time.Hour
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s.onRemove = cancel
	s.open(t).Clean(ctx)
	if s.Min() != fileBytes {
		t.Errorf("the log starts at %d, want one file removed", s.Min())
	}
}

func TestStartOfATopicSurvivesRestarts(t *testing.T) {
	t.Parallel()
	s := newFakeStore(t)
	topicKeeps("T", 60*time.Hour)(s)
	s.open(t).Clean(t.Context())
	restart := func(logEnd, want int64) {
		t.Helper()
		s.topicStart = 0
		c := New(s.options, s, s)
		c.Load()
		must(t, c.Begin(logEnd))
		if s.topicStart != want {
			t.Errorf("the topic starts at %d, want %d", s.topicStart, want)
		}
	}
	restart(s.Max(), 300)

	topicKeeps("T", 108*time.Hour)(s)
	s.open(t).Clean(t.Context())
	restart(s.Max(), 300) // a longer time brings no message back

	restart(250, 250) // a crash has shortened the log
	restart(s.Max(), 250)

	for _, damaged := range []string{
		`{"floors":{"T":300,"other":-1}}`,
		`{"floors":{"T":300},"day":"text"}`,
		`{"floors":{"T":300},"jumps":[{"by":1,"watched":-1}]}`,
		`{"floors":{"T":300},"jumps":[{"by":9000000000000000}]}`,
		`{}`,
	} {
		s.writeState(t, damaged)
		restart(s.Max(), 0)
	}
}

func TestJumpOfTheClockIsAcceptedAcrossRestarts(t *testing.T) {
	t.Parallel()
	s := newFakeStore(t)
	s.now = s.now.Add(100 * day)
	for _, accepted := range []bool{false, true} {
		c := s.open(t)
		c.Now()
		s.now = s.now.Add(JumpAcceptedAfter / 2)
		s.steady += JumpAcceptedAfter / 2
		c.Close()
		if got := s.open(t).Now(); got.Equal(s.now) != accepted {
			t.Errorf("messages age by %s, and the clock shows %s", got, s.now)
		}
	}
}

func TestFullDiskRefusesMessagesUntilItHasSpace(t *testing.T) {
	t.Parallel()
	s := newFakeStore(t)
	c := s.open(t)
	for _, step := range []struct {
		percent int64
		refuses bool
	}{{90, false}, {91, true}, {76, true}, {75, false}, {80, false}} {
		diskAt(step.percent)(s)
		c.MeasureDisks()
		if (s.refusal != nil) != step.refuses {
			t.Errorf("at %d %%: %v", step.percent, s.refusal)
		}
	}
}

func TestRefusalFollowsTheUsage(t *testing.T) {
	t.Parallel()
	s := newFakeStore(t)
	s.config.HoldUnread = true
	c := s.open(t)
	for _, step := range []struct {
		percent int64
		want    string
	}{
		{91, "goddard group check"},
		{100, "disk is 100 % full"},
		{99, "also the progress of consumers"},
		{88, "until the usage is down to 75 %"},
	} {
		diskAt(step.percent)(s)
		c.MeasureDisks()
		if s.refusal == nil || !strings.Contains(s.refusal.Error(), step.want) {
			t.Errorf("at %d %%: got %v, want %q", step.percent, s.refusal, step.want)
		}
	}
}

func TestWhetherRetentionKeepsRoom(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		situation string
		percent   int64
		change    func(*fakeStore)
		want      bool
	}{
		{"the log takes much of the disk", 80, func(*fakeStore) {}, true},
		{"other data takes most of it", 80, func(s *fakeStore) { s.config.MaxUsedPercent = 30 }, false},
		{"unread messages are removed too", 80, func(s *fakeStore) { s.config.HoldUnread = false }, false},
		{"nothing is removed early", 80, func(s *fakeStore) { s.config.CleanForcibly = false }, false},
		{"sends are refused", 95, func(s *fakeStore) { s.removeErr = errFailed }, false},
	} {
		s := newFakeStore(t)
		s.config.HoldUnread = true
		nothingExpires(s)
		diskAt(row.percent)(s)
		row.change(s)
		c := s.open(t)
		c.Clean(t.Context())
		if c.KeepsRoom() != row.want {
			t.Errorf("%s: got %t", row.situation, !row.want)
		}
	}
}

func TestRefusalSaysThatTheOnlyFileStays(t *testing.T) {
	t.Parallel()
	s := newFakeStore(t)
	c := s.open(t)
	for s.files.Len() > 1 {
		must(t, s.files.Remove(s.Min()))
		s.otherBytes = 950 - int64(s.files.Len())*fileBytes
		c.MeasureDisks()
		if s.refusal == nil || strings.Contains(s.refusal.Error(), "only one file") != (s.files.Len() == 1) {
			t.Errorf("with %d files: %v", s.files.Len(), s.refusal)
		}
	}
}

func TestRefusalLastsBelowTheLevelOfCleaning(t *testing.T) {
	t.Parallel()
	s := newFakeStore(t)
	s.config.WarningPercent = 35
	c := s.open(t)
	diskAt(45)(s)
	for i := range 3 {
		c.MeasureDisks()
		if s.refusal == nil {
			t.Errorf("measurement %d has ended the refusal", i)
		}
	}
}

func TestRefusalNamesWhatKeepsTheFiles(t *testing.T) {
	t.Parallel()
	s := newFakeStore(t)
	withTier(fakeTier{})(s)
	deleteHour(s)
	c := s.open(t)
	c.Clean(t.Context())
	c.MeasureDisks()
	if s.refusal != nil {
		t.Errorf("the disk has space, but: %v", s.refusal)
	}
	diskAt(95)(s)
	c.MeasureDisks()
	if !errors.Is(s.refusal, errFailed) {
		t.Errorf("the refusal is %v, want the reason of the tier", s.refusal)
	}
}

func TestRoomForMoreBytes(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		forcibly bool
		refuse   int32 // percent
		most     int64 // bytes
	}{{true, 90, 230}, {false, 90, 380}, {true, 70, 180}} {
		s := newFakeStore(t)
		s.config.CleanForcibly = row.forcibly
		s.config.WarningPercent = row.refuse
		c := s.open(t)
		if fits, over := c.RoomFor(row.most), c.RoomFor(row.most+1); fits != nil || over == nil {
			t.Errorf("%+v: %v, and for one more byte %v", row, fits, over)
		}
	}
}

func TestInvalidHoursOfDeletion(t *testing.T) {
	t.Parallel()
	for hours, valid := range map[string]bool{"": true, "00;23": true, "24": false, "-1": false, "noon": false} {
		if err := (&Config{DeleteWhen: hours}).Validate(); (err == nil) != valid {
			t.Errorf("%q: %v", hours, err)
		}
	}
}
