// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cutover

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
)

// maxMarks limits the marks of a broker that crashes again and again. The oldest are kept, because they protect most.
const maxMarks = 8

// tailMark is a place in the log at which a master began that may have lacked a tail. A consumer may return only after
// a further restart or election, so the next masters check offsets against the marks, too.
type tailMark struct {
	At   int64 `json:"at"`   // a physical offset
	Time int64 `json:"time"` // Unix time in milliseconds
}

type tailMarks struct {
	Marks []tailMark `json:"marks"` // in the order of the log
}

// openMarks reads the marks, and adds them to the state of the broker. They need no state records: they change only
// when a broker becomes the master, and slaves copy the tables of each new master.
func (t *Table) openMarks(d statemap.Deps) {
	spec := statemap.Spec{Name: "marks of lost tails", Kind: &statelog.Kind{Name: "tails"}, File: "lostTails.json"}
	t.marks = statemap.OpenOptionalValue[tailMarks](d, spec)
	c := t.marks.Component()
	c.Apply = nil
	c.Backup = func(*state.Backup) {} // The marks expire within minutes.
	c.Lead = func() error {
		t.noteEnds()
		return nil
	}
	c.Run = t.runChecks
	t.d.State.Add(c)
}

// updateMarks drops the marks that are older than tailTime, and adds one at the end of the log if a tail is at risk.
// It returns the remaining marks below that end, and the risk at the end itself.
func (t *Table) updateMarks(risk TailRisk) (earlier []tailMark, atEnd TailRisk) {
	now := t.d.Store.TimeOfDay()
	end := t.d.Store.LogEnd()
	for _, m := range t.marks.Load().Marks {
		switch {
		case now.Sub(time.UnixMilli(m.Time)).Abs() > tailTime:
		case m.At < end:
			earlier = append(earlier, m)
		default:
			risk = max(risk, TailAtRisk)
		}
	}
	marks := slices.Clone(earlier)
	if risk >= TailAtRisk && len(marks) < maxMarks {
		marks = append(marks, tailMark{At: end, Time: now.UnixMilli()})
	}
	t.marks.Store(&tailMarks{Marks: marks})
	if err := t.marks.Flush(); err != nil {
		t.d.Logger.Warn("cannot save where the log may have lost messages, retrying", "err", err)
	}
	return earlier, risk
}
