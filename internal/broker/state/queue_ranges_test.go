// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const farRoundTrip = 200 * time.Millisecond

// farMaster has the offsets 2 to 9 in queue 0 of each topic. Those below 5 have expired.
type farMaster struct {
	// getState returns the response to the queries of GET_STATE.
	getState func([]RangeQuery) (*remoting.Command, error)
}

var farRange = QueueRange{Min: 2, Max: 10, Unexpired: 5}

func (farMaster) Copying() bool { return true }

func (m farMaster) Call(ctx context.Context, _ time.Duration, req *remoting.Command) (*remoting.Command, error) {
	if !sleep.For(ctx, farRoundTrip) {
		return nil, ctx.Err()
	}
	resp := new(remoting.Command)
	switch req.Code {
	case protocol.GetState:
		var queries []RangeQuery
		if err := javajson.Unmarshal(req.Body, &queries); err != nil {
			return nil, err
		}
		return m.getState(queries)
	case protocol.GetTopicStatsInfo:
		queue := protocol.MessageQueue{BrokerName: "a", Topic: header.Collect(req.Header).Text("topic")}
		offsets := map[protocol.MessageQueue]protocol.TopicOffset{queue: {MinOffset: 2, MaxOffset: 10}}
		resp.Body = javajson.Marshal(protocol.TopicStats{OffsetTable: offsets}, javajson.Bare)
	case protocol.SearchOffsetByTimestamp:
		resp.Fields.Add("offset", "5")
	}
	return resp, nil
}

// answering returns a farMaster.getState that answers some of the queries.
func answering(most int) func([]RangeQuery) (*remoting.Command, error) {
	return func(queries []RangeQuery) (*remoting.Command, error) {
		resp := new(remoting.Command)
		resp.Fields.Add("table", RangesTable)
		var results []topicRanges
		for _, q := range queries[:min(len(queries), most)] {
			results = append(results, topicRanges{q.Topic, []QueueRange{farRange}})
		}
		resp.Body = javajson.Marshal(results, javajson.Standard)
		return resp, nil
	}
}

func TestRangesAt(t *testing.T) {
	t.Parallel()
	const topics = 3200
	java := func([]RangeQuery) (*remoting.Command, error) {
		return nil, &protocol.Error{Code: protocol.RequestCodeNotSupported}
	}
	older := func([]RangeQuery) (*remoting.Command, error) { return &remoting.Command{Body: []byte("locks")}, nil }
	for _, row := range []struct {
		situation  string
		getState   func([]RangeQuery) (*remoting.Command, error)
		begin      int64
		unexpired  int64
		roundTrips time.Duration
	}{
		{"whole pages", answering(topics), 8, 5, 2},
		{"a master that answers in parts", answering(500), 8, 5, 5},
		{"a Java broker", java, 8, 5, 201},
		{"a Java broker, and nothing was removed here", java, 2, 2, 101},
		{"RocketMQ 4 finds the last expired message", java, 6, 6, 201},
		{"a release without the table", older, 8, 5, 201},
	} {
		t.Run(row.situation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var queries []RangeQuery
				seen := map[string]*atomic.Int32{}
				for i := range topics {
					queries = append(queries, RangeQuery{Topic: fmt.Sprint("t", i), Begins: map[int32]int64{0: row.begin}, Expired: 1})
					seen[queries[i].Topic] = new(atomic.Int32)
				}
				began, want := time.Now(), []QueueRange{{Min: 2, Max: 10, Unexpired: row.unexpired}}
				err := RangesAt(t.Context(), farMaster{row.getState}, queries, func(q RangeQuery, got []QueueRange, err error) error {
					seen[q.Topic].Add(1)
					if err == nil && !slices.Equal(got, want) {
						err = fmt.Errorf("topic %s has %v, want %v", q.Topic, got, want)
					}
					return err
				})
				if took := time.Since(began) / farRoundTrip; err != nil || took != row.roundTrips {
					t.Fatalf("error %v after %d round trips, want %d", err, took, row.roundTrips)
				}
				for name, n := range seen {
					if n.Load() != 1 {
						t.Fatalf("topic %s has %d results", name, n.Load())
					}
				}
			})
		})
	}
}

func TestRangesAtRefusesPageWithoutResults(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		found := func(RangeQuery, []QueueRange, error) error { return nil }
		err := RangesAt(t.Context(), farMaster{answering(0)}, []RangeQuery{{Topic: "t"}}, found)
		if err == nil {
			t.Error("a topic without a result counts as compared")
		}
	})
}

func TestRangesPageRefusesBadQueries(t *testing.T) {
	t.Parallel()
	for _, body := range []string{"[", "7", `[{"begins":"x"}]`, "[" + strings.Repeat(" ", maxQueryBytes) + "]"} {
		if _, err := new(State).RangesPage(t.Context(), []byte(body), nil); !protocol.HasCode(err, protocol.InvalidParameter) {
			t.Errorf("body %.20q: error %v", body, err)
		}
	}
}

// The decoder limits its memory by the length of the text, and the master limits that length.
func TestExtremeRangePagesAreDecoded(t *testing.T) {
	t.Parallel()
	wide := func(begin int64) []RangeQuery {
		q := RangeQuery{Topic: "t", Begins: map[int32]int64{}, Expired: 1}
		for id := range int32(protocol.MaxQueues) {
			q.Begins[id] = begin
		}
		return []RangeQuery{q}
	}
	short := slices.Repeat([]RangeQuery{{Topic: "t", Begins: map[int32]int64{0: 1}, Expired: 1}}, 5000)
	bare := slices.Repeat([]RangeQuery{{Topic: "t"}}, 5000)
	for _, page := range queryPages(slices.Concat(wide(1), short, wide(math.MaxInt64), bare)) {
		var queries []RangeQuery
		body := javajson.Marshal(page, javajson.Standard)
		if err := javajson.Unmarshal(body, &queries); err != nil || len(queries) != len(page) || len(body) > maxQueryBytes {
			t.Errorf("%d of %d queries in %d bytes, error %v", len(queries), len(page), len(body), err)
		}
	}
	var results []topicRanges
	body := javajson.Marshal(slices.Repeat([]topicRanges{{Topic: "t"}}, len(bare)), javajson.Standard)
	if err := javajson.Unmarshal(body, &results); err != nil || len(results) != len(bare) {
		t.Errorf("%d results without queues, error %v", len(results), err)
	}
}

func TestComparisonEndsOnlyWithoutProgress(t *testing.T) {
	t.Parallel()
	for pause, want := range map[time.Duration][]string{time.Minute: nil, 3 * time.Minute: {protocol.LackTables}} {
		synctest.Test(t, func(t *testing.T) {
			s := new(State)
			s.copier.copied.Store(true)
			s.setComponents([]*Component{{Name: "queues", LackKind: protocol.LackQueues, Compare: func(ctx context.Context, m Master) (err error) {
				for i := 0; i < 10 && sleep.For(ctx, pause) && err == nil; i++ {
					_, err = m.Call(ctx, requestTimeout, &remoting.Command{Code: protocol.SearchOffsetByTimestamp})
				}
				return errors.Join(err, ctx.Err())
			}}})
			var kinds []string
			for _, l := range s.Compare(t.Context(), farMaster{}) {
				kinds = append(kinds, l.Kind)
			}
			if !slices.Equal(kinds, want) {
				t.Errorf("with a response every %v, the copy lacks %v, want %v", pause, kinds, want)
			}
		})
	}
}
