// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
)

func TestDiskChartDrawsAllBrokersOrSaysHowMany(t *testing.T) {
	t.Parallel()
	r := start(t)
	for brokers, drawn := range map[int]int{9: 9, 15: 12} {
		c := &call{Console: r.console, snap: &snapshot{}}
		for i := range brokers {
			n := clusteradmin.NodeInfo{Table: map[string]string{"commitLogDiskRatio": fmt.Sprintf("0.%02d", i)}}
			n.Name = fmt.Sprint("broker-", i+1)
			c.snap.Nodes = append(c.snap.Nodes, n)
		}
		svg := string((&printer{zone: time.UTC}).svg(c.diskChart(spanOf(""))))
		styles := map[string]bool{}
		for _, line := range strings.Split(svg, `class="line `)[1:] {
			style, _, _ := strings.Cut(line, `"`)
			styles[style] = true
		}
		if len(styles) != drawn || !strings.Contains(svg, fmt.Sprint("broker-", brokers)) {
			t.Errorf("%d brokers: %d different lines, want %d with the fullest broker", brokers, len(styles), drawn)
		}
		if noted := strings.Contains(svg, fmt.Sprint(drawn, " of ", brokers)); noted != (drawn < brokers) {
			t.Errorf("%d brokers: the chart has a note: %t", brokers, noted)
		}
	}
}
