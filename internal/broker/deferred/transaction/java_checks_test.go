// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

func TestChecksOfAJavaBrokerDoNotCountForTheLimit(t *testing.T) {
	t.Parallel()
	l := begin(t, faultfs.NewDisk(), offsets{})
	h := l.half("a", "TRANSACTION_CHECK_TIMES", "40")
	l = l.kill()
	for own, want := range []int{0, 0, 1} {
		s := &Settings{Timeout: -time.Hour, Interval: -time.Hour, Max: 2, Reserved: time.Hour}
		if _, old := l.manager.due(t.Context(), s, true); len(old) != want {
			t.Errorf("after %d checks of this broker, %d transactions are given up", own, len(old))
		}
		l.manager.pending.asked(h.QueueOffset, new(unanswered), time.Now())
	}
}
