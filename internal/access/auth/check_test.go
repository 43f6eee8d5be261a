// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var client = netip.MustParseAddrPort("10.1.2.3:5000")

// entriesOf parses entries such as "Allow Pub,Sub Topic:a; Deny All Topic:b 10.0.0.0/8; Default Get *".
func entriesOf(t testing.TB, text string) (entries []Entry) {
	t.Helper()
	for one := range strings.SplitSeq(text, ";") {
		if words := strings.Fields(one); len(words) > 0 {
			e := Entry{Deny: words[0] == "Deny", Default: words[0] == "Default", Sources: words[3:]}
			if e.Actions.UnmarshalText([]byte(words[1])) != nil || e.Resource.UnmarshalText([]byte(words[2])) != nil || e.Check() != nil {
				t.Fatalf("invalid entry %q", one)
			}
			entries = append(entries, e)
		}
	}
	return entries
}

func guardOf(users ...User) *Guard {
	g := NewGuard(Config{})
	g.SetUsers(users)
	return g
}

func TestDecisions(t *testing.T) {
	t.Parallel()
	const allButOne = "Allow Sub Topic:*; Allow Sub Group:billing; Deny Sub Topic:salaries"
	for _, row := range []struct {
		name         string
		role         Role
		entries, ask string
		want         bool
	}{
		{"no entry", "", "", "Pub Topic:a", false},
		{"the name", "", "Allow Pub Topic:a", "Pub Topic:a", true},
		{"a longer name", "", "Allow Pub Topic:a", "Pub Topic:ab", false},
		{"another action", "", "Allow Pub Topic:a", "Sub Topic:a", false},
		{"another kind", "", "Allow Sub Group:a", "Sub Topic:a", false},
		{"a name before a prefix", "", "Deny Pub Topic:a*; Allow Pub Topic:a", "Pub Topic:a", true},
		{"the longer prefix", "", "Allow Pub Topic:a*; Deny Pub Topic:ab*", "Pub Topic:abc", false},
		{"a kind before everything", "", "Deny All *; Allow Pub Topic:*", "Pub Topic:a", true},
		{"a tie", "", "Allow Pub Topic:a; Deny Pub Topic:a", "Pub Topic:a", false},
		{"a custom entry before a default", "", "Default Pub Topic:a; Deny Pub *", "Pub Topic:a", false},
		{"one of several actions", "", "Deny Pub Topic:a; Allow Sub Topic:*", "Pub,Sub Topic:a", true},
		{"the address", "", "Allow Pub Topic:a 10.1.0.0/16", "Pub Topic:a", true},
		{"another address", "", "Allow Pub Topic:a 10.2.0.0/16", "Pub Topic:a", false},
		{"a viewer reads", Viewer, "", "Sub Topic:%DLQ%g", true},
		{"a viewer moves no offset", Viewer, "", "Sub Group:g", false},
		{"a viewer stores no retry", Viewer, "", "Pub Topic:%RETRY%g", false},
		{"an operator deletes nothing", Operator, "", "Delete Topic:a", false},
		{"an entry before the role", Viewer, "Deny All Group:g", "Sub Topic:%DLQ%g", false},
		{"an admin", Admin, "Deny All *", "Delete Topic:a", true},
		{"all topics", "", "Allow Sub Topic:*", "Sub Topic:*", true},
		{"all topics but one", "", allButOne, "Sub Topic:*", false},
		{"a prefix is not all", "", "Allow Sub Topic:a*", "Sub Topic:*", false},
		{"the list includes denied topics", "", "Allow List Topic:*; Deny All Topic:a", "List Topic:*", true},
		{"the own retries", "", allButOne, "Pub Topic:%RETRY%billing", true},
		{"the own retries of POP", "", allButOne, "Sub Topic:%RETRY%billing+orders", true},
		{"retries of others", "", allButOne, "Sub Topic:%RETRY%payroll", false},
		{"retries of a group with a longer name", "", allButOne, "Sub Topic:%RETRY%billing_x", false},
		{"the own dead letters", "", allButOne, "Sub Topic:%DLQ%billing", true},
		{"dead letters of others", "", allButOne, "Sub Topic:%DLQ%payroll", false},
		{"dead letters of a viewer with a denied topic", Viewer, "Deny Sub Topic:salaries", "Sub Topic:%DLQ%payroll", false},
		{"retries of an operator with a denied topic", Operator, "Deny Sub Topic:salaries", "Sub Topic:%RETRY%payroll", false},
		{"retries of its own group", Operator, "Deny Sub Topic:salaries; Allow Sub Group:billing", "Sub Topic:%RETRY%billing", true},
		{"dead letters of a viewer with other denials", Viewer, "Deny Pub Topic:salaries; Deny Sub Topic:%DLQ%payroll", "Sub Topic:%DLQ%billing", true},
		{"dead letters of all groups, with a denied topic", "", allButOne + "; Allow Sub Group:*", "Sub Topic:%DLQ%payroll", false},
		{"retries of all groups, with a denied topic", "", allButOne + "; Allow Sub Group:*", "Sub Topic:%RETRY%reports", true},
		{"dead letters by name", "", "Allow Sub Topic:%DLQ%payroll", "Sub Topic:%DLQ%payroll", true},
		{"delayed messages of all topics", "", allButOne, "Sub Topic:SCHEDULE_TOPIC_XXXX", false},
		{"half messages of all topics", "", "Allow Sub Topic:RMQ*", "Sub Topic:RMQ_SYS_TRANS_HALF_TOPIC", false},
		{"timed messages of all topics", "", allButOne, "Sub Topic:rmq_sys_wheel_timer", false},
		{"a lite topic", "", allButOne, "Sub Topic:%LMQ%$orders$a", true},
		{"a lite topic of a denied topic", "", allButOne, "Sub Topic:%LMQ%$salaries$a", false},
		{"a light queue", "", allButOne, "Sub Topic:%LMQ%a", false},
		{"a light queue by name", "", "Allow Sub Topic:%LMQ%a*", "Sub Topic:%LMQ%a", true},
	} {
		g := guardOf(User{Name: "u", Role: row.role, Entries: entriesOf(t, row.entries)})
		asked := entriesOf(t, "Allow "+row.ask)[0]
		if got := g.May(Caller{Addr: client, User: "u"}, asked.Actions, asked.Resource.Kind, asked.Resource.Name); got != row.want {
			t.Errorf("%s: allowed is %v", row.name, got)
		}
		if d := g.Explain(Question{User: "u", Actions: asked.Actions, Resource: asked.Resource, From: client.Addr()}); d.Allowed != row.want {
			t.Errorf("%s: the explanation is %+v", row.name, d)
		}
	}
}

// The address of a forwarded request may be that of a replica, and a client can claim to be a replica.
func TestUnknownAddressGainsNothing(t *testing.T) {
	t.Parallel()
	g := guardOf(User{Name: "u", Entries: entriesOf(t, "Allow Pub Topic:a 10.1.2.3; Allow Sub Topic:*; Deny Sub Topic:a 192.0.2.1")})
	g.SetPlain(Plain{Trusted: []string{"10.1.*.*"}})
	for _, action := range []Actions{Pub, Sub} {
		if !g.May(Caller{Addr: client}, action, Topic, "a") || g.May(Caller{Addr: client, User: "u", Relayed: true}, action, Topic, "a") {
			t.Errorf("%v: the address counts although the request is relayed, or does not count at all", action)
		}
	}
}

func TestRightFollowsTheMessage(t *testing.T) {
	t.Parallel()
	g := guardOf(User{Name: "u", Entries: entriesOf(t, "Allow Sub Topic:orders; Allow Sub Group:g")})
	for _, row := range []struct {
		topic, properties string
		want              bool
	}{
		{"orders", "", true},
		{"salaries", "REAL_TOPIC\x01orders\x02RETRY_TOPIC\x01orders\x02", false},
		{protocol.TopicTransHalf, "REAL_TOPIC\x01orders\x02", true},
		{protocol.TopicWheelTimer, "REAL_TOPIC\x01salaries\x02", false},
		{protocol.TopicSchedule, "", false},
		{protocol.TopicSchedule, "REAL_TOPIC\x01%RETRY%g\x02RETRY_TOPIC\x01salaries\x02", false},
		{"%RETRY%g_orders", "RETRY_TOPIC\x01orders\x02", true},
	} {
		k := g.Begin(Caller{User: "u"}, "")
		if k.Message(Sub, &message.Record{Topic: []byte(row.topic), Properties: []byte(row.properties)}); k.Passes() != row.want {
			t.Errorf("%s with %q: want %v", row.topic, row.properties, row.want)
		}
	}
}

func TestAddresses(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ pattern, in, out string }{
		{"10.1.2.3", "10.1.2.3 ::ffff:10.1.2.3", "10.1.2.30"},
		{"10.1.0.0/16", "10.1.255.1", "10.2.0.1 ::1"},
		{"10.1.2.*", "10.1.2.0", "10.1.20.1"},
		{"10.1.*", "10.1.9.9", "10.10.0.1"},
		{"10.1.3-7.*", "10.1.3.1 10.1.7.9", "10.1.8.1 10.1.30.1"},
		{"10.1.2.{4, 5}, 10.9.9.9", "10.1.2.4 10.1.2.5 10.9.9.9", "10.1.2.45"},
		{"2001:db8::1-ff", "2001:db8::a0", "2001:db8::100 10.0.0.1"},
		{"2001:db8:*", "2001:db8:1::1", "2001:db9::1"},
		{"*", "10.0.0.1 ::1", ""},
		{"", "", "10.0.0.1"},
	} {
		set, err := parseAddresses(row.pattern)
		if err != nil {
			t.Fatal(err)
		}
		for want, list := range map[bool]string{true: row.in, false: row.out} {
			for addr := range strings.FieldsSeq(list) {
				if set.has(netip.MustParseAddr(addr)) != want {
					t.Errorf("%q has %s: want %v", row.pattern, addr, want)
				}
			}
		}
	}
	for _, pattern := range []string{"10.1.2", "10.1.2.256", "10.1.2.9-3", "host", "10.1.2.{4", "10.1.{2}.4", "10.0.0.0/33", "1.2.3.4.*"} {
		if _, err := parseAddresses(pattern); err == nil {
			t.Errorf("%q is accepted", pattern)
		}
	}
}

// signed returns the fields of a send with a signature, and further fields that are not signed.
func signed(user, secret string, body []byte, unsigned ...string) (f header.Fields) {
	for _, pair := range strings.Fields("a=group b=orders c=TBW102 d=4 e=0 f=0 g=1700000000000 h=0 i=WAIT j=0 k=false m=false bname=broker-a") {
		key, value, _ := strings.Cut(pair, "=")
		f.Add(key, value)
	}
	f.Add(protocol.FieldAccessKey, user)
	f.Add(protocol.FieldSignature, protocol.Signature(secret, f, body))
	for _, key := range unsigned {
		f.Add(key, "true")
	}
	return f
}

func send(g *Guard, fields header.Fields, body []byte, conn Conn) error {
	k := g.Begin(Caller{Addr: client}, "send")
	if k.Signed(fields, body); conn != nil {
		k.Lasts(conn)
	}
	topic, _ := fields.Get("b")
	k.Need(Pub, Topic, topic)
	return k.End()
}

func producer(t testing.TB, keys ...Key) User {
	return User{Name: "shop", Keys: keys, Entries: entriesOf(t, "Allow Pub Topic:orders")}
}

func TestSignatures(t *testing.T) {
	t.Parallel()
	g, body := guardOf(producer(t, Key{Secret: "new"}, Key{Secret: "old"}), User{Name: "off", Disabled: true}, User{Name: "keyless"}), []byte("body")
	for name, row := range map[string]struct {
		fields header.Fields
		want   string
	}{
		"the new key":          {signed("shop", "new", body), ""},
		"the old key":          {signed("shop", "old", body), ""},
		"Java up to 4.9.3":     {signed("shop", "new", body, "_UNIQUE_KEY_QUERY"), ""},
		"a token of Go":        {signed("shop", "new", body, protocol.FieldSecurityToken), ""},
		"an added field":       {signed("shop", "new", body, "b"), badSignature},
		"another body":         {signed("shop", "new", nil), badSignature},
		"an empty key":         {signed("keyless", "", body), badSignature},
		"a guess of a server":  {signed(ServerUser, "", body), badSignature},
		"C++ without keys":     {signed("", "", body), noUser},
		"a disabled user":      {signed("off", "", body), "User:off is disabled."},
		"a user without entry": {signed("eve", "new", body), "User:eve is not found."},
	} {
		got := ""
		if err := send(g, row.fields, body, nil); err != nil {
			got = err.(*protocol.Error).Remark
		}
		if got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

type fakeConn struct{ closed atomic.Bool }

func (c *fakeConn) Close() error { c.closed.Store(true); return nil }
func (c *fakeConn) Closed() bool { return c.closed.Load() }

func TestOldKeyExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		u := producer(t, Key{Secret: "old"})
		u.SetSecret("new", time.Now(), time.Minute)
		g, conns := guardOf(u), map[string]*fakeConn{"old": {}, "new": {}}
		go func() { _ = g.Run(t.Context()) }()
		for _, expired := range []bool{false, true} {
			time.Sleep(59 * time.Second)
			for secret, conn := range conns {
				ended := expired && secret == "old"
				if closed, err := conn.Closed(), send(g, signed("shop", secret, nil), nil, conn); closed != ended || (err != nil) != ended {
					t.Errorf("the %s key, expired=%v: closed is %v, the error is %v", secret, expired, closed, err)
				}
			}
		}
	})
}

func TestRightThatEndsDuringTheCheck(t *testing.T) {
	t.Parallel()
	g, conn := guardOf(producer(t)), new(fakeConn)
	k := g.Begin(Caller{User: "shop"}, "")
	g.SetUsers(nil)
	k.Lasts(conn)
	if k.Need(Pub, Topic, []byte("orders")); k.End() == nil && !conn.Closed() {
		t.Error("the request lasts")
	}
}

func TestRefusalsAreBounded(t *testing.T) {
	t.Parallel()
	g := guardOf()
	for i := range 3 * maxRefusals {
		_ = send(g, signed(strings.Repeat("x", 1000)+"y", "", nil), nil, nil)
		_ = send(g, signed(time.Duration(i).String(), "", nil), nil, nil)
	}
	list := g.Refusals()
	if len(list) != maxRefusals {
		t.Errorf("%d refusals are kept", len(list))
	}
	for _, r := range list {
		if len(r.Reason) > 2*maxName {
			t.Fatalf("a reason has %d bytes", len(r.Reason))
		}
	}
}

func BenchmarkSignedSend(b *testing.B) {
	g, body := guardOf(producer(b, Key{Secret: NewSecret()})), make([]byte, 1024)
	fields := signed("shop", g.Users()[0].Secret(), body)
	b.ReportAllocs()
	for b.Loop() {
		if err := send(g, fields, body, nil); err != nil {
			b.Fatal(err)
		}
	}
}
