// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

const (
	testTimeout = time.Minute
	fileSize    = 1 << 16
)

// memoryLog is a log in memory. Its records have a size in the first 4 bytes.
type memoryLog struct {
	mu        sync.Mutex
	begin     int64
	data      []byte
	appended  func()
	text      bool   // is true if new records can be compressed
	appends   int    // is the number of calls of AppendSummarized
	summaries []byte // holds all that these calls have passed
}

func (l *memoryLog) LogRange() (begin, end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.begin, l.begin + int64(len(l.data))
}

func (l *memoryLog) ReadLog(dst []byte, offset int64, limit int) ([]byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := offset - l.begin
	if at < 0 || at > int64(len(l.data)) {
		return dst, fmt.Errorf("offset %d is not in the log", offset)
	}
	end := min(at+int64(limit), int64(len(l.data)), at+fileSize-offset%fileSize)
	return append(dst, l.data[at:end]...), nil
}

// ViewLog has the last two files in memory, and returns two parts.
func (l *memoryLog) ViewLog(offset int64, limit int) (parts [][]byte, release func()) {
	b, err := l.ReadLog(nil, offset, limit)
	if _, end := l.LogRange(); err == nil && offset >= end-2*fileSize {
		parts = [][]byte{b[:len(b)/2], b[len(b)/2:]}
	}
	return parts, func() {}
}

// Buffer has memory for half a file.
func (l *memoryLog) Buffer(received []byte, size int) []byte {
	if size > fileSize/2 {
		return nil
	}
	buffer := make([]byte, size)
	copy(buffer, received)
	return buffer
}

// AppendSummaries appends the range as text.
func (l *memoryLog) AppendSummaries(dst []byte, from, to int64) []byte {
	if from >= to {
		return dst
	}
	return fmt.Appendf(dst, "[%d,%d)", from, to)
}

func (l *memoryLog) AppendSummarized(offset int64, data, summaries []byte) (size int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.summaries = append(l.summaries, summaries...)
	l.appends++
	if len(l.data) == 0 {
		l.begin = offset
	}
	if end := l.begin + int64(len(l.data)); offset != end {
		return 0, fmt.Errorf("append at %d, but the log ends at %d", offset, end)
	}
	for len(data)-size >= 4 {
		n := int(binary.BigEndian.Uint32(data[size:]))
		if n < 4 || n > fileSize {
			err = fmt.Errorf("no record at %d", offset+int64(size))
			break
		}
		if len(data)-size < n {
			break
		}
		size += n
	}
	l.data = append(l.data, data[:size]...)
	return size, err
}

// write appends records of random sizes, at least n bytes. The last record of a file ends with the file.
func (l *memoryLog) write(random *rand.Rand, n int) {
	l.mu.Lock()
	for end := len(l.data) + n; len(l.data) < end; {
		size, rest := 8+random.IntN(fileSize/8), fileSize-int(l.begin+int64(len(l.data)))%fileSize
		if size+8 > rest {
			size = rest
		}
		record := make([]byte, size)
		for i := range record {
			if record[i] = byte(random.Uint32()); l.text {
				record[i] = "abcd"[record[i]%4]
			}
		}
		binary.BigEndian.PutUint32(record, uint32(size))
		l.data = append(l.data, record...)
	}
	appended := l.appended
	l.mu.Unlock()
	if appended != nil {
		appended()
	}
}

func (l *memoryLog) bytes() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.data)
}

// logText is a log that a test can search.
type logText struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logText) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.b.String(), text)
}

func timing() Timing {
	return Timing{Retry: time.Millisecond, Heartbeat: 20 * time.Millisecond, Idle: testTimeout}
}

// pair is a master and a follower, connected through a relay.
type pair struct {
	t              *testing.T
	master         *Master
	source, copied *memoryLog
	follower       *Follower
	log            logText
	addr           string // of the master
	relay          *relay
	damaged        int64 // offset of a damaged record in source
	damagedEnd     int64
	// masterFormats and followerFormats are nil for a broker that reports no data format.
	masterFormats, followerFormats *dataformat.Gate
	masterSide, followerSide       compression.Side
	masterMemory, followerMemory   *budget.Budget
}

func (p *pair) copyDamaged(_ context.Context, offset int64, received []byte) (copied bool, err error) {
	if _, end := p.copied.LogRange(); p.damagedEnd == 0 || end != p.damaged || offset != end {
		return false, fmt.Errorf("no damage at %d", offset)
	}
	part, err := p.source.ReadLog(nil, offset, int(p.damagedEnd-offset))
	if n := min(len(part), len(received)); n == 0 || !bytes.Equal(part[:n], received[:n]) {
		return false, fmt.Errorf("other bytes were received at %d", offset)
	}
	p.copied.mu.Lock()
	defer p.copied.mu.Unlock()
	p.copied.data = append(p.copied.data, part...)
	return true, err
}

func startPair(t *testing.T, source, copied *memoryLog, change ...func(*pair)) *pair {
	p := &pair{t: t, source: source, copied: copied}
	for _, c := range change {
		c(p)
	}
	logger := slog.New(slog.NewTextHandler(&p.log, nil))
	p.master = NewMaster(MasterOptions{
		Logger: logger, FileSize: fileSize, Timing: timing, Changed: func() {}, Formats: p.masterFormats,
		Compression: p.masterSide, Memory: p.masterMemory,
	})
	source.appended = p.master.Written
	l := listen(t)
	p.addr = l.Addr().String()
	p.relay = startRelay(t, p.addr)
	p.follower = NewFollower(FollowerOptions{
		Logger: logger, Log: copied, FileSize: fileSize, Timing: timing,
		Copying: func() {}, CopyDamaged: p.copyDamaged, Formats: p.followerFormats,
		Compression: p.followerSide, Memory: p.followerMemory,
		Find: func(context.Context) (Origin, error) {
			begin, end := source.LogRange()
			origin := Origin{Addr: p.relay.addr, Begin: begin, End: end, Compression: p.masterSide}
			if p.masterFormats != nil {
				origin.Format = dataformat.Current
			}
			return origin, nil
		},
	})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := p.master.Serve(ctx, l, source); err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	running.Go(func() { _ = p.follower.Run(ctx) })
	t.Cleanup(func() {
		cancel()
		running.Wait()
		if t.Failed() {
			t.Logf("log:\n%s", p.log.b.String())
		}
	})
	return p
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// equal waits until the follower has the whole log and has reported it.
func (p *pair) equal() {
	p.t.Helper()
	_, end := p.source.LogRange()
	testrun.Eventually(p.t, "the follower has the whole log", func() bool {
		got, ok := p.master.Confirmed(1, end, fileSize)
		return ok && got == end
	})
	if !bytes.Equal(p.source.bytes(), p.copied.bytes()) {
		p.t.Error("the logs differ")
	}
}

// relay forwards connections to an address, and can cut them anywhere.
type relay struct {
	addr string
	mu   sync.Mutex
	left int64 // bytes from the master until the connection is cut; 0: no limit
	cuts atomic.Int64
}

func startRelay(t *testing.T, to string) *relay {
	l := listen(t)
	r := &relay{addr: l.Addr().String()}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			from, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { r.forward(from, to) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		running.Wait()
	})
	return r
}

func (r *relay) cutAfter(n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.left = n
}

func (r *relay) forward(from net.Conn, to string) {
	defer from.Close()
	master, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer master.Close()
	r.mu.Lock()
	left := r.left
	r.mu.Unlock()
	go func() {
		_, _ = io.Copy(master, from)
		_ = master.Close()
	}()
	if left > 0 {
		if n, _ := io.CopyN(from, master, left); n == left {
			r.cuts.Add(1)
		}
	} else {
		_, _ = io.Copy(from, master)
	}
}

func TestLogIsCopied(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for _, tt := range []struct {
		name   string
		begin  int64
		before int // bytes in the log before the follower connects
	}{
		{"both logs are empty", 0, 0},
		{"an empty follower gets all files", 0, 5 * fileSize},
		{"the master has removed its first files", 3 * fileSize, 2*fileSize + 100},
	} {
		t.Run(tt.name, func(t *testing.T) {
			source := &memoryLog{begin: tt.begin}
			source.write(random, tt.before)
			p := startPair(t, source, &memoryLog{})
			p.equal()
			for range 20 {
				source.write(random, 1+random.IntN(fileSize))
			}
			p.equal()
		})
	}
}

// The connection is cut in frames and in headers. Nothing is missing or twice afterwards.
func TestConnectionIsCut(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(3, 4))
	source := &memoryLog{}
	source.write(random, 3*fileSize)
	p := startPair(t, source, &memoryLog{})
	p.equal()
	for _, n := range []int64{5, headerSize, headerSize + 1000, headerSize + compareBytes + 777} {
		p.relay.cutAfter(n)
		before := p.relay.cuts.Load()
		for _, f := range *p.master.followers.Load() {
			_ = f.conn.Close()
		}
		source.write(random, fileSize)
		testrun.Eventually(p.t, "a connection is cut", func() bool { return p.relay.cuts.Load() > before })
		p.relay.cutAfter(0)
		p.equal()
	}
}

// A follower that starts before its master tries again soon. The pauses grow, and are short again after a connection.
func TestPausesBetweenAttempts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var pauses []time.Duration
		var last time.Time
		f := NewFollower(FollowerOptions{
			Logger: slog.New(slog.DiscardHandler), Timing: func() Timing { return Timing{Retry: 70 * time.Millisecond} },
			Find: func(context.Context) (Origin, error) {
				if !last.IsZero() {
					pauses = append(pauses, time.Since(last))
				}
				switch len(pauses) {
				case 5: // as long as a connection that fails after a minute
					time.Sleep(time.Minute)
				case 7:
					cancel()
				}
				last = time.Now()
				return Origin{}, errors.New("there is no master")
			},
		})
		if err := f.Run(ctx); err != nil {
			t.Error(err)
		}
		const ms = time.Millisecond
		if want := []time.Duration{10 * ms, 20 * ms, 40 * ms, 70 * ms, 70 * ms, 10 * ms, 20 * ms}; !slices.Equal(pauses, want) {
			t.Errorf("pauses %v, want %v", pauses, want)
		}
	})
}

// A follower with other messages must neither copy the master's log nor count as a copy of it.
func TestOtherLog(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"in a file": fileSize / 2, "at the end of a file": fileSize - 1} {
		t.Run(name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(5, 6))
			source, copied := &memoryLog{}, &memoryLog{}
			copied.write(random, size)
			source.write(random, 2*fileSize)
			before := copied.bytes()
			p := startPair(t, source, copied)
			testrun.Eventually(p.t, "the difference is logged", func() bool { return p.log.has("may have their only copy") })
			if !bytes.Equal(copied.bytes(), before) {
				t.Error("the log of the follower has changed")
			}
			_, end := source.LogRange()
			if at, ok := p.master.Confirmed(1, end, 1<<40); ok && at > 1 {
				t.Errorf("the follower counts as a copy up to offset %d", at)
			}
		})
	}
}

// Anything can connect to the port. Only reports that can be true count.
func TestImpossibleReports(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(7, 8))
	source := &memoryLog{}
	source.write(random, 1000)
	_, end := source.LogRange()
	m := NewMaster(MasterOptions{Logger: slog.New(slog.DiscardHandler), FileSize: fileSize, Timing: timing, Changed: func() {}})
	l := listen(t)
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error)
	go func() { served <- m.Serve(ctx, l, source) }()
	defer func() {
		cancel()
		if err := <-served; err != nil {
			t.Error(err)
		}
	}()
	for _, tt := range []struct {
		name    string
		reports []byte
	}{
		{"beyond the end of the log", plainFormat.appendReport(nil, end+1)},
		{"the highest number", plainFormat.appendReport(nil, 1<<63-1)},
		{"negative", plainFormat.appendReport(nil, -5)},
		{"an HTTP request", []byte("GET / HTTP/1.1\r\n\r\n")},
		{"beyond the end in the second report", plainFormat.appendReport(plainFormat.appendReport(nil, 100), end+1)},
		{"lower than before", plainFormat.appendReport(plainFormat.appendReport(nil, 100), 99)},
	} {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Write(tt.reports); err != nil {
			t.Fatal(err)
		}
		_ = c.SetReadDeadline(time.Now().Add(testTimeout))
		if _, err := io.Copy(io.Discard, c); errors.Is(err, context.DeadlineExceeded) || err != nil && strings.Contains(err.Error(), "timeout") {
			t.Errorf("%s: the connection stays open", tt.name)
		}
		_ = c.Close()
		if at, ok := m.Confirmed(1, end, 1<<40); ok && at > 100 {
			t.Errorf("%s: the log counts as copied up to %d", tt.name, at)
		}
	}
}

// A follower that does not read does not delay the master's writes. Later it gets everything, once.
func TestFollowerReadsLate(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(11, 12))
	source := &memoryLog{}
	p := startPair(t, source, &memoryLog{})
	p.equal()
	c, err := net.Dial("tcp", p.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	source.write(random, 1)
	_, begin := source.LogRange()
	if _, err := c.Write(plainFormat.appendReport(nil, begin)); err != nil {
		t.Fatal(err)
	}
	testrun.Eventually(p.t, "both followers are connected", func() bool { return len(p.master.Followers()) == 2 })
	for range 4000 {
		source.write(random, 1)
	}
	p.equal()
	_, end := source.LogRange()
	_ = c.SetReadDeadline(time.Now().Add(testTimeout))
	got, header := []byte{}, make([]byte, headerSize)
	for int64(len(got)) < end-begin {
		if _, err := io.ReadFull(c, header); err != nil {
			t.Fatal(err)
		}
		h, err := plainFormat.parseHeader(header)
		if err != nil || h.offset != begin+int64(len(got)) {
			t.Fatalf("received a frame for offset %d after %d bytes from %d on: %v", h.offset, len(got), begin, err)
		}
		body := make([]byte, h.size)
		if _, err := io.ReadFull(c, body); err != nil {
			t.Fatal(err)
		}
		got = append(got, body...)
	}
	if !bytes.Equal(got, source.bytes()[begin:]) {
		t.Error("the log was not sent as it is")
	}
	if _, err := io.ReadFull(c, header); err != nil || plainFormat.bodySize(header) != 0 {
		t.Errorf("no heartbeat follows: %v", err)
	}
}

func TestConfirmed(t *testing.T) {
	t.Parallel()
	m := NewMaster(MasterOptions{Changed: func() {}})
	for _, at := range []int64{500, 900, 100} {
		f := &follower{}
		f.reported.Store(at)
		m.add(f)
	}
	for _, tt := range []struct {
		n      int
		maxGap int64
		want   int64
		ok     bool
	}{
		{1, 1000, 900, true}, {2, 1000, 500, true}, {3, 1000, 100, true}, {4, 1000, 0, false},
		{2, 500, 500, true}, {3, 500, 0, false}, {1, 50, 0, false},
	} {
		if got, ok := m.Confirmed(tt.n, 1000, tt.maxGap); got != tt.want || ok != tt.ok {
			t.Errorf("%d followers, at most %d behind: %d %t, want %d %t", tt.n, tt.maxGap, got, ok, tt.want, tt.ok)
		}
	}
}

// Idle connections do not keep followers away.
func TestIdleConnections(t *testing.T) {
	t.Parallel()
	source := &memoryLog{}
	source.write(rand.New(rand.NewPCG(9, 9)), 1000)
	patient := func() Timing {
		p := timing()
		p.Idle = 10 * time.Minute
		return p
	}
	m := NewMaster(MasterOptions{Logger: slog.New(slog.DiscardHandler), FileSize: fileSize, Timing: patient, Changed: func() {}})
	l := listen(t)
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error)
	go func() { served <- m.Serve(ctx, l, source) }()
	defer func() {
		cancel()
		if err := <-served; err != nil {
			t.Error(err)
		}
	}()
	for range maxFollowers + 10 {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	for end := time.Now().Add(testTimeout); len(m.Followers()) == 0; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("no follower can connect")
		}
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Write(plainFormat.appendReport(nil, 100)); err != nil {
			continue // closed
		}
	}
}

// The log of the master is damaged: a record has a wrong size. The follower copies the part as it is, and what follows.
func TestDamagedMaster(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]uint32{"no record": 0, "a size beyond the end of the log": fileSize} {
		t.Run(name, func(t *testing.T) {
			source := &memoryLog{}
			for i := range 10 {
				source.data = append(binary.BigEndian.AppendUint32(source.data, 100), bytes.Repeat([]byte{byte(i)}, 96)...)
			}
			binary.BigEndian.PutUint32(source.data[500:], size)
			p := startPair(t, source, &memoryLog{}, func(p *pair) { p.damaged, p.damagedEnd = 500, 600 })
			p.equal()
		})
	}
}
