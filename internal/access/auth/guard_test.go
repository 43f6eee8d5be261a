// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"crypto/hmac"
	"crypto/sha1"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// loginOf returns the user whom a signature authenticates, and whether that caller has the rights of a server.
func loginOf(g *Guard, c Caller, name, secret string) (user string, server bool) {
	k := g.Begin(c, "")
	k.Signed(signed(name, secret, nil), nil)
	k.Server()
	return k.User(), k.Passes()
}

func TestWhoHasTheRightsOfAServer(t *testing.T) {
	t.Parallel()
	g := guardOf(
		User{Name: "root", Role: Admin},
		User{Name: "former", Role: Admin, Disabled: true},
		User{Name: "all", Entries: entriesOf(t, "Allow All *")},
	)
	g.SetPlain(Plain{Trusted: []string{"10.1.*.*"}})
	for situation, row := range map[string]struct {
		caller Caller
		want   bool
	}{
		"nobody":                    {Caller{}, false},
		"an unknown user":           {Caller{User: "eve"}, false},
		"a user with all entries":   {Caller{User: "all"}, false},
		"a disabled administrator":  {Caller{User: "former"}, false},
		"an administrator":          {Caller{User: "root"}, true},
		"the cluster key":           {Caller{HasKey: true}, true},
		"the key and a user":        {Caller{HasKey: true, User: "all"}, true},
		"a trusted address":         {Caller{Addr: client}, true},
		"a trusted relay's address": {Caller{Addr: client, Relayed: true}, false},
		"another address":           {Caller{Addr: netip.MustParseAddrPort("192.0.2.1:1")}, false},
	} {
		k := g.Begin(row.caller, "")
		k.Server()
		if err := k.End(); (err == nil) != row.want || g.Unrestricted(row.caller) != row.want {
			t.Errorf("%s: %v, unrestricted is %t", situation, err, g.Unrestricted(row.caller))
		}
	}
}

func TestWeakerModes(t *testing.T) {
	t.Parallel()
	asks := map[string]func(*Check){
		"send":   func(k *Check) { k.Need(Pub, Topic, []byte("salaries")) },
		"server": (*Check).Server,
		"users":  (*Check).Administrator,
	}
	for _, row := range []struct {
		cfg        Config
		mode, user string
		allowed    string
		reports    int
	}{
		{Config{}, protocol.AccessOn, "shop", "", 3},
		{Config{NoAuthorization: true}, protocol.AccessOn, "shop", "send", 2},
		{Config{NoAuthorization: true}, protocol.AccessOn, "", "", 3},
		{Config{LogOnly: true}, protocol.AccessLogOnly, "", "send server", 3},
	} {
		reports := 0
		row.cfg.OnRefusal = func(Refusal) { reports++ }
		g := NewGuard(row.cfg)
		g.SetUsers([]User{producer(t)})
		for name, ask := range asks {
			request := g.Begin(Caller{User: row.user}, name)
			ask(request)
			question := g.Begin(Caller{User: row.user}, name)
			ask(question)
			want := strings.Contains(row.allowed, name)
			if err, passes := request.End(), question.Passes(); (err == nil) != want || passes != want {
				t.Errorf("%+v, %s: the request gets %v, the question %t", row, name, err, passes)
			}
		}
		if reports != row.reports || g.Mode() != row.mode {
			t.Errorf("%+v: %d reports, mode %s", row, reports, g.Mode())
		}
	}

	var off *Guard
	off.SetCluster("any")
	allows := off.May(Caller{}, Pub, Topic, "a") && off.Unrestricted(Caller{}) && off.MayReceive(nil, Sub, "a")
	if !allows || off.Mode() != protocol.AccessOff || off.Credentials().AccessKey != "" {
		t.Error("without a guard, access control is not off")
	}
}

func TestAnonymousRequestMustAlsoNeedNoRight(t *testing.T) {
	t.Parallel()
	listed := []string{"10"}
	for _, row := range []struct {
		cfg                  Config
		anonymous, unchecked bool
	}{
		{Config{Anonymous: listed}, false, false},
		{Config{Unchecked: listed}, false, true},
		{Config{Anonymous: listed, Unchecked: listed}, true, true},
		{Config{Anonymous: listed, NoAuthorization: true}, true, false},
		{Config{NoAuthorization: true}, false, false},
	} {
		anonymous, unchecked := NewGuard(row.cfg).ExemptCode(10)
		if anonymous != row.anonymous || unchecked != row.unchecked {
			t.Errorf("%+v: anonymous is %t, unchecked is %t", row, anonymous, unchecked)
		}
	}
}

func TestRightToTheClusterNamesTheCluster(t *testing.T) {
	t.Parallel()
	g := NewGuard(Config{Cluster: "east"})
	g.SetUsers([]User{{Name: "u", Entries: entriesOf(t, "Allow Update Cluster:east")}})
	if !g.May(Caller{User: "u"}, Update, Cluster, "") {
		t.Error("the right does not count for its cluster")
	}
	g.SetCluster("west")
	if g.May(Caller{User: "u"}, Update, Cluster, "east") {
		t.Error("the right counts for another cluster")
	}
}

func TestUserWithTheNameOfTheServers(t *testing.T) {
	t.Parallel()
	inner := signing.Credentials{AccessKey: "inner", SecretKey: "of servers"}
	own := []Key{{Secret: "own"}}
	for situation, row := range map[string]struct {
		user User
		want bool // whether the user's own key, or a certificate with the name, has the rights of a server
	}{
		"no such user":             {User{Name: "other"}, false},
		"an ordinary user":         {User{Name: "inner", Keys: own}, false},
		"a disabled administrator": {User{Name: "inner", Keys: own, Role: Admin, Disabled: true}, false},
		"an administrator":         {User{Name: "inner", Keys: own, Role: Admin}, true},
	} {
		g := NewGuard(Config{Inner: inner})
		g.SetUsers([]User{row.user})
		if _, server := loginOf(g, Caller{}, "inner", inner.SecretKey); !server {
			t.Errorf("%s: the key of the servers is refused", situation)
		}
		if _, server := loginOf(g, Caller{}, "inner", "own"); server != row.want {
			t.Errorf("%s: with the user's key, server is %t", situation, server)
		}
		for name, want := range map[string]bool{"inner": row.want, ServerUser: false} {
			k := g.Begin(Caller{}, "")
			k.Certified(name)
			k.Server()
			if k.Passes() != want {
				t.Errorf("%s: the certificate of %s: want %t", situation, name, want)
			}
		}
	}
}

func TestCredentialsOfAProcess(t *testing.T) {
	t.Parallel()
	g := NewGuard(Config{})
	own := g.Credentials()
	_, here := loginOf(g, Caller{}, own.AccessKey, own.SecretKey)
	_, elsewhere := loginOf(NewGuard(Config{}), Caller{}, own.AccessKey, own.SecretKey)
	if !here || elsewhere {
		t.Errorf("the keys of a process count there: %t, and at another process: %t", here, elsewhere)
	}
	if keys := NewGuard(Config{Keyed: true}).Credentials(); keys.AccessKey != "" {
		t.Errorf("a process with the cluster key signs as %s", keys.AccessKey)
	}
	g.SetUsers([]User{{Name: "b"}, {Name: "c"}, {Name: "a"}})
	if users := g.Users(); len(users) != 3 || users[0].Name != "a" || users[2].Name != "c" {
		t.Errorf("the users are %+v, want a, b and c", users)
	}
}

func TestWhichOfTwoUsersWithOneNameCounts(t *testing.T) {
	t.Parallel()
	with := func(secret string) User { return User{Name: "u", Keys: []Key{{Secret: secret}}} }
	for situation, row := range map[string]struct {
		stored, inFiles []User
		want            string
	}{
		"a stored user and a file":  {[]User{with("first")}, []User{with("second")}, "first"},
		"a stored user without key": {[]User{{Name: "u"}}, []User{with("second")}, "second"},
		"two files":                 {nil, []User{with("first"), with("second")}, "second"},
		"a later file without key":  {nil, []User{with("first"), {Name: "u"}}, "first"},
	} {
		g := guardOf(row.stored...)
		g.SetPlain(Plain{Users: row.inFiles})
		for _, secret := range []string{"first", "second"} {
			if user, _ := loginOf(g, Caller{}, "u", secret); (user == "u") != (secret == row.want) {
				t.Errorf("%s: the %s key authenticates %q", situation, secret, user)
			}
		}
	}
}

func TestKeysThatDoNotCount(t *testing.T) {
	t.Parallel()
	g := guardOf(User{Name: "u", Keys: []Key{{Secret: ""}, {Secret: "old", Expires: time.Unix(1, 0)}}})
	for _, secret := range []string{"", "old"} {
		if user, _ := loginOf(g, Caller{}, "u", secret); user != "" {
			t.Errorf("the key %q is accepted", secret)
		}
	}
}

func TestTrustedAddressOfAUser(t *testing.T) {
	t.Parallel()
	u := producer(t, Key{Secret: "right"})
	u.Trusted = "10.1.2.*"
	g := guardOf(u)
	for caller, want := range map[Caller]string{
		{Addr: client}:                                 "shop",
		{Addr: client, Relayed: true}:                  "",
		{Addr: netip.MustParseAddrPort("192.0.2.1:1")}: "",
	} {
		if user, _ := loginOf(g, caller, "shop", "wrong"); user != want {
			t.Errorf("%+v is authenticated as %q", caller, user)
		}
	}
}

// authorizationOf returns the header with which a gRPC client signs its time.
func authorizationOf(user, secret, dateTime string) string {
	mac := hmac.New(sha1.New, []byte(secret))
	mac.Write([]byte(dateTime))
	return fmt.Sprintf("MQv2-HMAC-SHA1 Credential=%s/region, SignedHeaders=x-mq-date-time, Signature=%X", user, mac.Sum(nil))
}

func TestSignedCalls(t *testing.T) {
	t.Parallel()
	const now = "20260301T120000Z"
	g := guardOf(producer(t, Key{Secret: "right"}))
	for situation, row := range map[string]struct{ authorization, dateTime, refusal string }{
		"the right key":            {authorizationOf("shop", "right", now), now, ""},
		"another key":              {authorizationOf("shop", "wrong", now), now, badSignature},
		"another time":             {authorizationOf("shop", "right", now), "20260301T120001Z", badSignature},
		"no time":                  {authorizationOf("shop", "right", ""), "", badSignature},
		"text after the signature": {authorizationOf("shop", "right", now) + "zz", now, badSignature},
		"no header":                {"", now, noUser},
	} {
		k := g.Begin(Caller{}, "")
		k.SignedCall(row.authorization, row.dateTime)
		k.Known()
		if err := k.End(); (err == nil) != (row.refusal == "") || !strings.Contains(fmt.Sprint(err), row.refusal) {
			t.Errorf("%s: %v, want %q", situation, err, row.refusal)
		}
	}
	for _, r := range g.Refusals() {
		if (r.Claimed == "shop") != (r.Reason == badSignature) {
			t.Errorf("the refusal %q names the user %q", r.Reason, r.Claimed)
		}
	}
}

func TestFirstLoginOfARequestCounts(t *testing.T) {
	t.Parallel()
	g := guardOf(producer(t), User{Name: "root", Role: Admin, Keys: []Key{{Secret: "right"}}})
	for name, login := range map[string]func(*Check){
		"signature":   func(k *Check) { k.Signed(signed("root", "right", nil), nil) },
		"gRPC":        func(k *Check) { k.SignedCall(authorizationOf("root", "right", "now"), "now") },
		"certificate": func(k *Check) { k.Certified("root") },
	} {
		for earlier, want := range map[string]string{"": "root", "shop": "shop"} {
			k := g.Begin(Caller{User: earlier}, "")
			login(k)
			if k.User() != want {
				t.Errorf("%s after the user %q: authenticated as %q", name, earlier, k.User())
			}
		}
	}
	k := g.Begin(Caller{}, "")
	k.Signed(signed("shop", "wrong", nil), nil)
	k.Certified("root")
	if k.User() != "" {
		t.Error("a certificate makes up for a wrong signature")
	}
}

func TestFirstRefusalStands(t *testing.T) {
	t.Parallel()
	g := guardOf(producer(t), User{Name: "root", Role: Admin})
	k := g.Begin(Caller{User: "shop"}, "")
	settledEarly := k.Settled()
	for _, topic := range []string{"salaries", "orders", "other"} {
		k.Need(Pub, Topic, []byte(topic))
	}
	k.Server()
	if settledEarly || !k.Settled() {
		t.Errorf("settled is %t before the refusal, and %t after it", settledEarly, k.Settled())
	}
	if err := k.End(); !strings.Contains(fmt.Sprint(err), "Topic:salaries") {
		t.Errorf("got %v, want the refusal of the first topic", err)
	}

	k = g.Begin(Caller{User: "root"}, "")
	settledEarly = k.Settled()
	k.Lasts(new(fakeConn))
	if !settledEarly || k.Settled() {
		t.Error("an administrator's rights must be named exactly if the request lasts, because the role can end")
	}
}

func TestConnectionEndsWithItsRight(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		before, after func(*User)
		closed        bool
	}{
		"nothing changes":     {},
		"a further right":     {after: func(u *User) { u.Role = Viewer }},
		"a further key":       {after: func(u *User) { u.SetSecret("new", time.Now(), time.Hour) }},
		"the right ends":      {after: func(u *User) { u.Entries = nil }, closed: true},
		"the key is replaced": {after: func(u *User) { u.Keys = []Key{{Secret: "new"}} }, closed: true},
		"disabled":            {after: func(u *User) { u.Disabled = true }, closed: true},
		"deleted":             {after: func(u *User) { *u = User{} }, closed: true},
		"the role admin ends": {
			before: func(u *User) { u.Role = Admin },
			after:  func(u *User) { u.Entries = nil },
			closed: true,
		},
		"the address is still trusted": {
			before: func(u *User) { *u = User{Name: u.Name, Entries: u.Entries, Trusted: "10.1.2.3"} },
			after:  func(u *User) { u.Trusted = "10.1.2.*" },
		},
		"the address is no longer trusted": {
			before: func(u *User) { *u = User{Name: u.Name, Entries: u.Entries, Trusted: "10.1.2.3"} },
			after:  func(u *User) { u.Keys = nil },
			closed: true,
		},
	} {
		version := func(change func(*User)) User {
			u := producer(t, Key{Secret: "old"})
			if change != nil {
				change(&u)
			}
			return u
		}
		for way, store := range map[string]func(*Guard, User){
			"all users": func(g *Guard, u User) { g.SetUsers([]User{u}) },
			"one user":  func(g *Guard, u User) { g.changeUsers(map[string]User{"shop": u}) },
		} {
			g := guardOf(version(row.before))
			conn := new(fakeConn)
			if err := send(g, signed("shop", "old", nil), nil, conn); err != nil {
				t.Fatalf("%s: %v", situation, err)
			}
			store(g, version(row.after))
			err := send(g, signed("shop", "old", nil), nil, nil)
			if conn.Closed() != row.closed || (err != nil) != row.closed {
				t.Errorf("%s, change of %s: closed is %t, a new request gets %v", situation, way, conn.Closed(), err)
			}
		}
	}
}

func TestConnectionWithTooManyRightsEndsAtEveryChange(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct{ logins, topics int }{
		"many logins": {maxHeldLogins + 1, 1},
		"many topics": {1, maxHeldBytes / rightBytes},
	} {
		g := guardOf(User{Name: "u", Role: Operator})
		conn := new(fakeConn)
		for port := range uint16(row.logins) {
			k := g.Begin(Caller{User: "u", Addr: netip.AddrPortFrom(client.Addr(), port)}, "")
			k.Lasts(conn)
			for topic := range row.topics {
				k.Need(Sub, Topic, fmt.Append(nil, "t", topic))
			}
			if err := k.End(); err != nil || conn.Closed() {
				t.Fatalf("%s: %v, closed is %t", situation, err, conn.Closed())
			}
		}
		g.changeUsers(map[string]User{"other": {Name: "other"}})
		if !conn.Closed() {
			t.Errorf("%s: the connection is open, although not all its rights can be checked", situation)
		}
	}
}

func TestWhoMayReceivePushedMessages(t *testing.T) {
	t.Parallel()
	for _, logOnly := range []bool{false, true} {
		g := NewGuard(Config{LogOnly: logOnly})
		g.SetUsers([]User{producer(t, Key{Secret: "key"})})
		conn := new(fakeConn)
		if err := send(g, signed("shop", "key", nil), nil, conn); err != nil {
			t.Fatal(err)
		}
		got := []bool{g.MayReceive(conn, Pub, "orders"), g.MayReceive(conn, Pub, "salaries")}
		g.SetUsers(nil)
		got = append(got, g.MayReceive(new(fakeConn), Pub, "orders"), !conn.Closed())
		if want := []bool{true, logOnly, logOnly, logOnly}; !slices.Equal(got, want) {
			t.Errorf("log-only %t: own topic, other topic, unknown connection, stays open: %v, want %v", logOnly, got, want)
		}
	}
}

// A later release may store a form of address that this release cannot read.
func TestUnreadableAddressNeverAllows(t *testing.T) {
	t.Parallel()
	entries := entriesOf(t, "Allow Pub Topic:a; Deny Sub Topic:a")
	for i := range entries {
		entries[i].Sources = []string{"unreadable"}
	}
	g := guardOf(User{Name: "u", Role: Viewer, Entries: entries})
	for _, action := range []Actions{Pub, Sub} {
		if g.May(Caller{User: "u", Addr: client}, action, Topic, "a") {
			t.Errorf("%v is allowed", action)
		}
	}
}
