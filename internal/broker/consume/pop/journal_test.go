// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/testterm"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// scriptedLog is the term of a master whose first record has a planned outcome.
type scriptedLog struct {
	*testterm.Master
	recordErr error
	records   int
}

func newScriptedLog(t *testing.T) *scriptedLog {
	l := new(scriptedLog)
	l.Master = testterm.New(t, nil, func(*statelog.Kind, []byte) error {
		l.records++
		err := l.recordErr
		l.recordErr = nil
		return err
	})
	return l
}

// An ack that ends no lease may be meant for the next master. Only a committed record shows that there is none.
func TestOnlyAWorkingMasterConfirmsAnAck(t *testing.T) {
	t.Parallel()
	failure := &protocol.Error{Code: protocol.SystemError, Remark: "planned failure"}
	for situation, row := range map[string]struct {
		change    func(*Service, *scriptedLog)
		recorded  bool
		confirmed bool
	}{
		"a working master":      {func(*Service, *scriptedLog) {}, true, true},
		"the record fails":      {func(_ *Service, l *scriptedLog) { l.recordErr = failure }, true, false},
		"the log cannot start":  {func(_ *Service, l *scriptedLog) { l.StartErr = failure }, false, false},
		"a replica":             {func(s *Service, _ *scriptedLog) { s.leading = false }, false, false},
		"a broker that stops":   {func(s *Service, _ *scriptedLog) { s.journal.closed = true }, false, false},
		"too many changes wait": {func(s *Service, _ *scriptedLog) { s.table.out.buffer = make([]byte, maxUncommitted) }, true, false},
		"the broker refuses":    {func(_ *Service, l *scriptedLog) { l.Fence(failure) }, false, false},
	} {
		t.Run(situation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := newScriptedLog(t)
				s := &Service{table: newTable(), leading: true}
				s.d = Deps{Term: log.Term}
				row.change(s, log)
				done := make(chanWaiter, 1)
				err := s.StartBatchAck([]protocol.BatchAck{{ConsumerGroup: "g", Topic: "t", Retry: "0", Bits: []byte{1}}}, nil, done)
				if err == nil {
					err = done.wait(t.Context())
				}
				s.journal.writer.Wait()
				if (err == nil) != row.confirmed || (log.records > 0) != row.recorded {
					t.Errorf("%d records, and the result %v", log.records, err)
				}
			})
		})
	}
}

func TestOnlyAChangeOfRoleIsAWarning(t *testing.T) {
	t.Parallel()
	resigned := protocol.Errorf(protocol.ServiceNotAvailable, "resigned")
	for _, row := range []struct {
		err     error
		refusal *protocol.Error
		want    slog.Level
	}{
		{errors.Join(resigned), resigned, slog.LevelWarn},
		{errNotMaster, nil, slog.LevelWarn},
		{errClosed, nil, slog.LevelWarn},
		{protocol.Errorf(protocol.ServiceNotAvailable, "cannot write to the log"), nil, slog.LevelError},
		{errors.New("cannot read a message"), resigned, slog.LevelError},
	} {
		s := &Service{d: Deps{Term: newScriptedLog(t).Term}}
		s.d.Term.Fence(row.refusal)
		if got := s.levelOf(row.err); got != row.want {
			t.Errorf("%v is logged as %v, want %v", row.err, got, row.want)
		}
	}
}
