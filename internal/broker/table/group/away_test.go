// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// openPeer is a connection that stays open.
type openPeer struct {
	Peer
	id   uint64
	host string
}

func (p *openPeer) ID() uint64         { return p.id }
func (p *openPeer) RemoteAddr() string { return fmt.Sprint(p.host, ":", p.id) }
func (*openPeer) Closed() bool         { return false }

func emptyMembers() *Members {
	return NewMembers(MembersOptions{
		Logger:  slog.New(slog.DiscardHandler),
		Expiry:  func() time.Duration { return 2 * time.Minute },
		MaxSize: func() int { return 1 << 30 },
	})
}

// joinWithVersion adds a client of the user shop at the host "a" to the consumer group G and the producer group P.
func joinWithVersion(m *Members, conn uint64, version int64) Peer {
	c := Client{Conn: &openPeer{id: conn, host: "a"}, ID: fmt.Sprint("c", conn), User: "shop"}
	sub := &protocol.SubscriptionData{Topic: "T", SubString: c.ID, SubVersion: version}
	m.Join(c, Membership{Group: "G", Subscriptions: []*protocol.SubscriptionData{sub}}, time.Now())
	m.JoinProducer(c, "P", time.Now())
	return c.Conn
}

func TestPullIdentifiesOnlyAnUnambiguousMember(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		host, user string
		version    int64
		want       string
	}{
		"one member fits": {"a", "shop", 7, "c1"},
		"two members fit": {"a", "shop", 8, ""},
		"another version": {"a", "shop", 9, ""},
		"another host":    {"b", "shop", 7, ""},
		"another user":    {"a", "other", 7, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := emptyMembers()
			for i, version := range []int64{7, 8, 8} {
				m.Detach(joinWithVersion(m, uint64(i+1), version), time.Now())
			}
			if sub, _ := m.Consumers("G").AwaySubscription("T", test.version); (sub != nil) != (test.version == 7) {
				t.Errorf("%s: the pull gets the subscription %v", name, sub)
			}
			pull := &protocol.PullRequest{Group: []byte("G"), Topic: []byte("T"), SubVersion: test.version}
			m.RecognizeConsumer(Client{Conn: &openPeer{id: 9, host: test.host}, User: test.user}, pull, time.Now())
			if c := m.Consumers("G"); c.OnConn(9) != test.want || len(c.Members) != 3 {
				t.Errorf("%s: the members are %v, want %q on the connection", name, c.Members, test.want)
			}
			time.Sleep(3 * time.Minute)
			m.Expire(time.Now())
			if m.AnyAway() || m.size != 0 || len(m.conns) != 0 {
				t.Errorf("%s: members are left after their expiry", name)
			}
		})
	}
}

func TestProducerGetsRepliesOnlyAfterItHasNamedItself(t *testing.T) {
	t.Parallel()
	m := emptyMembers()
	m.Remember(joinWithVersion(m, 1, 7), time.Now())
	c := Client{Conn: &openPeer{id: 9, host: "a"}, User: "other"}
	if m.Consumers("G") != nil || m.AwaitsProducer(c, "P") {
		t.Error("a client that has left is listed, or another user can take its place")
	}
	c.User = "shop"
	for _, c.ID = range []string{"", "c1"} {
		m.RecognizeProducer(c, "P", time.Now())
		if found := m.FindProducer([]byte("c1")); (found != nil) != (c.ID != "") || len(m.ProducerConns("P")) != 1 {
			t.Errorf("with the id %q, replies go to %v, and checks to %v", c.ID, found, m.ProducerConns("P"))
		}
	}
}

func TestMemberReturnsWithItsGateway(t *testing.T) {
	t.Parallel()
	m := emptyMembers()
	conn := joinWithVersion(m, 1, 7)
	m.Detach(conn, time.Now())
	if len(m.ProducerConns("P")) != 0 {
		t.Error("a silent connection gets checks")
	}
	m.Reattach(func(p Peer) bool { return p == conn }, time.Now())
	if m.AnyAway() || m.Consumers("G").OnConn(1) != "c1" || m.FindProducer([]byte("c1")) != conn {
		t.Error("the member has not returned to its connection")
	}
}

func TestSlaveInheritsPagesAndRecords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		master, slave := emptyMembers(), emptyMembers()
		var last Peer
		for i := range uint64(1100) {
			last = joinWithVersion(master, i+1, 7)
		}
		first, next := master.Copies().Page("")
		second, end := master.Copies().Page(next)
		if err := slave.Copies().Restore([][]byte{first, second}); err != nil || next == "" || end != "" {
			t.Fatalf("the pages end at %q and %q: %v", next, end, err)
		}
		master.Disconnect(last)
		joinWithVersion(master, 5000, 7)
		if err := slave.Copies().Apply(javajson.Marshal(master.Copies().takeChanges(), javajson.Bare), 0); err != nil {
			t.Fatal(err)
		}
		slave.Copies().Inherit(func(string) bool { return true }, time.Now())
		same := slices.Equal(slave.Consumers("G").ClientIDs(), master.Consumers("G").ClientIDs())
		if !same || len(slave.Producers("P")) != 1100 {
			t.Error("the new master has other members than the old one")
		}
	})
}

func FuzzMemberRecord(f *testing.F) {
	f.Add([]byte(`[{"group":"G","clientId":"c","subscriptions":[{"topic":"T"}]},{"subscriptions":[null]},null]`))
	f.Fuzz(func(t *testing.T, record []byte) {
		m := emptyMembers()
		_ = m.Copies().Restore([][]byte{record})
		m.Copies().Inherit(func(string) bool { return true }, time.Now())
		m.Expire(time.Now().Add(time.Hour))
		if len(m.conns) != 0 {
			t.Error("members are left after their expiry")
		}
	})
}
