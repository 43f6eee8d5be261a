// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"math"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestLatencyOfEachRound(t *testing.T) {
	t.Parallel()
	w := &ClusterWatch{Puts: map[string][]int64{}}
	for _, tt := range []struct {
		name, key, text string
		half, slow      float64 // 0: unknown
	}{
		{"Goddard, first round: nothing to compare with", protocol.AppendTimesKey, "100:1000 250:0 1000:0 +:0", 0, 0},
		{"Goddard, 98 fast and 2 slow appends since", protocol.AppendTimesKey, "100:1098 250:0 1000:2 +:0", 0.051, 0.625},
		{"Goddard, restarted", protocol.AppendTimesKey, "100:5 250:0 1000:0 +:0", 0, 0},
		{"RocketMQ, of the current minute", "putMessageDistributeTime", "[<=0ms]:50 [0~10ms]:50 [10~50ms]:0 [500ms~1s]:0 [10s~]:0 ", 1, 9.82},
		{"RocketMQ, idle", "putMessageDistributeTime", "[<=0ms]:0 [0~10ms]:0 ", 0, 0},
		{"unreadable", "putMessageDistributeTime", "[x~y]:z 1", 0, 0},
	} {
		times := map[float64]int64{}
		w.addTimes(times, &clusteradmin.NodeInfo{Table: map[string]string{tt.key: tt.text}})
		half, _ := percentile(times, 0.5)
		slow, _ := percentile(times, 0.99)
		if math.Abs(half-tt.half) > 0.001 || math.Abs(slow-tt.slow) > 0.001 {
			t.Errorf("%s: %.3f and %.3f ms, want %.3f and %.3f", tt.name, half, slow, tt.half, tt.slow)
		}
	}
}
