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
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

func TestRefusalsAndChangesAreExplained(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	g := startGuarded(t, "--auth", "--data", data)
	g.do("topic create --queues 1 orders")
	shop, billing := g.keys("acl grant shop --produce orders"), g.keys("acl grant billing --consume orders --group billing")

	g.expect(billing, "consume orders --group other", false, "no permission to access Group:other")
	g.expect(shop, "consume orders --group billing", false, "no permission to access")
	g.expect(signing.Credentials{}, "consume orders --group billing", false, command.AccessKeyVariable)
	g.expect(signing.Credentials{AccessKey: "billing", SecretKey: "wrong"}, "consume orders --group billing", false, command.SecretKeyVariable)

	g.expect(shop, "user list", false, "--role admin")
	g.expect(shop, "audit", false, "--role admin")
	g.expect(g.admin, "acl refusals", true, "the role admin")
	if ok, text := g.as(shop, "topic describe orders"); ok || !strings.Contains(text, "queues unknown") || !strings.Contains(text, "groups: unknown") {
		t.Errorf("topic describe without the right: %s", text)
	}

	for words, unknown := range map[string]bool{"--user ghost": true, "--topic ordrs": true, "--user shop": false, "--topic orders": false, "--user *": false} {
		if text := g.do("quota set --messages 1000 " + words); strings.Contains(text, "there is no") != unknown {
			t.Errorf("quota set %s: %s", words, text)
		}
	}
	g.do("quota delete --user ghost")
	g.do("user rotate shop")
	definitions := filepath.Join(t.TempDir(), "cluster.yaml")
	writeFile(t, definitions, strings.ReplaceAll(g.do("cluster export"), "orders", "tried"))
	g.do("cluster apply --dry-run " + definitions)
	log := g.do("audit --max 1000")
	for _, want := range []string{"change=grant; Allow Pub on Topic:orders", "change=rotate", "messages=1000", "delete=true", "check definitions"} {
		if !strings.Contains(log, want) || strings.Contains(log, "apply definitions") {
			t.Errorf("want %q, and nothing applied, in:\n%s", want, log)
		}
	}

	empty := filepath.Join(t.TempDir(), "plain_acl.yml")
	writeFile(t, empty, "")
	g.expect(g.admin, "user import --file "+empty, false, "has no user to import")

	if text := g.do("config set metricsGrpcExporterHeader=auth:SECRET") + g.do("config set metricsGrpcExporterHeader=auth:SECRET2"); strings.Contains(text, "SECRET") {
		t.Errorf("config set prints a secret: %s", text)
	}
	for _, name := range []string{"broker.properties", "broker.properties.bak"} {
		if info, err := os.Stat(filepath.Join(data, "store", "config", name)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s with a secret: %v, %v", name, info, err)
		}
	}

	if strings.Contains(g.stderr.String(), "without access control") {
		t.Errorf("a warning with --auth: %s", g.stderr)
	}
	g.signal(t, syscall.SIGTERM)
	open := start(t, quiet(t, "server", "--auth=off", "--data", data, "--set", "brokerName="+sweptBroker)...)
	testrun.Eventually(t, "a start with --auth=off warns", func() bool { return strings.Contains(open.stderr.String(), "there are users with keys") })
}

func TestServerWithoutAuthInACluster(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	writeFile(t, key, strings.Repeat("0123456789abcdef", 4))
	first := startGuarded(t, "--auth", "--cluster-key-file", key)
	joining := quiet(t, "server", "--cluster-key-file", key, "--join", first.says["name server"])
	if code, _, errOut := runProgram(t, nil, joining...); code != exitFailed || !strings.Contains(errOut, "enforces access control") {
		t.Errorf("a server joins without a choice: code %d: %s", code, errOut)
	}
	open := start(t, append(joining, "--auth=off")...)
	testrun.Eventually(t, "the open server warns", func() bool { return strings.Contains(open.stderr.String(), "there are users with keys") })
	want := "not enforced at " + open.says["broker"]
	testrun.Eventually(t, "cluster describe names the open server", func() bool {
		_, text := first.as(first.admin, "cluster describe")
		return strings.Contains(text, want)
	})
	testrun.Eventually(t, "the console of the other server names it", func() bool {
		resp, err := http.Get("http://admin:" + first.password() + "@" + first.says["http"] + "/api/v1/overview")
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = resp.Body.Close() }()
		body, _ := io.ReadAll(resp.Body)
		return strings.Contains(string(body), want)
	})
}

// The first pull uses up more than the allowance of a second, so the next ones are refused many times.
func TestReadersWaitForTheirQuota(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	g.do("topic create --queues 1 big")
	const count = 33 // more than a pull returns
	c := dialAs(t, g.says["broker"], g.admin)
	for range count {
		c.send("big", "", "payload"+strings.Repeat("x", 1000))
	}
	g.do("quota set --topic big --read-bytes 25kB")
	for _, words := range []string{"consume big", "topic export big"} {
		if n := strings.Count(g.do(words), "payload"); n != count {
			t.Errorf("%s: %d of %d messages", words, n, count)
		}
	}
}
