// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestNamesClient(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		entry, id, addr string
		want            bool
	}{
		"client id":                    {"10.0.0.1@7", "10.0.0.1@7", "10.9.9.9:1", true},
		"another client of the host":   {"10.0.0.1@7", "10.0.0.1@8", "10.0.0.1:1", false},
		"host name in another case":    {"Laptop", "laptop@1@0@x", "10.0.0.1:1", true},
		"beginning of a host name":     {"lap", "laptop@1@0@x", "10.0.0.1:1", false},
		"address of the connection":    {"10.0.0.1", "laptop@1", "[::ffff:10.0.0.1]:1", true},
		"IPv6 in another spelling":     {"2001:db8:0::1", "laptop@1", "[2001:db8::1]:1", true},
		"HTTP consumer with an @":      {"worker@east", "worker@east@goddard-http#x", "10.0.0.1:1", true},
		"another HTTP consumer":        {"worker@east", "worker@eastern@goddard-http#x", "10.0.0.1:1", false},
		"beginning of a client id":     {"laptop@1", "laptop@1@0@x", "10.0.0.1:1", false},
		"no heartbeat yet":             {"10.0.0.1@7", "", "10.0.0.1:1", true},
		"no heartbeat at another host": {"10.0.0.1@7", "", "10.0.0.2:1", false},
	} {
		if got := protocol.NamesClient(tt.entry, tt.id, tt.addr); got != tt.want {
			t.Errorf("%s: %t, want %t", name, got, tt.want)
		}
	}
}

func TestListOfPausedMembers(t *testing.T) {
	t.Parallel()
	c := protocol.NewSubscriptionGroupConfig("g")
	change := func(member string, resume bool) (err error) {
		next, err := c.WithPause(&protocol.PauseMemberHeader{Member: member, Resume: resume})
		if err == nil {
			c = next
		}
		return err
	}
	for _, member := range []string{"b, 100%#1", "a", "a"} {
		if err := change(member, false); err != nil {
			t.Fatal(err)
		}
	}
	if got := c.PausedMembers(); !slices.Equal(got, []string{"a", "b, 100%#1"}) {
		t.Errorf("paused: %q", got)
	}
	if change("", false) == nil || change(strings.Repeat("x", 1<<15), false) == nil {
		t.Error("an empty or a huge member is accepted")
	}
	if change("a", true) != nil || change("b, 100%#1", true) != nil || len(c.Attributes) > 0 {
		t.Errorf("attributes after the last resume: %q", c.Attributes)
	}
}

func TestMemberNamesAndHandles(t *testing.T) {
	t.Parallel()
	for _, number := range []int32{1, protocol.MaxMemberNumber} {
		name := protocol.MemberGroup("g", number)
		group, n := protocol.SplitMemberGroup(name)
		if group != "g" || n != number || protocol.CheckGroup(name) == nil {
			t.Errorf("%s is member %d of %s, and as a group: %v", name, n, group, protocol.CheckGroup(name))
		}
		for _, ordered := range []bool{false, true} {
			h := protocol.ReceiptHandle{ReviveQueue: protocol.MemberReviveQueue(number, ordered)}
			if h.Ordered() != ordered || protocol.MemberOfReviveQueue(h.ReviveQueue) != number {
				t.Errorf("member %d, ordered %t: revive queue %d", number, ordered, h.ReviveQueue)
			}
		}
	}
	if protocol.IsMemberGroup("g"+protocol.BroadcastSuffix) ||
		protocol.MemberOfReviveQueue(protocol.OrderedReviveQueue) != 0 {
		t.Error("an ordinary name or handle counts as that of a member")
	}
}
