// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"bytes"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func example(t testing.TB) []byte {
	text, err := os.ReadFile("testdata/plain_acl.yml")
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestPlainRights(t *testing.T) {
	t.Parallel()
	plain, err := ParsePlain("f", example(t))
	if err != nil || len(plain.Warnings) > 0 {
		t.Fatal(err, plain.Warnings)
	}
	g := guardOf()
	g.SetPlain(plain)
	for ask, want := range map[string]bool{
		"Sub Topic:any": true, "Pub Topic:any": false, "Sub Topic:salaries": false, "Get Topic:salaries": false, "Pub Topic:events": true,
		"Sub Topic:events": false, "Sub Topic:orders": true, "Pub Topic:orders": true, "Sub Group:daily": true, "Sub Group:any": false,
		"Pub Topic:RMQ_SYS_TRACE_TOPIC": true, "Create Topic:any": false, "Get Cluster:*": false,
	} {
		e := entriesOf(t, "Allow "+ask)[0]
		if got := g.May(Caller{Addr: client, User: "reports"}, e.Actions, e.Resource.Kind, e.Resource.Name); got != want {
			t.Errorf("%s: allowed is %v", ask, got)
		}
	}
	for _, row := range []struct {
		from, user, secret string
		want               bool
	}{
		{"10.1.0.1", "reports", "00123456", true}, {"10.1.0.1", "reports", "wrong", false}, {"10.3.0.15", "reports", "wrong", true},
		{"10.3.0.15", "operations", "wrong", false}, {"10.9.0.1", "", "", true},
	} {
		k := g.Begin(Caller{Addr: netip.MustParseAddrPort(row.from + ":1")}, "")
		k.Signed(signed(row.user, row.secret, nil), nil)
		if k.Need(Pub, Topic, []byte("orders")); k.Passes() != row.want {
			t.Errorf("%+v", row)
		}
	}
}

func TestPlainFaults(t *testing.T) {
	t.Parallel()
	const account = "accounts:\n- accessKey: a\n  secretKey: hidden\n"
	for text, want := range map[string]string{
		account + "  topicPerms: [a=PUB":                      "not a valid ACL file",
		account + "  topicPerms: [a-READ]":                    "f:4: invalid permission",
		account + "  topicPerms: hidden":                      "line 4: unexpected str",
		account + "  admin: maybe":                            "f:4: admin must be",
		account + "  whiteRemoteAddress: 1.2.3":               "f:4: invalid address",
		account + "  secretKey: hidden":                       "twice",
		account + "---\n" + account:                           "a second document",
		"accounts:\n- accessKey: a":                           "f:2: account a has no secretKey",
		"accounts:\n- secretKey: hidden":                      "has no accessKey",
		"accounts:\n- accessKey: a\n  secretKey: *hidden":     "needs quotes",
		"accounts:\n- hidden":                                 "line 2",
		"```yaml\n" + account + "```":                         "cannot start any token",
		"accounts:\n\t- accessKey: a":                         "line 2: found character that cannot start any token",
		"accounts:\n- accessKey:\u00a0a\n  secretKey: hidden": "line 3: mapping values are not allowed",
		"acounts: []":                                         "not an ACL file",
	} {
		if _, err := ParsePlain("f", []byte(text)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%q: %v, want %q and no secret", text, err, want)
		}
	}
}

func TestInvisibleSpaceInAKeyIsReported(t *testing.T) {
	t.Parallel()
	p, err := ParsePlain("f", []byte("accounts:\n- accessKey: a\n  secretKey: hidden\u00a0\n"))
	if err != nil || len(p.Warnings) != 1 || !strings.Contains(p.Warnings[0], "f:2: a key of account a") || p.Users[0].Secret() != "hidden\u00a0" {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestPlainFilesAreFollowed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		files, g := PlainFilesOf(t.TempDir()), guardOf()
		if err := os.MkdirAll(files.Dir, 0o700); err != nil {
			t.Fatal(err)
		}
		go func() { _ = files.Follow(t.Context(), g, time.Second) }()
		for _, step := range []struct{ path, text, want string }{
			{files.Main, string(example(t)), "operations reports"},
			{filepath.Join(files.Dir, "team.yml"), "accounts: [{accessKey: team, secretKey: s}]", "operations reports team"},
			{filepath.Join(files.Dir, "tools.yml"), "accessKey: tool", "operations reports team"},
			{files.Main, "accounts: [", "operations reports team"},
			{files.Main, "accounts: []", "team"},
		} {
			if err := os.WriteFile(step.path, []byte(step.text), 0o600); err != nil {
				t.Fatal(err)
			}
			synctest.Sleep(3 * time.Second)
			var names []string
			for _, u := range g.Users() {
				names = append(names, u.Name)
			}
			if got := strings.Join(names, " "); got != step.want {
				t.Errorf("after %q: users %q, want %q", step.text, got, step.want)
			}
		}
	})
}

func FuzzParsePlain(f *testing.F) {
	f.Add(example(f))
	f.Add(bytes.Replace(example(f), []byte("10.3.0.10-20"), []byte("2001:db8::{1,2}"), 1))
	f.Fuzz(func(t *testing.T, text []byte) {
		plain, _ := ParsePlain("f", text)
		g := guardOf()
		g.SetPlain(plain)
		for _, u := range plain.Users {
			g.Explain(Question{User: u.Name, Actions: Sub, Resource: Every(Topic), From: client.Addr()})
		}
	})
}
