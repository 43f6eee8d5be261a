// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cutover

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Refusal returns the response of a fenced master to everything that only a master serves, or nil. The request was not executed.
func (t *Table) Refusal() *protocol.Error { return t.term.Fenced() }

// Fenced reports whether the group is fenced, also at a slave.
func (t *Table) Fenced() bool { return !t.now.Load().FencedFor.IsZero() }

// enforce applies the fence of the table at a master.
func (t *Table) enforce() {
	site := t.now.Load().FencedFor
	if site.IsZero() {
		t.d.Store.Fence(nil)
		if t.term.Fence(nil) != nil {
			t.d.Logger.Info("this broker group is no longer fenced", events.Mirror.Attr())
		}
		return
	}
	refusal := protocol.Errorf(protocol.ServiceNotAvailable, "this broker group is fenced: its mirror at %s stores the messages", site)
	if t.term.Fence(refusal) == nil {
		t.d.Logger.Warn("this broker group is fenced and stores no messages: its mirror does", "mirror", site.String(), events.Mirror.Attr())
	}
	t.d.Store.Fence(refusal)
}

// setFence fences the group for a site, or with the zero site ends the fence. It returns when the change is on disk, and every broker that
// can be elected has it. After an error the change may be in effect or not.
func (t *Table) setFence(site protocol.Site) error {
	t.fencing.Lock()
	defer t.fencing.Unlock()
	next := *t.now.Load()
	if next.FencedFor.Conflicts(site) {
		return protocol.Errorf(protocol.IllegalOperation, "this broker group is fenced for another mirror already, at %s", next.FencedFor)
	}
	if err := next.FencedFor.CheckOrder(site); err != nil {
		return err
	}
	if err := t.term.Prepare(statelog.Fence); err != nil {
		return protocol.Errorf(protocol.SystemError, "%v", err)
	}
	next.FencedFor = site
	t.now.Store(&next)
	t.enforce()
	record := t.now.Record(statelog.Fence)
	return errors.Join(record.Wait(), t.d.Store.Sync(), t.now.Flush())
}
