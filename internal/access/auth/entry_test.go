// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestFurtherDecisions(t *testing.T) {
	t.Parallel()
	const consumer = "Allow Sub Topic:*; Allow Sub Group:*"
	for _, row := range []struct {
		situation    string
		role         Role
		entries, ask string
		want         bool
	}{
		{"a name before a prefix, whatever their order", "", "Allow Pub Topic:a; Deny Pub Topic:a*", "Pub Topic:a", true},
		{"the longer prefix allows", "", "Allow Pub Topic:ab*; Deny Pub Topic:a*", "Pub Topic:abc", true},
		{"all topics, and a name", "", "Allow Sub Topic:*; Allow Sub Topic:a", "Sub Topic:*", true},
		{"all topics, and a denied action", "", "Allow Sub Topic:*; Deny Pub Topic:a", "Sub Topic:*", true},
		{"all topics, and a weaker denial", "", "Allow Sub Topic:*; Deny Sub *", "Sub Topic:*", true},
		{"all topics, with only a denial", "", "Deny Sub Topic:a", "Sub Topic:*", false},
		{"a member does not delete its dead letters", "", "Allow All Group:g", "Delete Topic:%DLQ%g", false},
		{"a member does not delete its retries", "", "Allow Sub Group:g", "Delete Topic:%RETRY%g", false},
		{"dead letters that a prefix denies", "", consumer + "; Deny Sub Topic:%*", "Sub Topic:%DLQ%g", false},
		{"retries beside a denial of all topics", "", "Allow Sub Group:g; Deny Sub Topic:*", "Sub Topic:%RETRY%g", true},
		{"retries that only the role allows", Viewer, "Deny Sub Group:*", "Sub Topic:%RETRY%g", false},
		{"retries that are denied by name", "", consumer + "; Deny Sub Topic:%RETRY%g", "Sub Topic:%RETRY%g", false},
		{"storing a retry with a denied topic", Operator, "Deny Sub Topic:salaries", "Pub Topic:%RETRY%g", true},
		{"delayed messages by name", "", "Allow Sub Topic:SCHEDULE_TOPIC_XXXX", "Sub Topic:SCHEDULE_TOPIC_XXXX", true},
		{"settings of a topic of brokers", "", "Allow Get Topic:SCH*", "Get Topic:SCHEDULE_TOPIC_XXXX", true},
		{"a reader stores no delayed messages", "", consumer, "Pub Topic:SCHEDULE_TOPIC_XXXX", false},
		{"sending to a light queue", "", "Allow Pub Topic:*; Deny Pub Topic:a", "Pub Topic:%LMQ%b", true},
		{"a light queue that looks like a lite topic", "", "Allow Sub Topic:orders", "Sub Topic:%LMQ%$orders", false},
	} {
		g := guardOf(User{Name: "u", Role: row.role, Entries: entriesOf(t, row.entries)})
		asked := entriesOf(t, "Allow "+row.ask)[0]
		if got := g.May(Caller{User: "u"}, asked.Actions, asked.Resource.Kind, asked.Resource.Name); got != row.want {
			t.Errorf("%s: allowed is %t", row.situation, got)
		}
	}
}

func TestRightFollowsADeadLetter(t *testing.T) {
	t.Parallel()
	g := guardOf(User{Name: "u", Entries: entriesOf(t, "Allow Sub Group:g")})
	for properties, want := range map[string]bool{"": true, "RETRY_TOPIC\x01salaries\x02": false} {
		k := g.Begin(Caller{User: "u"}, "")
		k.Message(Sub, &message.Record{Topic: []byte("%DLQ%g"), Properties: []byte(properties)})
		if k.Passes() != want {
			t.Errorf("with the properties %q: want %t", properties, want)
		}
	}
}

func TestRefusalNamesItsReason(t *testing.T) {
	t.Parallel()
	g := guardOf(User{Name: "u", Entries: entriesOf(t, "Deny Sub Topic:denied")})
	for topic, want := range map[string]string{
		"denied":   "Topic:denied from 10.1.2.3, the decision is deny.",
		"other":    "Topic:other from 10.1.2.3, no matched policies.",
		"%RETRY%g": "Group:g from",
		"":         "Topic:* from",
	} {
		k := g.Begin(Caller{User: "u", Addr: client}, "")
		k.Need(Pub|Sub|Get, Topic, []byte(topic))
		if err := k.End(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", topic, err, want)
		}
	}
}

func TestRelayedCallerIsNotAtAnyTrustedAddress(t *testing.T) {
	t.Parallel()
	relayed := Caller{Addr: client, Relayed: true}
	g := guardOf(User{Name: "u", Trusted: "*"})
	g.SetPlain(Plain{Trusted: []string{"*"}})
	if user, server := loginOf(g, relayed, "u", "wrong"); user != "" || server {
		t.Errorf("the caller is the user %q, and server is %t", user, server)
	}
}

func TestCertificateOfNoUser(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"": noUser, "eve": "User:eve is not found."} {
		k := guardOf().Begin(Caller{}, "")
		k.Certified(name)
		k.Known()
		if err := k.End(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", name, err, want)
		}
	}
}

func TestEachKeyExpiresAtItsOwnTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var keys []Key
		for _, minutes := range []time.Duration{2, 1, 3} {
			keys = append(keys, Key{Secret: fmt.Sprint(int(minutes)), Expires: time.Now().Add(minutes * time.Minute)})
		}
		g := guardOf(producer(t, keys...))
		go func() { _ = g.Run(t.Context()) }()
		time.Sleep(2 * time.Second)
		for minute := 1; minute <= 3; minute++ {
			before, _ := loginOf(g, Caller{}, "shop", fmt.Sprint(minute))
			time.Sleep(time.Minute)
			if after, _ := loginOf(g, Caller{}, "shop", fmt.Sprint(minute)); before == "" || after != "" {
				t.Errorf("key %d authenticates %q before its end, and %q after it", minute, before, after)
			}
		}
	})
}

func TestInvalidEntries(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"orders", "*:orders", "Queue:a", "Topic:", "Topic:a*b", "Topic:a\x00", "Topic:" + strings.Repeat("a", 513)} {
		if new(Resource).UnmarshalText([]byte(text)) == nil {
			t.Errorf("the resource %.20q is accepted", text)
		}
	}
	if new(Actions).UnmarshalText([]byte("Pub,Read")) == nil {
		t.Error("an unknown action is accepted")
	}
	topics := Every(Topic)
	for situation, e := range map[string]Entry{
		"no resource":        {Actions: Pub},
		"no action":          {Resource: topics},
		"an empty address":   {Resource: topics, Actions: Pub, Sources: []string{" "}},
		"an invalid address": {Resource: topics, Actions: Pub, Sources: []string{"host"}},
		"too many addresses": {Resource: topics, Actions: Pub, Sources: slices.Repeat([]string{"10.0.0.1"}, maxSources+1)},
	} {
		if e.Check() == nil {
			t.Errorf("an entry with %s is accepted", situation)
		}
	}
	for text, possible := range map[string]bool{
		"Topic:a": true, "Topic:*": true, "Topic:%RETRY%g+t": true, "Cluster:a.b": true,
		"Topic:a.b": false, "Group:%a+b": false, "Topic:Topic:a": false,
	} {
		r, _ := ParseResource(text)
		if err := r.CheckName(); (err == nil) != possible {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestGrantAndRevoke(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ has, grant, revoke, want string }{
		{has: "Allow Pub Topic:a", grant: "Allow Sub Topic:a", want: "[Allow Pub,Sub on Topic:a]"},
		{has: "Deny Pub Topic:a", grant: "Allow Pub Topic:a", want: "[Allow Pub on Topic:a]"},
		{has: "Allow Pub Topic:a", grant: "Allow Sub Topic:a*", want: "[Allow Pub on Topic:a Allow Sub on Topic:a*]"},
		{has: "Allow Pub *", grant: "Allow Sub * 10.0.0.1", want: "[Allow Pub on * Allow Sub on * from 10.0.0.1]"},
		{has: "Allow Pub *", grant: "Default All *", want: "[Allow Pub on * Allow All on * (default)]"},
		{has: "Allow Pub,Sub Topic:a", revoke: "Allow Sub Topic:a", want: "[Allow Pub on Topic:a]"},
		{has: "Allow Pub Topic:a; Allow Pub Topic:b", revoke: "Allow All Topic:a", want: "[Allow Pub on Topic:b]"},
		{has: "Deny Pub Topic:a", revoke: "Allow Pub Topic:a", want: "[Deny Pub on Topic:a]"},
	} {
		u := User{Entries: entriesOf(t, row.has)}
		for _, e := range entriesOf(t, row.grant) {
			u.Grant(e)
		}
		for _, e := range entriesOf(t, row.revoke) {
			u.Revoke(e)
		}
		if got := fmt.Sprint(u.Entries); got != row.want {
			t.Errorf("%+v: got %s", row, got)
		}
	}
}
