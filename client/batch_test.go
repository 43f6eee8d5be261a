// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"fmt"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Messages with one sharding key stay in order, whatever their NoWait. The broker must wait if any message needs that.
func TestSendBatchWithNoWait(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		noWait []bool
		waits  bool
	}{
		{[]bool{false, false, false}, true},
		{[]bool{false, true, false}, true},
		{[]bool{true, false, true}, true},
		{[]bool{true, true, true}, false},
	} {
		t.Run(fmt.Sprint(row.noWait), func(t *testing.T) {
			t.Parallel()
			s := newScripted(t, "a")
			var batch []*Message
			for i, noWait := range row.noWait {
				batch = append(batch, &Message{Topic: "T", Body: fmt.Append(nil, i), ShardingKey: "k", NoWait: noWait})
			}
			if _, err := s.producer().SendBatch(t.Context(), batch); err != nil {
				t.Fatal(err)
			}
			if n := len(s.tried()); n != 1 {
				t.Fatalf("%d requests, want 1", n)
			}
			request := s.brokers["a"].requests(protocol.SendBatchMessage)[0].Request
			var bodies []string
			err := message.EachBatchItem(request.Body, func(item message.BatchItem) error {
				bodies = append(bodies, string(item.Body))
				return nil
			})
			if err != nil || !slices.Equal(bodies, []string{"0", "1", "2"}) {
				t.Errorf("bodies %v, error %v", bodies, err)
			}
			var h protocol.SendRequest
			if err := h.DecodeV2(request.Fields); err != nil {
				t.Fatal(err)
			}
			if wait, _ := message.FindProperty(h.Properties, "WAIT"); (string(wait) != "false") != row.waits {
				t.Errorf("the request has WAIT=%s, want %t", wait, row.waits)
			}
		})
	}
}
