// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consoletest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/ops/clusterops"
	"github.com/goddard-mq/goddard/internal/console/watch"
)

func TestDiskChartDrawsAllBrokersOrSaysHowMany(t *testing.T) {
	t.Parallel()
	r := start(t)
	for brokers, drawn := range map[int]int{9: 9, 15: 12} {
		c := &api.Call{Services: r.console.Services, Snap: &watch.Snapshot{}}
		for i := range brokers {
			n := clusteradmin.NodeInfo{Table: map[string]string{"commitLogDiskRatio": fmt.Sprintf("0.%02d", i)}}
			n.Name = fmt.Sprint("broker-", i+1)
			c.Snap.Nodes = append(c.Snap.Nodes, n)
		}
		svg := string((&display.Printer{Zone: time.UTC}).SVG(clusterops.DiskChart(c, watch.SpanOf(""))))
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
