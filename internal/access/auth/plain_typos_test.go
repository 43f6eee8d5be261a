// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const oneAccount = "accounts:\n- accessKey: a\n  secretKey: hidden\n"

func TestUnknownKeys(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ text, err, warning string }{
		{oneAccount + "  topicPerm: [a=DENY]", "f:4: unknown key topicPerm: did you mean topicPerms?", ""},
		{oneAccount + "  default_topic_perm: SUB", "did you mean defaultTopicPerm?", ""},
		{oneAccount + "  topics: [a=DENY]", "unknown key topics: only accounts", ""},
		{oneAccount + "topicPerms: [a=DENY]", "topicPerms is at the wrong level", ""},
		{"globalWhiteRemoteAddresses: []\nacounts: [{accessKey: a, secretKey: hidden}]", "did you mean accounts?", ""},
		{"accounts: [{accessKey: a, secretKey:hidden}]", "unknown key: did you mean secretKey?", ""},
		{"accounts: [{accessKey: a, secretKey: half,hidden}]", "", "f:1: unknown key, ignored"},
		{oneAccount + "  owner: shop", "", "f:4: unknown key owner, ignored"},
		{"shared: &shared [a=SUB]\n" + oneAccount + "  topicPerms: *shared", "", ""},
	} {
		p, err := ParsePlain("f", []byte(row.text))
		if (err != nil) != (row.err != "") || err != nil && (!strings.Contains(err.Error(), row.err) || strings.Contains(err.Error(), "hidden")) ||
			strings.Join(p.Warnings, "\n") != row.warning {
			t.Errorf("%q: error %v, warnings %q", row.text, err, p.Warnings)
		}
	}
}

// takenLog is a log whose lines are read once.
type takenLog struct {
	mu   sync.Mutex
	text string
}

func (l *takenLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text += string(p)
	return len(p), nil
}

func (l *takenLog) take() (text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	text, l.text = l.text, ""
	return text
}

func TestEachBrokenFileIsLoggedAndKeepsTheRules(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log takenLog
		dir, g := t.TempDir(), NewGuard(Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		files := PlainFiles{Main: filepath.Join(dir, "plain_acl.yml"), Dir: dir}
		go func() { _ = files.Follow(t.Context(), g, time.Second) }()
		if err := os.WriteFile(filepath.Join(dir, "team.yml"), []byte("accounts: [{accessKey: team, secretKey: s}]"), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct{ text, want string }{
			{oneAccount, "reloaded"},
			{oneAccount + "  topicPerm: []", "did you mean"},
			{"\n" + oneAccount + "  topicPerm: []", "yml:5"},
			{oneAccount + "  admin: maybe", "admin must be"},
			{oneAccount + "  topicPerms: [a-READ]", "invalid permission"},
			{"accounts: [", "not a valid"},
			{"accounts: *x", "needs quotes"},
			{"---\n# accounts\n", "is empty"},
			{oneAccount, "valid again"},
			{"", "is empty"},
		} {
			if err := os.WriteFile(files.Main, []byte(step.text), 0o600); err != nil {
				t.Fatal(err)
			}
			synctest.Sleep(3 * time.Second)
			if text := log.take(); strings.Count(text, step.want) != 1 || len(g.Users()) != 2 {
				t.Errorf("after %q: %d users, and want %q once in %q", step.text, len(g.Users()), step.want, text)
			}
		}
	})
}

func TestUnknownPermissionDenies(t *testing.T) {
	t.Parallel()
	parse := func(permission string) (Plain, error) {
		return ParsePlain("f", fmt.Appendf(nil, oneAccount+"  defaultTopicPerm: PUB|SUB\n  defaultGroupPerm: SUB\n  topicPerms: [t=%s]\n  groupPerms: [g=%[1]s]", permission))
	}
	denied, _ := parse("DENY")
	for _, permission := range []string{"ANY", "pub", "PUB|READ", "PUB|DENY"} {
		p, err := parse(permission)
		if err != nil || !reflect.DeepEqual(p.Users, denied.Users) || len(p.Warnings) != 2 || !strings.HasPrefix(p.Warnings[0], "f:6: unknown permission") {
			t.Errorf("%s: %+v, %v", permission, p, err)
		}
	}
	for _, malformed := range []string{"", "PUB other=DENY"} {
		if _, err := parse(malformed); err == nil {
			t.Errorf("%q is accepted", malformed)
		}
	}
}
