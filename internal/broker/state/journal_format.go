// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
)

var errJournalFormat = errors.New("the data directory does not have the format for journals yet")

// AllowJournal implements statefile.TableOptions.AllowJournal. After a crash, a Java broker would take the snapshot for the whole table, so
// the format of the directory rises first. That happens in the background at the master: AllowJournal does not block.
func (s *State) AllowJournal() error {
	if s.d.Format.Allows(statelog.Journals.Format) {
		return nil
	}
	background.Notify(s.journalWanted)
	return errJournalFormat
}

// journalFormatPause is the least time between two attempts to raise the format for a journal.
const journalFormatPause = 10 * time.Second

func (s *State) journalFormatComponent() Component {
	s.journalWanted = make(chan struct{}, 1)
	raise := func(ctx context.Context) error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-s.journalWanted:
			}
			if err := s.term.Prepare(statelog.Journals); err != nil {
				s.log.Debug("large state files are still written whole", "reason", err)
				background.Wait(ctx, journalFormatPause, nil)
				continue
			}
			s.term.Write(statelog.Journals, []byte("{}"))
			s.store.Commit()
		}
	}
	return Component{Name: "journals of state files", Kind: statelog.Journals.Name, Apply: func([]byte, int64) error { return nil }, Run: raise}
}
