// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// resetPassword runs 'console password'. A slow server may not confirm it in time, so the password can be one that does not work.
func resetPassword(t *testing.T, data, name string) (password, errOut string) {
	t.Helper()
	_, out, errOut := runProgram(t, nil, "console", "password", name, "--data", data)
	return strings.TrimSpace(strings.TrimPrefix(out, "user "+name+", password ")), errOut
}

func TestConsolePasswordGivesNoRights(t *testing.T) {
	t.Parallel()
	data, home := t.TempDir(), t.TempDir()
	if err := os.Mkdir(filepath.Join(home, "conf"), 0o700); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(home, "conf", "plain_acl.yml"), "accounts: [{accessKey: filed, secretKey: secret-of-filed}]")
	g := startGuarded(t, "--auth", "--data", data, "--set", "aclEnable=true", "--set", "rocketmqHome="+home)
	shop, left := g.keys("acl grant shop --produce orders"), g.keys("user create left --role admin")
	g.do("user update left --disable")
	g.do("user create alice --role viewer")

	for name, why := range map[string]string{"shop": "shop has no role", "left": "left is disabled", "filed": "filed is defined in an ACL file"} {
		password, errOut := resetPassword(t, data, name)
		if password == "" && !strings.Contains(errOut, why) || password != "" && !strings.Contains(errOut, "no console has confirmed") {
			t.Errorf("%s: password %q, error %q", name, password, errOut)
		}
		testrun.Eventually(t, "the server logs that "+why, func() bool { return strings.Contains(g.stderr.String(), why) })
	}
	g.expect(shop, "user list", false, "has no permission")
	g.expect(left, "user list", false, "is disabled")

	viewer, _ := resetPassword(t, data, "alice")
	if topics, users := g.http("alice", viewer, "/topics"), g.http("alice", viewer, "/users"); topics != http.StatusOK || users != http.StatusForbidden {
		t.Errorf("a viewer gets %d for the topics and %d for the users", topics, users)
	}
	created, _ := resetPassword(t, data, "bob")
	if status := g.http("bob", created, "/users"); status != http.StatusOK {
		t.Errorf("a new user gets %d for the users", status)
	}
	if status := g.http("bob", created, "/users", `{"name":"filed","password":"long enough","role":"admin"}`); status != http.StatusBadRequest {
		t.Errorf("a user of the console with the name of a user in a file: %d", status)
	}
	g.expect(g.admin, "user create bob", true, "with its role admin")

	resp, err := http.Get("http://shop:" + shop.SecretKey + "@" + g.says["http"] + "/api/v1/topics")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusUnauthorized || !strings.Contains(string(body), "a secret key is no password") {
		t.Errorf("a login with a secret key: %d %s", resp.StatusCode, body)
	}
	sent, err := http.Post("http://shop:wrong-key@"+g.says["http"]+"/api/v1/topics/orders/messages", "application/json", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = sent.Body.Close() }()
	if body, _ := io.ReadAll(sent.Body); sent.StatusCode != http.StatusUnauthorized || !strings.Contains(string(body), "wrong name, secret key") {
		t.Errorf("a send with a wrong key: %d %s", sent.StatusCode, body)
	}
}
