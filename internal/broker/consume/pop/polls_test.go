// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/workers"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestNotificationsOfMembersLeaveRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var ps polls
		ps.init(func(*poll) outcome { return nothing })
		defer ps.close()
		cfg := &Config{MaxPolls: 100, MaxPollsPerKey: 30}
		fill := func(group string, takes bool, want int) {
			t.Helper()
			before := ps.count.Load()
			ended := func(err error) {
				if err != nil && !errors.Is(err, ErrPollingFull) {
					t.Error(err)
				}
			}
			for range cfg.MaxPolls {
				p := &poll{request: &request{name: name{group, "T"}, takes: takes, worker: new(workers.Worker)}}
				if takes {
					p.done = func(_ *protocol.PopResult, err error) { ended(err) }
				} else {
					p.notified = func(_ bool, err error) { ended(err) }
				}
				ps.hold(p, time.Second, cfg)
			}
			if got := int(ps.count.Load() - before); got != want {
				t.Errorf("%d requests of group %s wait, want %d", got, group, want)
			}
		}
		for range 2 {
			fill("a", false, 50)
			fill("b", false, 25)
			fill("c", false, 0)
			fill("d", true, 25)
			time.Sleep(2 * time.Second)
		}
		fill("d", true, cfg.MaxPollsPerKey)
	})
}
