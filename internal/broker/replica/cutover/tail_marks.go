// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cutover

import (
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/smalltable"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

const (
	marksFile = "lostTails.json"
	// maxMarks limits the marks of a broker that crashes again and again. The oldest are kept, because they protect most.
	maxMarks = 8
)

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
func (t *Table) openMarks() {
	const content = "marks of lost tails"
	encode := func(m *tailMarks) []byte { return javajson.Marshal(m, javajson.Bare) }
	t.marks = &smalltable.Table[tailMarks, tailMarks]{
		FS:      t.d.FS,
		Path:    filepath.Join(t.d.Root, "config", marksFile),
		Content: content,
		Encode:  encode,
		Decode:  func(b []byte) (tailMarks, error) { return smalltable.Decode[tailMarks](content, b) },
		Replace: func(old *tailMarks, pages []tailMarks) *tailMarks {
			if len(pages) == 0 {
				return old
			}
			return &pages[0]
		},
		// saved is nil if the file was unreadable.
		Same: func(saved, now *tailMarks) bool { return saved != nil && slices.Equal(saved.Marks, now.Marks) },
	}
	if err := t.marks.Open(); err != nil {
		t.d.Logger.Warn("cannot read where earlier crashes may have lost messages; the file is written again", "err", err)
	}
	t.d.State.Add(state.Component{
		Name:    content,
		Kind:    "tails",
		Files:   []string{marksFile},
		Derived: true,
		Page:    func(string) ([]byte, string) { return encode(t.marks.Load()), "" },
		Restore: t.marks.Restore,
		Flush:   t.marks.Flush,
		Backup:  func(*state.Backup) {}, // the marks expire within minutes
		Lead: func() error {
			t.noteEnds()
			return nil
		},
		Run: t.runChecks,
	})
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
