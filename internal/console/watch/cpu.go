// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"cmp"
	"time"

	"github.com/goddard-mq/goddard/internal/budget/usage"
)

type CPUUse struct {
	Ratio float64 `json:"usedRatio" doc:"used share of all cores between the last two measurements, from 0 to 1"`
	Cores int     `json:"cores" doc:"number of cores that the process may use"`
}

// CPUReading is the processor time of a broker's process at one moment.
type CPUReading struct {
	at    time.Time
	total time.Duration
	Use   *CPUUse // since the previous reading; nil if there is none
}

// SetCPU adds the readings of the processor time to a snapshot.
func (w *ClusterWatch) SetCPU(s *Snapshot) {
	s.CPU = map[string]CPUReading{}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.Table[usage.CPUTimeKey] == "" {
			continue
		}
		now := CPUReading{at: s.At, total: time.Duration(n.Number(usage.CPUTimeKey)) * time.Microsecond}
		before, known := cmp.Or(w.Last, &Snapshot{}).CPU[n.Addr]
		switch elapsed := now.at.Sub(before.at); {
		case !known || now.total < before.total: // the process is new
		case elapsed <= w.Interval/2: // an extra round after a change is too short for an average
			now = before
		default:
			cores := max(n.Number(usage.CoresKey), 1)
			now.Use = &CPUUse{min((now.total-before.total).Seconds()/elapsed.Seconds()/cores, 1), int(cores)}
		}
		s.CPU[n.Addr] = now
	}
}
