// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// extraBits returns bits for the length of a message's tags are; none for a message without properties.
func extraBits(dst []byte, _ string, properties []byte) []byte {
	if len(properties) == 0 {
		return nil
	}
	tag, _ := message.FindProperty(properties, message.PropTags)
	return append(dst, byte(len(tag)), 0xEE)
}

// extended switches extras on.
func extended(cfg Config) Config {
	cfg.Ext = ExtConfig{Enable: true, FileBytes: 250}
	return cfg
}

func withBits(d *Deps) { d.FilterBits = extraBits }

// byBits wants messages whose extra has the first byte, and counts what it is asked.
type byBits struct {
	first       byte
	asked, read int
}

func (f *byBits) MatchTags(int64) bool        { return true }
func (f *byBits) NeedsProperties() bool       { return true }
func (f *byBits) MatchProperties([]byte) bool { f.read++; return true }
func (f *byBits) MatchExt(_ int64, x *ExtUnit) bool {
	f.asked++
	return len(x.Bits) == 0 || x.Bits[0] == f.first
}

// Reads by tags and by bits are the same from memory, from files, with extras that are written or only read, and when
// the files beside the queue are lost, but for the bits.
func TestReadWithExt(t *testing.T) {
	t.Parallel()
	const n = 60
	tagOf := func(i int) string { return []string{"", "x", "yy"}[i%3] }
	read := func(t *testing.T, s *Store, f Filter) (found []string) {
		t.Helper()
		for from := int64(0); from < n; {
			b, res := s.Read(nil, &ReadRequest{Topic: "T", Offset: from, MaxCount: 32, Filter: f})
			records, err := message.DecodeAll(b)
			if err != nil || res.Next <= from {
				t.Fatalf("read at %d: %+v, %v", from, res, err)
			}
			for _, r := range records {
				found = append(found, string(r.Body))
			}
			from = res.Next
		}
		return found
	}
	want := func(match func(tag string) bool) (all []string) {
		for i := range n {
			if match(tagOf(i)) {
				all = append(all, fmt.Sprint("body ", i))
			}
		}
		return all
	}
	check := func(t *testing.T, s *Store, bits bool) {
		t.Helper()
		for _, tag := range []string{"x", "yy"} {
			if got := read(t, s, tags(tag)); !slices.Equal(got, want(func(x string) bool { return x == tag })) {
				t.Errorf("tag %s: %q", tag, got)
			}
			f := &byBits{first: byte(len(tag))}
			got := read(t, s, f)
			if wanted := want(func(x string) bool { return x == tag || x == "" }); bits && (!slices.Equal(got, wanted) || f.read != len(wanted)) {
				t.Errorf("bits of %s: %q, %d messages were read", tag, got, f.read)
			}
			if !bits && len(got) != n {
				t.Errorf("without bits: %q", got)
			}
		}
		for i, e := range s.Entries("T", 0, 0, n) {
			if e.TagsCode != message.TagsCode([]byte(tagOf(i))) {
				t.Errorf("entry %d has the code %d", i, e.TagsCode)
			}
			x, ok := s.ExtUnit("T", 0, int64(i))
			if ok != bits || ok && (x.TagsCode != e.TagsCode || len(x.Bits) > 0 != (tagOf(i) != "") || x.StoreTimestamp != s.TimeOf("T", 0, int64(i))) {
				t.Errorf("extra %d is %+v, %v", i, x, ok)
			}
		}
	}
	cfg := extended(small(t.TempDir()))
	s := open(t, cfg, withBits)
	for i := range n {
		m := msg("T", 0, fmt.Sprint("body ", i))
		if tag := tagOf(i); tag != "" {
			m.Properties = message.AppendProperty(nil, message.PropTags, tag)
		}
		put(t, s, m)
		if i == n/2 {
			if err := s.checkpoints.checkpoint(false); err != nil {
				t.Fatal(err)
			}
		}
	}
	check(t, s, true)
	for _, tt := range []struct {
		situation string
		change    func(*Config)
		bits      bool
	}{
		{"opened again", func(*Config) {}, true},
		{"extras are not written any more", func(c *Config) { c.Ext.Enable = false }, true},
		{"the log is not in memory", func(c *Config) { c.Files.TailBytes = 0 }, true},
		{"files of another size", func(c *Config) { c.Ext = ExtConfig{FileBytes: 4096} }, false},
		{"the files beside the queues are lost", func(c *Config) {
			if err := os.RemoveAll(c.extDir()); err != nil {
				t.Fatal(err)
			}
		}, false},
	} {
		t.Run(tt.situation, func(t *testing.T) {
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			changed := cfg
			tt.change(&changed)
			s = open(t, changed, withBits)
			check(t, s, tt.bits)
		})
	}
}

// Delayed messages are due when they are due, whatever is kept beside their queue or lost of it.
func TestDelaysWithExt(t *testing.T) {
	t.Parallel()
	cfg := extended(small(t.TempDir()))
	hour := func(d *Deps) { d.DelayOf = func(level int) time.Duration { return time.Duration(level) * time.Hour } }
	s := open(t, cfg, hour)
	a := put(t, s, msg(scheduleTopic, 1, "x", message.PropDelay, "2", message.PropTags, "A"))[0]
	for _, lose := range []bool{false, true} {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if lose {
			if err := os.RemoveAll(cfg.extDir()); err != nil {
				t.Fatal(err)
			}
		}
		s = open(t, cfg, hour)
		if e := s.Entries(scheduleTopic, 1, 0, 1); len(e) != 1 || e[0].TagsCode != a.StoreTimestamp+2*time.Hour.Milliseconds() {
			t.Errorf("lost %v: due %+v, stored %d", lose, e, a.StoreTimestamp)
		}
	}
}

// extrasManifest is what a Java broker answered about the store in testdata/extras, which it wrote with LMQs,
// extras and filters: physical offsets of what can be read.
type extrasManifest struct {
	Queues []struct {
		Topic    string
		Queue    int32
		Physical []int64
	}
	Pulls []struct {
		Group, Topic, Tags string
		Queue              int32
		Physical           []int64
	}
}

func unpackExtras(t *testing.T) (Config, extrasManifest) {
	t.Helper()
	cfg := lit(unpack(t, "testdata/extras"))
	cfg.LogFileBytes, cfg.MaxMessageBytes = 65536, 16384
	cfg.Ext = ExtConfig{Enable: true, FileBytes: 1024}
	f, err := os.Open("testdata/extras/manifest.json.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	var m extrasManifest
	if err := json.NewDecoder(z).Decode(&m); err != nil {
		t.Fatal(err)
	}
	return cfg, m
}

// javaGroup is a group's filter in the store in testdata/extras, as its consumerFilter.json has it.
type javaGroup struct {
	name string
	expr *filter.Expr
}

func javaGroups(t *testing.T) []javaGroup {
	t.Helper()
	var all []javaGroup
	for name, expression := range map[string]string{"FG1": "a > 5", "FG2": "a <= 5 AND TAGS is not null"} {
		expr, err := filter.Compile(expression)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, javaGroup{name, expr})
	}
	return all
}

var javaBloom = filter.NewBloom(20, 32)

// javaBits returns the bits that the Java broker computed: groups came between the phases 0 and 1.
func javaBits(t *testing.T) func(d *Deps) {
	groups := javaGroups(t)
	return func(d *Deps) {
		d.DelayOf = func(level int) time.Duration {
			return map[int]time.Duration{1: time.Second, 2: 5 * time.Second, 18: 2 * time.Hour}[level]
		}
		d.FilterBits = func(_ []byte, topic string, properties []byte) []byte {
			if phase, _ := message.FindProperty(properties, "phase"); topic != "FT" || string(phase) == "0" {
				return nil
			}
			bits := make([]byte, javaBloom.Bits/8)
			for _, g := range groups {
				if g.expr.Test(properties) == filter.True {
					filter.SetBits(bits, javaBloom.Positions(filter.BloomKey(g.name, "FT")))
				}
			}
			return bits
		}
	}
}

// javaFilter is the filter of a group, which counts the messages it had to read.
type javaFilter struct {
	filter.Filter
	name       string
	read, kept int
}

func (f *javaFilter) MatchExt(_ int64, x *ExtUnit) bool {
	may := len(x.Bits)*8 != javaBloom.Bits || filter.HasBits(x.Bits, javaBloom.Positions(filter.BloomKey(f.name, "FT")))
	if !may {
		f.kept++
	}
	return may
}

func (f *javaFilter) MatchProperties(properties []byte) bool {
	f.read++
	return f.Filter.MatchProperties(properties)
}

// The store is read as its Java broker read it: after a proper stop and after a kill, with extras and LMQs
// switched on or off, and with everything that is derived lost, where it is the same again byte for byte.
func TestOpenJavaExt(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		situation string
		change    func(t *testing.T, cfg *Config)
		noBits    bool
		compare   bool
	}{
		{situation: "as it was"},
		{situation: "killed", change: func(t *testing.T, cfg *Config) { mustWrite(t, cfg.abortPath(), "1") }},
		{situation: "no extras, no light queues", change: func(_ *testing.T, cfg *Config) {
			cfg.Ext.Enable, cfg.LMQ = false, LMQConfig{}
		}},
		{situation: "the extras are lost", noBits: true, change: func(t *testing.T, cfg *Config) {
			if err := os.RemoveAll(cfg.extDir()); err != nil {
				t.Fatal(err)
			}
		}},
		{situation: "all that is derived is lost", compare: true, change: func(t *testing.T, cfg *Config) {
			for _, dir := range []string{"consumequeue", "consumequeue_ext", "index"} {
				if err := os.Rename(filepath.Join(cfg.Root, dir), filepath.Join(cfg.Root, dir+".java")); err != nil {
					t.Fatal(err)
				}
			}
		}},
	} {
		t.Run(tt.situation, func(t *testing.T) {
			cfg, m := unpackExtras(t)
			if tt.change != nil {
				tt.change(t, &cfg)
			}
			s := open(t, cfg, javaBits(t))
			checkJavaExtras(t, s, m, !tt.noBits)
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if tt.compare {
				units, extras := compareFiles(t, filepath.Join(cfg.Root, "consumequeue")), compareFiles(t, filepath.Join(cfg.Root, "consumequeue_ext"))
				if units < 10 || extras < 15 {
					t.Errorf("%d files of queues and %d beside them compared", units, extras)
				}
				return
			}
			s = open(t, cfg, javaBits(t)) // and goes on
			a := put(t, s, msg("FT", 1, "ours", message.PropTags, "Tag1", "a", "9"), light("ours", "%LMQ%a"))
			for i := range m.Pulls {
				if p := &m.Pulls[i]; p.Queue == 1 && (p.Group == "FG1" || p.Tags != "") {
					p.Physical = append(p.Physical, a[0].PhysicalOffset)
				}
			}
			for i := range m.Queues {
				if q := &m.Queues[i]; q.Topic == "FT" && q.Queue == 1 {
					q.Physical = append(q.Physical, a[0].PhysicalOffset)
				} else if q.Topic == "%LMQ%a" && cfg.LMQ.Enable {
					q.Physical = append(q.Physical, a[1].PhysicalOffset)
				}
			}
			checkJavaExtras(t, s, m, !tt.noBits)
		})
	}
}

func mustWrite(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

func checkJavaExtras(t *testing.T, s *Store, m extrasManifest, bits bool) {
	t.Helper()
	if len(m.Queues) < 9 || len(m.Pulls) < 6 {
		t.Fatalf("the manifest has %d queues and %d pulls", len(m.Queues), len(m.Pulls))
	}
	for _, q := range m.Queues {
		var got []int64
		for _, r := range readAll(t, s, q.Topic, q.Queue, 0) {
			got = append(got, r.PhysicalOffset)
		}
		if !slices.Equal(got, q.Physical) {
			t.Errorf("%s/%d:\n got %v\nwant %v", q.Topic, q.Queue, got, q.Physical)
		}
	}
	groups := javaGroups(t)
	for _, p := range m.Pulls {
		var f Filter
		by := &javaFilter{name: p.Group}
		if p.Tags != "" {
			f = tags(strings.Split(p.Tags, " || ")...)
		} else {
			i := slices.IndexFunc(groups, func(g javaGroup) bool { return g.name == p.Group })
			by.Filter = filter.SQL(groups[i].expr)
			f = by
		}
		var got []int64
		_, end := s.QueueRange(p.Topic, p.Queue)
		for from := int64(0); from < end; {
			b, res := s.Read(nil, &ReadRequest{Topic: p.Topic, QueueID: p.Queue, Offset: from, MaxCount: 32, Filter: f})
			records, err := message.DecodeAll(b)
			if err != nil || res.Next <= from {
				t.Fatalf("read at %d: %+v, %v", from, res, err)
			}
			for _, r := range records {
				got = append(got, r.PhysicalOffset)
			}
			from = res.Next
		}
		if !slices.Equal(got, p.Physical) {
			t.Errorf("%s of %s/%d %s:\n got %v\nwant %v", p.Group, p.Topic, p.Queue, p.Tags, got, p.Physical)
		}
		if kept := by.kept > 1; p.Tags == "" && kept != bits { // 1: what we added has bits in any case
			t.Errorf("%s of %s/%d: %d messages were not read for their bits, %d were", p.Group, p.Topic, p.Queue, by.kept, by.read)
		}
	}
	if _, ok := s.ExtUnit("FT", 0, 3); ok != bits {
		t.Errorf("there are extras: %v", ok)
	}
	if u, err := s.queueTable.get("FT", 0).Unit(3); err != nil || !consumequeue.IsExtAddress(u.TagsCode) {
		t.Errorf("unit 3 is %+v, %v", u, err)
	}
}

// With many queues the whole file system is synced; what lies beside the queues is durable, too.
func TestExtOfManyQueues(t *testing.T) {
	t.Parallel()
	disk := faultfs.NewDisk()
	cfg := extended(crashConfig(SyncFlush))
	s := open(t, cfg, on(disk), withBits)
	const queues = maxSingleSyncs + 10
	for q := range queues {
		put(t, s, msg("T", int32(q), "x", message.PropTags, "x"))
	}
	if err := s.checkpoints.checkpoint(false); err != nil {
		t.Fatal(err)
	}
	disk = disk.AfterPowerCut(7)
	s.Close()
	s = open(t, cfg, on(disk), withBits)
	for q := range queues {
		if x, ok := s.ExtUnit("T", int32(q), 0); !ok || !bytes.Equal(x.Bits, []byte{1, 0xEE}) {
			t.Fatalf("queue %d: %+v, %v", q, x, ok)
		}
	}
}
