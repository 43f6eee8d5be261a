// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// fileWith returns the path of a new file in dir.
func fileWith(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestServerCreatesOnlyWhatIsMissing(t *testing.T) {
	t.Parallel()
	data, dir := t.TempDir(), t.TempDir()
	shop := signing.Credentials{AccessKey: "shop", SecretKey: "the-key-of-the-shop"}
	fileWith(t, dir, "shop.key", shop.SecretKey+"\r\n")
	file := fileWith(t, dir, "mq.yaml", `
settings: {autoCreateTopicEnable: false, maxMessageSize: 5000}
topics: [{name: orders, queues: 3}]
groups: [{name: billing, retryMax: 2}]
users:
- {name: shop, secretKeyFile: shop.key, produce: [orders]}
- {name: boss, secretKey: the-key-of-the-boss, role: admin}`)
	g := startGuarded(t, "--auth", "--apply", file, "--data", data, "--set", "maxMessageSize=7000")
	g.expect(shop, "produce orders hello", true, "")
	g.expect(shop, "topic delete orders --yes", false, "")
	g.expect(g.admin, "config get maxMessageSize", true, "7000")
	before := g.do("cluster export")
	for _, want := range []string{"autoCreateTopicEnable: false", "queues: 3", "retryMax: 2"} {
		if !strings.Contains(before, want) {
			t.Errorf("the cluster lacks %s: %s", want, before)
		}
	}
	g.signal(t, syscall.SIGTERM)

	fileWith(t, dir, "mq.yaml", `
settings: {autoCreateTopicEnable: true, fileReservedTime: 1}
topics: [{name: orders, queues: 1}, {name: refunds, queues: 5}]
groups: [{name: billing}]
users: [{name: shop, secretKey: another-key-of-the-shop}]`)
	g.process = start(t, quiet(t, "server", "--auth", "--apply", file, "--data", data, "--set", "brokerName="+sweptBroker)...)
	g.expect(shop, "produce orders again", true, "")
	if after := g.do("cluster export"); strings.Replace(after, "  - name: refunds\n    queues: 5\n", "", 1) != before || after == before {
		t.Errorf("want only the topic refunds added to\n%s\ngot\n%s", before, after)
	}
	for _, want := range []string{"topic orders (queues 3 -> 1)", "lowers no limit", "user shop differs from the file (secret key, rights)"} {
		testrun.Eventually(t, "the log says "+want, func() bool { return strings.Contains(g.stderr.String(), want) })
	}

	users := fileWith(t, dir, "users.yaml", "users: [{name: shop, secretKey: the-key-of-the-shop, produce: [orders]}, {name: reader, secretKey: the-key-of-a-reader, consume: [orders]}]")
	g.expect(g.admin, "cluster apply --dry-run "+users, true, "user reader would be created\n1 change would be made, 1 unchanged")
	g.expect(g.admin, "cluster apply "+users, true, "user reader created")
	g.expect(signing.Credentials{AccessKey: "reader", SecretKey: "the-key-of-a-reader"}, "consume orders --from beginning --max 2", true, "again")
}

func TestServerRefusesABadFile(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		text, want string
		late       bool // Only a running broker finds the mistake.
	}{
		{text: "topics:\n- name: a\n  queus: 1", want: `mq.yaml, line 3: unknown key "queus"`},
		{text: "topics: [{name: a, queues: 1, attributes: {message.type: fifo}}]", want: "line 1: topic a: attribute message.type"},
		{text: "topics: [{name: a, readQueues: 1, writeQueues: 2}]", want: "nobody could read"},
		{text: "groups: [{name: a, attributes: {colour: red}}]", want: "unknown attribute"},
		{text: "settings: {fileReserveTime: 1}", want: "did you mean fileReservedTime?"},
		{text: "settings: {fileReservedTime: soon}", want: "setting fileReservedTime: "},
		{text: "settings: {traceTopicEnable: true}", want: "give it with --set"},
		{text: "users: [{name: admin, secretKey: long-enough-secret}]", want: "--first-key-file"},
		{text: "groups: [{name: a, brokers: [elsewhere]}]", want: "mq.yaml, line 1: group a: the cluster has no broker elsewhere", late: true},
	} {
		dir := t.TempDir()
		data := filepath.Join(dir, "data")
		environ := []string{"GODDARD_APPLY=" + fileWith(t, dir, "mq.yaml", tt.text)}
		code, out, errOut := runProgram(t, environ, onFreePorts("--dev", "--data", data)...)
		if code != 1 || out != "" || !strings.Contains(errOut, tt.want) || command.Exists(data) != tt.late {
			t.Errorf("%s: exit code %d, data created: %v, want %q in: %s%s", tt.text, code, command.Exists(data), tt.want, out, errOut)
		}
	}
}
