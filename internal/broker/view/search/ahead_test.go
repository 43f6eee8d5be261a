// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package search

import (
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// rangesOf returns the offsets up to end of the first queues.
func rangesOf(queues int32, end int64) (ranges []protocol.SearchAhead) {
	for id := range queues {
		ranges = append(ranges, protocol.SearchAhead{QueueID: id, End: end})
	}
	return ranges
}

// expectAhead compares the offsets that expect has reached in the queues ahead.
func (r *rig) expectAhead(s step, want ...int64) {
	r.t.Helper()
	var got []int64
	for _, a := range s.ahead {
		got = append(got, a.Offset)
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("the queues ahead are at %v, want %v", got, want)
	}
}

func TestAheadStopsAtMatchesAndGaps(t *testing.T) {
	t.Parallel()
	r := newRig(t, 8<<20, store.Deps{})
	special := map[[2]int32]store.Message{ // The keys are the queue and the offset.
		{0, 3}: {Body: []byte("needle")},
		{1, 1}: {Body: []byte("needle")},
		{2, 2}: {Body: []byte("victim")},
		{3, 3}: {Properties: message.AppendProperty(nil, "name", "casualty")},
		{4, 5}: {Body: []byte("not zlib"), SysFlag: message.FlagCompressed},
	}
	for offset := range int32(6) {
		for queue := range int32(6) {
			m := special[[2]int32{queue, offset}]
			m.QueueID = queue
			r.put(m)
		}
	}
	r.damage("victim", "casualty")
	s := r.newStep(6)
	s.ahead = rangesOf(7, 6)[1:]
	s.ahead[4].End = 4
	r.expect(s, "3")
	r.expectAhead(s, 1, 2, 3, 5, 4, 0)
}

func TestAheadCrossesFiles(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1<<20, store.Deps{})
	for i := range int32(600) {
		r.put(store.Message{QueueID: 2 - i%3, Body: make([]byte, 5000)})
	}
	account := budget.WithCapacity(8 << 20).Open(budget.Peer{})
	defer account.Close()
	s := r.newStep(200)
	s.memory = new(account.Reservation())
	s.ahead = rangesOf(3, 200)[1:]
	r.expect(s, "")
	r.expectAhead(s, 200, 200)
	if s.memory.Used() != 0 {
		t.Errorf("%d bytes are still reserved", s.memory.Used())
	}
}

func TestAheadKeepsTheLimitOfAStep(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1<<20, store.Deps{})
	body, err := message.Compress(append(make([]byte, 4096), "needle"...), message.CompressionZlib)
	r.must(err)
	r.put(store.Message{Body: body, SysFlag: message.FlagCompressed})
	r.put(store.Message{QueueID: 1, Body: body, SysFlag: message.FlagCompressed})
	r.put(store.Message{QueueID: 2})
	s := r.newStep(1)
	s.work = stepBytes - 4096
	s.ahead = rangesOf(3, 1)[1:]
	next := s
	s.run(t.Context())
	if want := []protocol.SearchedAhead{{Stopped: true}, {}}; !slices.Equal(s.searchedAhead, want) {
		t.Errorf("got %+v, want %+v", s.searchedAhead, want)
	}
	next.ahead = next.ahead[1:]
	next.run(t.Context())
	if next.matches != 1 {
		t.Errorf("a match that uses up the step is not returned: %+v", next.resp)
	}
}

func TestInvalidAhead(t *testing.T) {
	t.Parallel()
	tooMany := "[" + strings.Repeat("{},", protocol.MaxSearchAhead) + "{}]"
	for _, text := range []string{"x", `[{"queueId":-1}]`, `[{"offset":-1}]`, `[{"offset":1}]`, tooMany} {
		if _, err := parseAhead(text); protocol.CodeOf(err) != protocol.InvalidParameter {
			t.Errorf("%s: %v", text, err)
		}
	}
}
