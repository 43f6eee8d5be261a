// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"net/netip"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/activity"
)

// consume checks a pull of a group, and returns the result. conn may be nil.
func consume(g *Guard, from netip.AddrPort, secret, group string, conn Conn) error {
	k := g.Begin(Caller{Addr: from}, "pull")
	k.Signed(signed("shop", secret, nil), nil)
	if conn != nil {
		k.Lasts(conn)
	}
	k.Need(Sub, Group, []byte(group))
	return k.End()
}

func shopWith(secrets ...string) []User {
	u := User{Name: "shop", Role: Operator}
	for _, s := range secrets {
		u.Keys = append(u.Keys, Key{Secret: s})
	}
	return []User{u}
}

func hostNumber(n int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 9, byte(n >> 8), byte(n)}), 1)
}

func TestUseFollowsItsKey(t *testing.T) {
	t.Parallel()
	log := activity.New(activity.Config{Now: time.Now})
	g := NewGuard(Config{Activity: log})
	g.SetUsers(shopWith("old"))
	_ = consume(g, hostNumber(1), "old", "billing", nil)
	_ = consume(g, hostNumber(2), "wrong", "billing", nil)
	for wantIndex, users := range map[int][]User{1: shopWith("new", "old"), -1: shopWith("new")} {
		g.SetUsers(users)
		rows := log.Answer(activity.Query{LastUse: true}).Rows
		if len(rows) != 1 || rows[0].HostText() != "10.9.0.1" {
			t.Fatalf("want one use of the old key, got %+v", rows)
		}
		if index, _ := g.FindKey("shop", rows[0].Key); index != wantIndex {
			t.Errorf("the key has the index %d, want %d", index, wantIndex)
		}
	}
}

func TestRefusalsConcernTheGroupsOfTheirUser(t *testing.T) {
	t.Parallel()
	for situation, users := range map[string][]User{
		"an ended key":    shopWith("new"),
		"a deleted user":  nil,
		"a revoked right": {{Name: "shop", Keys: []Key{{Secret: "old"}}}},
	} {
		now := time.Unix(1e9, 0)
		g := NewGuard(Config{Now: func() time.Time { return now }})
		g.SetUsers(shopWith("old"))
		if err := consume(g, client, "old", "billing", nil); err != nil || len(g.RefusedGroups()) > 0 {
			t.Fatalf("before the change: %v, %v", err, g.RefusedGroups())
		}
		g.SetUsers(users)
		_ = consume(g, client, "old", "billing", nil)
		if got := g.RefusedGroups(); len(got) != 1 || got[0].Group != "billing" || got[0].Addr != client.Addr() {
			t.Errorf("%s: %+v", situation, got)
		}
		now = now.Add(refusalLasts)
		if got := g.RefusedGroups(); len(got) > 0 {
			t.Errorf("%s: an old refusal still counts: %+v", situation, got)
		}
	}
}

func TestConnectionThatHasChangedItsKeyStays(t *testing.T) {
	t.Parallel()
	g := guardOf(shopWith("new", "old")...)
	changed, unchanged := new(fakeConn), new(fakeConn)
	_ = consume(g, client, "old", "billing", unchanged)
	_ = consume(g, client, "old", "billing", changed)
	_ = consume(g, client, "new", "audit", changed)
	g.SetUsers(shopWith("new"))
	if changed.Closed() || !unchanged.Closed() {
		t.Fatalf("closed: with the new key %t, with only the old key %t", changed.Closed(), unchanged.Closed())
	}
	users := shopWith("new")
	users[0].Entries = entriesOf(t, "Deny Sub Group:billing")
	if g.SetUsers(users); !changed.Closed() {
		t.Error("the connection keeps a right that it has used with its old key")
	}
}
