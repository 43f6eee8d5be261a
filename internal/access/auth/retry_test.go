// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// knownOwners is a broker that has the same owners for each retry topic.
type knownOwners struct {
	present, former []protocol.RetryOwner
	separates       bool
}

func (b *knownOwners) Of(string) []protocol.RetryOwner     { return b.present }
func (b *knownOwners) Former(string) []protocol.RetryOwner { return b.former }
func (b *knownOwners) Separates(string) bool               { return b.separates }

// The topic %RETRY%a_b can belong to the group a_b, which pulls, or to the group a, which pops the topic b.
func TestRightsToASharedRetryTopic(t *testing.T) {
	t.Parallel()
	pulls := []protocol.RetryOwner{{Group: "a_b"}}
	pops := []protocol.RetryOwner{{Group: "a", Topic: "b"}}
	both := append(pulls[:1:1], pops...)
	const (
		puller = "Allow Sub,Get Group:a_b"
		popper = "Allow Sub,Get Group:a; Allow Sub Topic:b"
		byName = "Allow Sub Topic:%RETRY%a_b"
	)
	for _, row := range []struct {
		situation       string
		broker          knownOwners
		entries, member string
		action          Actions
		want            bool
	}{
		{"the only owner pulls", knownOwners{present: pulls}, puller, "", Sub, true},
		{"the only owner pops", knownOwners{present: pops}, popper, "", Sub, true},
		{"the name fits another group", knownOwners{present: pops}, puller, "", Sub, false},
		{"the group without its topic", knownOwners{present: pops}, "Allow Sub Group:a", "", Sub, false},
		{"the state needs no right to the topic", knownOwners{present: pops}, "Allow Get Group:a", "", Get, true},
		{"an entry for the retry topic", knownOwners{present: pops}, byName, "", Sub, true},
		{"such an entry, and a denial of all topics", knownOwners{present: pops}, byName + "; Deny Sub Topic:*", "", Sub, true},
		{"such an entry, and a denied topic", knownOwners{present: pops}, byName + "; Deny Sub Topic:b", "", Sub, false},
		{"the first of two owners", knownOwners{present: both}, puller, "", Sub, false},
		{"the second of two owners", knownOwners{present: both}, popper, "", Sub, false},
		{"both owners", knownOwners{present: both}, puller + ";" + popper, "", Sub, true},
		{"one owner reads the state", knownOwners{present: both}, puller, "", Get, true},
		{"a former owner has left messages", knownOwners{present: pulls, former: pops}, puller, "", Sub, false},
		{"a former owner does not hinder retries", knownOwners{present: pulls, former: pops}, puller, "", Pub, true},
		{"a member at a broker that separates", knownOwners{present: both, separates: true}, puller, "a_b", Sub, true},
		{"a member at a broker that does not", knownOwners{present: both}, puller, "a_b", Sub, false},
		{"a member of another group", knownOwners{present: both, separates: true}, puller, "other", Sub, false},
		{"no member at a broker that separates", knownOwners{present: both, separates: true}, puller, "", Sub, false},
		{"an unknown owner", knownOwners{}, puller, "", Sub, true},
		{"an unknown owner that may be denied", knownOwners{}, puller + "; Deny Sub Group:a", "", Sub, false},
		{"an unknown owner, and a general denial", knownOwners{}, puller + "; Deny Sub Group:*", "", Sub, true},
		{"the state of an unknown owner", knownOwners{}, puller + "; Deny Get Group:a", "", Get, true},
	} {
		g := guardOf(User{Name: "u", Entries: entriesOf(t, row.entries)})
		g.AddRetryTopics(&row.broker)
		k := g.Begin(Caller{User: "u"}, "")
		k.AsMember([]byte(row.member))
		k.Need(row.action, Topic, []byte("%RETRY%a_b"))
		if got := k.Passes(); got != row.want {
			t.Errorf("%s: allowed is %t", row.situation, got)
		}
	}
}
