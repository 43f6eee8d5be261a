// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"cmp"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// judgeSuspected turns the suspicions in the checks of some brokers into faults and unattended messages. It drops those
// that the work of the group at any of the brokers explains.
func judgeSuspected(checks map[string]*protocol.GroupCheck) {
	type subscription struct{ group, topic string }
	finishes := map[subscription]bool{}
	busy := map[subscription]bool{}
	since := map[subscription]int64{} // is the earliest time of an UnattendedInFlight. Those of new messages have none.
	for _, c := range checks {
		for _, w := range c.Work {
			s := subscription{w.Group, w.Topic}
			finishes[s] = finishes[s] || w.Finishes
			busy[s] = busy[s] || w.Busy
		}
		for _, f := range c.Suspected {
			if s := (subscription{f.Group, f.Topic}); f.Kind == protocol.UnattendedInFlight && f.Since > 0 {
				since[s] = min(f.Since, cmp.Or(since[s], f.Since))
			}
		}
	}
	for _, c := range checks {
		for _, f := range c.Suspected {
			s := subscription{f.Group, f.Topic}
			switch {
			case f.Kind == protocol.UnattendedInFlight && !finishes[s] && since[s] > 0:
				f.Since = since[s]
				c.Unattended = append(c.Unattended, f)
			case f.Kind == protocol.FaultUnconsumedQueue && !busy[s]:
				c.Faults = append(c.Faults, f)
			}
		}
		c.Suspected = nil
		c.Work = nil
	}
}
