// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package javasource

import (
	"bytes"
	"errors"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// follow appends to the log of a mirror what can be read.
func follow(t *testing.T, s mirror.Source, log []byte) ([]byte, error) {
	for {
		r, err := s.Range(t.Context())
		if err != nil || int64(len(log)) >= r.Confirmed {
			return log, err
		}
		data, err := s.Read(t.Context(), int64(len(log)), r.Confirmed)
		if len(data) == 0 {
			return log, err
		}
		log = append(log, data...)
	}
}

// catchUp is follow, which must reach the confirmed end exactly.
func catchUp(t *testing.T, s mirror.Source, log []byte) []byte {
	t.Helper()
	log, err := follow(t, s, log)
	if err != nil {
		t.Fatal(err)
	}
	if r, err := s.Range(t.Context()); err != nil || r.Confirmed != int64(len(log)) {
		t.Fatalf("the mirror ends at %d, the range is %+v (%v)", len(log), r, err)
	}
	return log
}

// resume opens a new source for a mirror that has records.
func resume(t *testing.T, b *javaBroker, log []byte) (mirror.Source, error) {
	t.Helper()
	s, records := b.open(t), decodeLog(t, log, b.fileSize)
	last := records[len(records)-1]
	return s, s.Check(t.Context(), last.PhysicalOffset, log[last.PhysicalOffset:][:last.Size])
}

// decodeLog returns the records of a log, which must have the layout that a store accepts.
func decodeLog(t *testing.T, log []byte, fileSize int) (records []message.Record) {
	t.Helper()
	for pos := 0; pos < len(log); {
		var r message.Record
		size, err := message.DecodeRecord(log[pos:], &r, false)
		if rest := fileSize - pos%fileSize; err == nil && r.PhysicalOffset == int64(pos) && size+message.BlankSize <= rest {
			records = append(records, r)
		} else if !errors.Is(err, message.ErrBlank) || size != rest {
			t.Fatalf("at %d: %d bytes of %d, physical offset %d (%v)", pos, size, rest, r.PhysicalOffset, err)
		}
		pos += size
	}
	return records
}

// compare checks that a mirror has all messages of a broker, and that only those have moved that must.
func compare(t *testing.T, b *javaBroker, log []byte) {
	t.Helper()
	records := decodeLog(t, log, b.fileSize)
	if len(records) != len(b.records) {
		t.Fatalf("the mirror has %d records, want %d", len(records), len(b.records))
	}
	for i, got := range records {
		want := b.records[i]
		if got.PhysicalOffset%int64(b.fileSize) == 0 || len(records[i-1].Properties) == message.MaxProperties {
			got.PhysicalOffset = want.PhysicalOffset
		}
		if maps.Equal(message.ParseProperties(got.Properties), message.ParseProperties(want.Properties)) {
			got.Properties = want.Properties
		}
		if !bytes.Equal(message.AppendRecord(nil, &got), message.AppendRecord(nil, &want)) {
			t.Fatalf("record %d at %d differs from that of the source at %d", i, got.PhysicalOffset, want.PhysicalOffset)
		}
	}
}

func TestInterruptedCopyEqualsCopyAtOnce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seed, 0))
		b := newJavaBroker([]string{kindPlain, kindDLedger, kindDLedger}[seed%3], 128<<10)
		if seed%3 == 2 { // the broker was switched to DLedger
			b.header = 0
			b.addRandom(random, 40)
			b.endFile()
			b.header = entryHeader
		}
		s, log := b.open(t), []byte(nil)
		for range 40 {
			b.addRandom(random, 1+random.IntN(6))
			log = catchUp(t, s, log)
			if b.noQueue = random.IntN(4) == 0; random.IntN(2) == 0 {
				var err error
				if s, err = resume(t, b, log); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
		}
		compare(t, b, log)
		if !bytes.Equal(log, catchUp(t, b.open(t), nil)) || b.header == 0 && !bytes.Equal(log, b.log) {
			t.Errorf("seed %d: the logs differ", seed)
		}
	}
}

func TestEverySizeOfBlank(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{kindPlain, kindDLedger} {
		for blank := message.BlankSize; blank < 200; blank++ {
			b := newJavaBroker(kind, 1024)
			b.add(0, 0)
			b.add(b.fileSize-len(b.log)-b.header-emptyRecord-blank, 0)
			before := catchUp(t, b.open(t), nil)
			b.add(300, 10)
			for _, log := range [][]byte{before, catchUp(t, b.open(t), nil)[:b.fileSize]} {
				s, err := resume(t, b, log)
				if err != nil {
					t.Fatalf("%s, blank of %d bytes: %v", kind, blank, err)
				}
				compare(t, b, catchUp(t, s, log))
			}
		}
	}
}

func TestBacklogTakesFewRequestsAndBoundedMemory(t *testing.T) {
	t.Parallel()
	b := newJavaBroker(kindDLedger, 1<<30)
	for range 20_000 {
		b.add(1000, 50)
	}
	s := b.open(t)
	compare(t, b, catchUp(t, s, nil))
	if b.views > 40 || b.sent > len(b.log)*11/10 || b.largest > maxChunk {
		t.Errorf("%d requests and %d bytes, up to %d at once, for a log of %d", b.views, b.sent, b.largest, len(b.log))
	}
	if held := cap(s.(*source).window.data) + cap(s.(*source).result); held > 3*maxChunk {
		t.Errorf("the source holds %d bytes", held)
	}
}

func TestRecordLargerThanChunk(t *testing.T) {
	t.Parallel()
	b := newJavaBroker(kindDLedger, 1<<30)
	for _, body := range []int{10, maxChunk, 10} {
		b.add(body, 50)
	}
	compare(t, b, catchUp(t, b.open(t), nil))
}

func TestBrokerThatRefusesChunks(t *testing.T) {
	t.Parallel()
	b := newJavaBroker(kindPlain, 1<<30)
	b.onlyRecords = true
	b.addRandom(rand.New(rand.NewPCG(1, 0)), 100)
	compare(t, b, catchUp(t, b.open(t), nil))
	if b.views > 100+maxRefusals {
		t.Errorf("%d requests for 100 records", b.views)
	}
}

func TestOnlyConfirmedRecordsAreRead(t *testing.T) {
	t.Parallel()
	const size = 200
	type slaves = []protocol.HAConnectionStatus
	master := func(inSync int32, s slaves) *protocol.HAStatus {
		return &protocol.HAStatus{Master: true, InSyncSlaves: inSync, Connections: s}
	}
	for name, c := range map[string]struct {
		kind        string
		ha          *protocol.HAStatus
		settings    map[string]string
		uncommitted int
		want        int
		fails       bool
	}{
		"DLedger without a majority": {kind: kindDLedger, uncommitted: 3 * (size + entryHeader), want: 7},
		"no elections":               {kind: kindPlain, ha: master(1, slaves{{InSync: true}}), want: 10},
		"master alone":               {kind: kindController, ha: master(0, slaves{{Reported: size}}), want: 10},
		"slave within a record":      {kind: kindController, ha: master(2, slaves{{InSync: true, Reported: 4*size + 50}, {InSync: true, Reported: 9 * size}}), want: 4},
		"slave without a report":     {kind: kindController, ha: master(1, slaves{{InSync: true, Reported: -1}})},
		"slave disconnected":         {kind: kindController, ha: master(1, nil)},
		"fenced master":              {kind: kindController, settings: map[string]string{"brokerRole": "SLAVE"}, want: 10},
		"replaced master":            {kind: kindController, ha: &protocol.HAStatus{}, settings: map[string]string{"brokerRole": "SLAVE", "brokerId": "2"}, fails: true},
		"status refused":             {kind: kindController, fails: true},
	} {
		b := newJavaBroker(c.kind, 1<<20)
		b.ha, b.uncommitted = c.ha, c.uncommitted
		maps.Copy(b.settings, c.settings)
		for range 10 {
			b.add(size-emptyRecord, 0)
		}
		log, err := follow(t, b.open(t), nil)
		if got := len(decodeLog(t, log, b.fileSize)); got != c.want || (err != nil) != c.fails {
			t.Errorf("%s: %d records, want %d (%v)", name, got, c.want, err)
		}
	}
}

func TestSourceThatDoesNotContinueTheMirror(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind    string
		bodies  []int
		started int64
		begin   int
		want    error // nil: any other error, after which the mirror tries again
	}{
		"other record":             {kind: kindPlain, bodies: []int{10, 21}, want: mirror.ErrOtherHistory},
		"other positions":          {kind: kindDLedger, bodies: []int{300, 20}, want: mirror.ErrOtherHistory},
		"lost tail":                {kind: kindPlain, bodies: []int{10}, want: mirror.ErrOtherHistory},
		"new group":                {kind: kindDLedger, started: storeTime + 1, want: mirror.ErrOtherHistory},
		"replaced leader":          {kind: kindDLedger, bodies: []int{10}},
		"expired":                  {kind: kindDLedger, bodies: []int{10, 20, 800}, begin: 1024, want: mirror.ErrOvertaken},
		"log begins within a file": {kind: kindDLedger, bodies: []int{10, 20}, begin: 150},
	} {
		old, b := newJavaBroker(c.kind, 1024), newJavaBroker(c.kind, 1024)
		old.add(10, 0)
		old.add(20, 0)
		for _, body := range c.bodies {
			b.add(body, 0)
		}
		b.started, b.begin, b.noQueue = c.started, c.begin, c.begin > 0
		_, err := resume(t, b, catchUp(t, old.open(t), nil))
		if stops := errors.Is(err, mirror.ErrOtherHistory) || errors.Is(err, mirror.ErrOvertaken); err == nil || (stops || c.want != nil) && !errors.Is(err, c.want) {
			t.Errorf("%s: error %v, want %v", name, err, c.want)
		}
	}
}

func TestOtherFileSizeIsRefused(t *testing.T) {
	t.Parallel()
	if _, err := Open(t.Context(), mirror.Link{Settings: newJavaBroker(kindPlain, 1024).settings, FileSize: 2048}); !errors.Is(err, mirror.ErrUnsupported) {
		t.Errorf("error %v", err)
	}
}

// Whatever the source has, the copy ends, and the mirror gets a well-formed log.
func FuzzLog(f *testing.F) {
	for _, kind := range []string{kindPlain, kindDLedger} {
		b := newJavaBroker(kind, 1024)
		for i := range 9 {
			b.add(i*10, i)
		}
		f.Add(kind, b.log)
	}
	f.Fuzz(func(t *testing.T, kind string, data []byte) {
		b := newJavaBroker(kind, 1024)
		b.log = data
		log, _ := follow(t, b.open(t), nil)
		decodeLog(t, log, b.fileSize)
	})
}
