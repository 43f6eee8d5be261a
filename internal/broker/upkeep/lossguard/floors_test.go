// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func updateGroup(name string, attributes ...string) protocol.ProposedChange {
	return protocol.ProposedChange{Groups: []protocol.ProposedGroup{{Name: name, Attributes: brokerparts.Pairs(attributes...)}}}
}

// wantRefusal checks that a change passes if want is "". Otherwise it must be refused with that text, unless it is forced
// or the broker only warns.
func (m *master) wantRefusal(change protocol.ProposedChange, want string) {
	m.Helper()
	guard := New(m.deps)
	_, err := guard.Check(&Request{ProposedChange: change})
	if errors.Is(err, protocol.ErrWouldLose) != (want != "") || !strings.Contains(fmt.Sprint(err), want) {
		m.Errorf("got %v, want the refusal %q", err, want)
	}
	_, err = guard.Check(&Request{ProposedChange: change, Consent: protocol.ConsentLoss})
	m.Must(err)
	m.refuses = false
	_, err = guard.Check(&Request{ProposedChange: change})
	m.Must(err)
}

func TestFloorsHoldWhileNothingIsUnread(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		change func(m *master)
		want   string
	}{
		"a size below two files": {func(m *master) { m.next.Bytes = 2<<30 - 1 }, "below the safe minimum of 2.0 GiB"},
		"a size of two files":    {func(m *master) { m.next.Bytes = 2 << 30 }, ""},
		"a tiny size is raised":  {func(m *master) { m.now.Bytes, m.next.Bytes = 500, 600 }, ""},
		"no time":                {func(m *master) { m.next.Time = 0 }, "a retention time of 0h is below"},
		"an hour":                {func(m *master) { m.next.Time = time.Hour }, ""},
		"members for seconds":    {func(m *master) { m.next.Members = 59 * time.Second }, "a member expiry of 59s is below"},
		"members for a minute":   {func(m *master) { m.next.Members = time.Minute }, ""},
		"clients for a second":   {func(m *master) { m.next.Broadcast = time.Second }, "broadcasting clients is below"},
	} {
		run(t, situation, func(m *master) {
			m.Commit("orders", "billing", 5, 4)
			m.deps.UnreadOfExpired = m.Broadcasts.UnreadOfExpired
			m.next.FileBytes = 1 << 30
			row.change(m)
			m.wantRefusal(set(), row.want)
		})
	}
}

func TestMemberExpiryIsGuarded(t *testing.T) {
	t.Parallel()
	const loss = "group caches loses 8 unread messages"
	for situation, row := range map[string]struct {
		own     string        // is the attribute before the change
		setting time.Duration // is the setting after the change, or 0
		change  protocol.ProposedChange
		want    string
	}{
		"a time that keeps the member":  {change: updateGroup("caches", "+member.expiry=3h")},
		"a time that drops the member":  {change: updateGroup("caches", "+member.expiry=1h"), want: loss},
		"a setting that drops it":       {setting: time.Hour, want: loss},
		"a setting that does not apply": {own: "5h", setting: time.Hour},
		"the attribute gives way":       {own: "5h", setting: time.Hour, change: updateGroup("caches", "-member.expiry"), want: loss},
		"another attribute":             {own: "5h", change: updateGroup("caches", "+hold.log=true")},
		"a new group":                   {change: updateGroup("new", "+deliver.to=all", "+member.expiry=1m")},
		"a new group with a tiny expiry": {
			change: updateGroup("new", "+deliver.to=all", "+member.expiry=1s"),
			want:   "'goddard group create new --attribute deliver.to=all --attribute member.expiry=1s --broker a --force'",
		},
	} {
		run(t, situation, func(m *master) {
			m.Enroll("orders", "caches", "host@1", 1, 0)
			if row.own != "" {
				m.PutGroup("caches", "deliver.to=all", "member.expiry="+row.own)
			}
			m.Pass(2 * time.Hour)
			m.deps.UnreadOfExpired = m.Broadcasts.UnreadOfExpired
			if row.setting > 0 {
				m.next.Members = row.setting
			}
			m.wantRefusal(row.change, row.want)
		})
	}
}

func TestExpiryWithABacklogIsAnEvent(t *testing.T) {
	t.Parallel()
	run(t, "one of two members is behind", func(m *master) {
		m.Enroll("orders", "caches", "behind@1", 1, 0)
		m.Enroll("orders", "caches", "done@1", 5, 4)
		m.PutGroup("caches", "deliver.to=all", "member.expiry=5m")
		m.Go(m.Broadcasts.Run)
		m.Pass(time.Hour)
		log := strings.Join(m.TakeLog(), "\n")
		if strings.Count(log, "with unread messages") != 1 || !strings.Contains(log, "client=behind@1 unread=8") {
			m.Errorf("want one warning, about 8 messages, in:\n%s", log)
		}
	})
}
