// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// figures is the outcome of one load.
type figures struct {
	load                 string
	offered              int     // messages per second, or unpaced
	rate                 float64 // messages per second, confirmed and consumed
	median, p99          float64 // from producer to consumer, ms
	p999                 float64 // ms; only contests have it
	serverCPU, clientCPU float64 // us for each message
}

func (f *figures) numbers() []*float64 {
	return []*float64{&f.rate, &f.median, &f.p99, &f.p999, &f.serverCPU, &f.clientCPU}
}

// medians returns the median of each figure.
func medians(rounds []figures) (m figures) {
	for i, median := range m.numbers() {
		var values []float64
		for _, r := range rounds {
			values = append(values, *r.numbers()[i])
		}
		slices.Sort(values)
		*median = (values[(len(values)-1)/2] + values[len(values)/2]) / 2
	}
	return m
}

func (f *figures) row(system string) string {
	return fmt.Sprintf("| %s | %s | %.0f | %.1f | %.1f | %.1f | %.1f |\n", f.load, system, f.rate, f.median, f.p99, f.serverCPU, f.clientCPU)
}

// table returns all figures in Markdown, with the systems of a load next to each other.
func table(results []result) string {
	type row struct {
		figures
		system string
	}
	var rows []row
	for _, r := range results {
		for _, f := range slices.Concat(r.paced, r.top) {
			rows = append(rows, row{f, r.name})
		}
	}
	slices.SortStableFunc(rows, func(a, b row) int { // unpaced loads come last
		return cmp.Or(cmp.Compare(cmp.Or(a.offered, math.MaxInt), cmp.Or(b.offered, math.MaxInt)), cmp.Compare(a.load, b.load))
	})
	var text strings.Builder
	text.WriteString("| Load | System | Msgs/s | Median ms | p99 ms | Server CPU us | Client CPU us |\n|---|---|---|---|---|---|---|\n")
	for _, r := range rows {
		text.WriteString(r.row(r.system))
	}
	return text.String()
}
