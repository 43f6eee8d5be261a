// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// addTimes adds the appends of a node since the last round to times, by the upper bound of their duration in ms.
func (w *ClusterWatch) addTimes(times map[float64]int64, n *clusteradmin.NodeInfo) {
	text := n.Table[protocol.AppendTimesKey]
	if text == "" {
		for bound, count := range putTimes(n.Table["putMessageDistributeTime"]) {
			times[bound] += count // these start again every minute
		}
		return
	}
	old, counts, last := w.Puts[n.Addr], []int64{}, 0.0
	for i, field := range strings.Fields(text) {
		bound, count, _ := strings.Cut(field, ":")
		c, _ := strconv.ParseInt(count, 10, 64)
		counts = append(counts, c)
		if micros, err := strconv.ParseFloat(bound, 64); err == nil {
			last = micros / 1000
		}
		if i < len(old) && c >= old[i] {
			times[last] += c - old[i]
		}
	}
	w.Puts[n.Addr] = counts
}

var putTime = regexp.MustCompile(`\[([^\]]*)\]:(\d+)`)

// putTimes decodes RocketMQ's text "[<=0ms]:5 [0~10ms]:3 ... [500ms~1s]:0 [1~2s]:0 ... [10s~]:0".
func putTimes(text string) map[float64]int64 {
	times := map[float64]int64{}
	for _, m := range putTime.FindAllStringSubmatch(text, -1) {
		_, end, found := strings.Cut(m[1], "~")
		switch {
		case !found:
			end = "1ms" // "<=0ms" counts what took less than a millisecond
		case end == "":
			end = "10s"
		}
		factor := 1000.0
		if strings.HasSuffix(end, "ms") {
			factor = 1
		}
		bound, err := strconv.ParseFloat(strings.TrimRight(end, "ms"), 64)
		count, _ := strconv.ParseInt(m[2], 10, 64)
		if err == nil {
			times[bound*factor] += count
		}
	}
	return times
}

// percentile returns a percentile of durations that are counted by their upper bounds; part is in (0, 1). It assumes that they are
// spread evenly between two bounds. ok is false if there are none.
func percentile(times map[float64]int64, part float64) (ms float64, ok bool) {
	all, seen, low := int64(0), 0.0, 0.0
	for _, n := range times {
		all += n
	}
	for _, bound := range slices.Sorted(maps.Keys(times)) {
		n := float64(times[bound])
		if want := part * float64(all); n > 0 && seen+n >= want {
			return low + (bound-low)*(want-seen)/n, true
		}
		seen, low = seen+n, bound
	}
	return 0, false
}
