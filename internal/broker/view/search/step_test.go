// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package search

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/match"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// rig is a store with the topic T.
type rig struct {
	t     testing.TB
	cfg   store.Config
	deps  store.Deps
	store *store.Store
}

func newRig(t testing.TB, logBytes int64, deps store.Deps) *rig {
	r := &rig{t: t, cfg: store.DefaultConfig(), deps: deps}
	r.deps.Logger = slog.New(slog.DiscardHandler)
	r.cfg.Root = t.TempDir()
	r.cfg.LogFileBytes = logBytes
	r.cfg.Flush = store.AsyncFlush
	r.cfg.Files.TailBytes = 1 << 20
	r.cfg.Index.Enable = false
	var err error
	r.store, err = store.Open(t.Context(), r.cfg, r.deps)
	r.must(err)
	t.Cleanup(func() { _ = r.store.Close() })
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

type appended chan error

func (a appended) Appended(r *store.Appended) { a <- r.Err }
func (appended) Flush()                       {}

func (r *rig) put(m store.Message) {
	m.Topic = "T"
	done := make(appended, 1)
	r.store.Append(&m, done)
	r.store.Commit()
	r.must(<-done)
}

// newStep returns a step that searches the offsets up to end of queue 0 for the text "needle".
func (r *rig) newStep(end int64) step {
	matcher, err := match.Compile(match.Conditions{Body: "needle"})
	r.must(err)
	return step{store: r.store, matcher: matcher, req: protocol.SearchRequest{Topic: "T", End: end}}
}

// expect runs steps up to the end, and compares the offsets of the matches and the gaps with want. It moves the
// ranges in first.ahead behind what was searched.
func (r *rig) expect(first step, want string) {
	r.t.Helper()
	var got []string
	for first.req.Offset < first.req.End {
		s := first
		s.run(r.t.Context())
		for i, result := range s.searchedAhead {
			first.ahead[i].Offset += result.Searched
		}
		records, err := message.DecodeAll(s.found)
		r.must(err)
		for _, record := range records {
			got = append(got, fmt.Sprint(record.QueueOffset))
		}
		if s.resp.Gap != "" {
			got = append(got, fmt.Sprintf("%s:%d-%d", s.resp.Gap, s.resp.Next, s.resp.GapEnd))
		}
		first.req.Offset = max(s.resp.Next, s.resp.GapEnd)
	}
	if text := strings.Join(got, " "); text != want {
		r.t.Errorf("got %q, want %q", text, want)
	}
}

func TestCompressedBodies(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1<<20, store.Deps{})
	r.put(store.Message{Body: []byte("not zlib"), SysFlag: message.FlagCompressed})
	for _, format := range []int32{message.CompressionZlib, message.CompressionLZ4, message.CompressionZstd} {
		body, err := message.Compress(append(make([]byte, 300<<10), "needle"...), format)
		r.must(err)
		r.put(store.Message{Body: body, SysFlag: message.FlagCompressed | format})
	}
	frame, err := message.Compress(make([]byte, 1<<20), message.CompressionZstd)
	r.must(err)
	tooLarge := bytes.Repeat(frame, message.DefaultMaxDecompressed>>20+1)
	r.put(store.Message{Body: tooLarge, SysFlag: message.FlagCompressed | message.CompressionZstd})
	r.expect(r.newStep(7), "undecodable:0-1 1 2 3 undecodable:4-5 missing:5-7")
}

func TestDamagedMessage(t *testing.T) {
	t.Parallel()
	r := newRig(t, 8<<20, store.Deps{})
	for _, body := range []string{"needle", "victim", "needle"} {
		r.put(store.Message{Body: []byte(body)})
	}
	r.damage("victim")
	r.expect(r.newStep(3), "0 damaged:1-2 2")
}

// damage changes a byte of each text near the beginning of the log.
func (r *rig) damage(texts ...string) {
	for range 20 { // push the first messages out of the memory
		r.put(store.Message{QueueID: 99, Body: make([]byte, 200<<10)})
	}
	file, err := os.OpenFile(filepath.Join(r.cfg.Root, "commitlog", strings.Repeat("0", 20)), os.O_RDWR, 0)
	r.must(err)
	head := make([]byte, 16<<10)
	_, err = file.ReadAt(head, 0)
	r.must(err)
	for _, text := range texts {
		_, err = file.WriteAt([]byte("X"), int64(bytes.Index(head, []byte(text))))
		r.must(err)
	}
	r.must(file.Close())
}

// sparseTier has the offsets from 10 up to a billion, but a message only at the offset 500.
type sparseTier struct {
	store.Tier
	err error
}

func (*sparseTier) Topics() map[string]time.Duration        { return nil }
func (*sparseTier) Range(string, int32) (first, next int64) { return 10, 1e9 }

func (t *sparseTier) Read(_ context.Context, _ string, _ int32, offset int64) ([]byte, error) {
	if offset > 500 || t.err != nil {
		return nil, t.err
	}
	return message.AppendRecord(nil, &message.Record{Topic: []byte("T"), QueueOffset: 500, Body: []byte("needle")}), nil
}

func TestTier(t *testing.T) {
	t.Parallel()
	tier := new(sparseTier)
	r := newRig(t, 1<<20, store.Deps{Tier: tier})
	r.expect(r.newStep(600), "removed:0-10 damaged:10-500 500 damaged:501-600")
	withAhead := r.newStep(600)
	withAhead.ahead = rangesOf(2, 600)[1:]
	r.expect(withAhead, "removed:0-10 damaged:10-500 500 damaged:501-600")
	r.expectAhead(withAhead, 0)
	compacted := r.newStep(1e9)
	compacted.compacted = true
	r.expect(compacted, "500")
	tier.err = errors.New("the archive is down")
	r.expect(r.newStep(600), "removed:0-10 unavailable:10-600")
}

func TestStepIsBoundedAndCountsItsMemory(t *testing.T) {
	t.Parallel()
	r := newRig(t, 4<<20, store.Deps{})
	for range 10 {
		r.put(store.Message{Body: append(make([]byte, 100<<10), "needle"...)})
	}
	account := budget.WithCapacity(8 << 20).Open(budget.Peer{})
	defer account.Close()
	s := r.newStep(10)
	s.memory = new(account.Reservation())
	s.run(t.Context())
	if s.resp.Next < 1 || s.resp.Next > 3 || s.memory.Used() != len(s.found) {
		t.Errorf("%+v, with %d bytes reserved for a result of %d", s.resp, s.memory.Used(), len(s.found))
	}
}

// BenchmarkSearch scans 64 MB of JSON messages of 1 KB from the page cache, on one core. The wanted field is the last
// field of the body, and no message matches. With 8 queues, the messages of a queue are not adjacent in the log.
func BenchmarkSearch(b *testing.B) {
	const messages = 64 << 10
	items := strings.Repeat(`{"sku":"A-1029-XL","name":"Cotton shirt, long sleeves","count":2,"price":29.95},`, 12)
	for _, queues := range []int32{1, 8} {
		r := newRig(b, 128<<20, store.Deps{})
		properties := message.AppendProperty(nil, "region", "eu")
		for i := range int32(messages) {
			body := fmt.Appendf(nil, `{"customer":"Jane Doe","items":[%s{}],"order":{"id":%d}}`, items, i)
			r.put(store.Message{QueueID: i % queues, Body: body, Properties: properties})
		}
		for _, row := range []struct {
			name string
			match.Conditions
		}{
			{"body", match.Conditions{Body: "order-4711"}},
			{"field", match.Conditions{Fields: []string{"order.id=4711000"}}},
			{"sql", match.Conditions{SQL: "region = 'us'"}},
		} {
			b.Run(fmt.Sprintf("queues=%d/%s", queues, row.name), func(b *testing.B) {
				s := r.newStep(int64(messages / queues))
				var err error
				s.matcher, err = match.Compile(row.Conditions)
				r.must(err)
				b.SetBytes(r.store.LogEnd())
				for b.Loop() {
					ranges := rangesOf(queues, s.req.End)
					for i := range ranges {
						s.req.QueueID = ranges[i].QueueID
						s.req.Offset = ranges[i].Offset
						s.ahead = ranges[i+1:]
						r.expect(s, "")
					}
				}
			})
		}
	}
}
