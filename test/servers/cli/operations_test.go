// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// invocation is a command line and what it prints.
type invocation struct {
	situation string
	args      string
	code      int
	out       string // regular expression; two spaces stand for a gap between columns of any width
	err       string // part of the output on standard error
}

func (s invocation) run(t *testing.T, c *testcluster.Cluster, in string) {
	t.Helper()
	got := run(t, c, in, strings.Fields(s.args)...)
	want := regexp.MustCompile("(?s)^" + strings.ReplaceAll(s.out, "  ", "  +") + "$")
	if got.code != s.code || !want.MatchString(got.out) || s.err == "" && got.err != "" || !strings.Contains(got.err, s.err) {
		t.Errorf("%s: goddard %s: exit %d, printed %q, stderr %q; want %d, %q, %q", s.situation, s.args, got.code, got.out, got.err, s.code, s.out, s.err)
	}
}

func TestOffsetCommands(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders", "--queues", "1")
	must(t, c, "", "group", "create", "billing", "audit")
	must(t, c, "", "produce", "orders", "a", "b", "c", "--keys", "k")
	const head = `TOPIC   QUEUE       OFFSET  NEW OFFSET  AGAIN  SKIPPED\n`
	const done = `offsets of group \w+ changed at broker-a \(\S+\)\n`
	for _, s := range []invocation{
		{"what skipping would do", "offset skip billing orders --dry-run", exitOK,
			head + `orders  broker-a:0  0       3           0      3\nGroup billing: 0 messages consumed again, 3 messages skipped\ndry run: nothing was changed\n`, ""},
		{"skip one message", "offset skip billing orders --queue broker-a:0 --count 1 --yes", exitOK, head + `orders  broker-a:0  0       1           0      1\n.*1 message skipped\n` + done, ""},
		{"skip the rest", "offset skip billing orders --yes", exitOK, head + `orders  broker-a:0  1       3 .*` + done, ""},
		{"back to an offset", "offset reset billing orders --to 1 --queue broker-a:0 -o json", exitOK,
			`{"group":"billing","topic":"orders","broker":"broker-a","queue":0,"from":3,"to":1,"again":2,"skipped":0,"changed":true}\n`, ""},
		{"copy", "offset clone billing audit --yes", exitOK, head + `orders  broker-a:0  0       1 .*` + done, ""},
		{"back to a time", "offset reset audit orders --to 1h", exitOK, head + `orders  broker-a:0  1       0           1      0\n.*` + done, ""},
		{"no position", "offset reset billing orders", exitUsage, "", "use --to"},
		{"no time", "offset reset billing orders --to soon", exitUsage, "", "--to soon"},
		{"an offset for all queues", "offset reset billing orders --to 1", exitUsage, "", "an offset needs --queue"},
		{"a number for all queues", "offset skip billing orders --count 1", exitUsage, "", "--count needs --queue"},
		{"all groups", "group list -l", exitOK, `GROUP    MEMBERS  LAG  WAITING  CONSUMED/S\naudit    0        3    \d+s       0.0\nbilling  0        2 .*`, ""},
		{"who has a message", "message get --key k --topic orders --groups", exitOK,
			`.*GROUP +MESSAGE\naudit    not consumed yet\nbilling  consumed or skipped\n.*billing  not consumed yet\n`, ""},
		{"what would be deleted", "group delete audit --dry-run", exitOK, `audit would be deleted at broker-a \(\S+\)\n  group audit loses 3 unread messages of topic orders\n`, ""},
		{"with its messages", "topic delete orders --dry-run", exitOK, `orders would be deleted at broker-a \(\S+\)\n  group audit loses 3 unread messages\n.*stored messages that are deleted: 3\n`, ""},
		{"the result", "group describe audit", exitOK, `Group audit: 0 members, 3 messages behind\n.*`, ""},
	} {
		s.run(t, c, "")
	}
}

func TestSettingsAndClusterCommands(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	for _, s := range []invocation{
		{"a setting", "config get fileReservedTime", exitOK, `SERVER +KEY +VALUE\nbroker-a \(\S+\)  fileReservedTime  72\n`, ""},
		{"change it", "config set fileReservedTime=48 -b broker-a", exitOK, `broker-a \(\S+\): fileReservedTime=48, was 72\n`, "instead of 72"},
		{"it is changed", "config get fileReservedTime -o json", exitOK, `{"server":"broker-a \(\S+\)","settings":{"fileReservedTime":"48"}}\n`, ""},
		{"one that needs a restart", "config set sendMessageThreadPoolNums=3", exitOK, `.*sendMessageThreadPoolNums=3, was \d+( \(takes effect after a restart\))?\n`, ""},
		{"name servers", "config get orderMessageEnable --of-nameservers", exitOK, `SERVER +KEY +VALUE\nname server \S+  orderMessageEnable  false\n`, ""},
		{"no value", "config set fileReservedTime", exitUsage, "", "fileReservedTime: want KEY=VALUE"},
		{"files, only shown", "broker clean broker-a --dry-run", exitOK, `broker-a \(\S+\): would delete log files without messages of the last 48 hours \(.*`, ""},
		{"files", "broker clean broker-a", exitOK, `broker-a \(\S+\): deletes log files without messages of the last 48 hours \(.*`, ""},
		{"the cluster", "cluster describe", exitOK, `Name servers: \S+\n\nCLUSTER .*\nDefaultCluster  broker-a  master  \S+  Goddard v0.0.0-test  .*%.*`, ""},
		{"the cluster as JSON", "cluster describe -o json", exitOK, `{"cluster":"DefaultCluster","broker":"broker-a","id":0,.*}\n`, ""},
	} {
		s.run(t, c, "")
	}
}

func TestClusterChanges(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	must(t, c, "", "topic", "create", "orders", "--queues", "2", "-b", "broker-a")
	must(t, c, "", "group", "create", "billing")
	for _, s := range []invocation{
		{"a topic at both brokers", "topic create half -q 1", exitOK, ".*", ""},
		{"deleted at one", "topic delete half -b broker-a", exitOK, `half deleted at broker-a .*`, ""},
		{"the other has it", "topic list -l", exitOK, `TOPIC [^\n]*\nhalf    broker-b  1     1      rw-  0  0 B  0 B\norders .*`, ""},
		{"and deletes it", "topic delete half", exitOK, `half deleted at broker-a .*`, ""},
		{"what would change", "topic expand orders -q 3 --dry-run", exitOK,
			`orders would be expanded at broker-a \(\S+\): 3 queues instead of 2\norders would be expanded at broker-b \(\S+\): 3 queues instead of 0\n`, ""},
		{"as many as at the other broker", "topic expand orders --dry-run", exitOK, `orders would be expanded at broker-b \(\S+\): 2 queues instead of 0\n`, ""},
		{"more queues", "topic expand orders -q 3", exitOK, `orders expanded at broker-a .*orders expanded at broker-b .*`, ""},
		{"again", "topic expand orders -q 3", exitFailed, "", "already has 3 queues or more at each broker"},
		{"no queues", "topic shrink orders -q 0", exitUsage, "", "at least one must remain"},
		{"fewer queues", "topic shrink orders -q 1 --settle 1s", exitOK, `orders shrunk at broker-a \(\S+\): 1 queue instead of 3\n.*broker-b.*`, "producers may not know the change yet"},
		{"the result", "topic list -l", exitOK, `TOPIC .*orders  broker-a  1     1      rw-  \d [^\n]*\norders  broker-b  1     1      rw-  \d [^\n]*\n`, ""},
		{"a message for a broker", "produce orders x --queue broker-b:0", exitOK, `.*\n`, ""},
		{"and a group that has it before it", "offset reset billing orders --to beginning --queue broker-b:0", exitOK, `.*`, ""},
	} {
		s.run(t, c, "")
	}
	ctx, cancel := context.WithCancel(t.Context())
	var errOut strings.Builder
	ended := make(chan int)
	go func() {
		ended <- cli.Run(ctx, against(c, []string{"broker", "drain", "broker-b", "--settle", "1ms"}), strings.NewReader(""), io.Discard, &errOut)
	}()
	testrun.Eventually(t, "the broker is read-only", func() bool {
		return strings.Contains(must(t, c, "", "topic", "list", "-l"), "broker-b  1     1      r--")
	})
	cancel()
	if code := <-ended; code != exitFailed || !strings.Contains(errOut.String(), "the broker remains without producers") {
		t.Errorf("exit %d, said %q", code, &errOut)
	}
	for _, s := range []invocation{
		{"the message is skipped", "offset skip billing orders --yes", exitOK, `.*1 message skipped.*`, ""},
		{"drain it", "broker drain broker-b --settle 1ms", exitOK, `broker-b \(\S+\): it has nothing to deliver and can be stopped\n`, "waiting for producers to use other brokers"},
		{"use it again", "broker drain broker-b --undo", exitOK, `broker-b \(\S+\): producers can write to it again\n`, ""},
	} {
		s.run(t, c, "")
	}
	testrun.Eventually(t, "the broker is writable", func() bool {
		return strings.Contains(must(t, c, "", "topic", "list", "-l"), "broker-b  1     1      rw-")
	})
}

// endingWriter is an output that ends the command after three lines.
type endingWriter struct {
	text strings.Builder
	end  context.CancelFunc
}

func (w *endingWriter) Write(text []byte) (int, error) {
	if strings.Count(w.text.String(), "\n") >= 2 {
		w.end()
	}
	return w.text.Write(text)
}

func TestWatch(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	out, errOut := &endingWriter{end: cancel}, new(strings.Builder)
	if code := cli.Run(ctx, against(c, []string{"topic", "describe", "orders", "-o", "json", "--watch=1ms"}), strings.NewReader(""), out, errOut); code != exitOK || errOut.Len() > 0 {
		t.Errorf("exit %d, said %q", code, errOut)
	}
	if lines := strings.Split(strings.TrimSpace(out.text.String()), "\n"); len(lines) < 3 || lines[0] != lines[1] {
		t.Errorf("printed %q, want the same line three times", &out.text)
	}
	if got := run(t, c, "", "topic", "describe", "orderz", "--watch"); got.code != exitFailed || !strings.Contains(got.err, "does not exist") {
		t.Errorf("an unknown topic: %+v", got)
	}
}

func TestContexts(t *testing.T) {
	c := testcluster.Start(t, testcluster.Config{})
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	alone := func(args ...string) said {
		t.Helper()
		t.Setenv("NAMESRV_ADDR", "")
		var out, errOut strings.Builder
		code := cli.Run(t.Context(), args, strings.NewReader(""), &out, &errOut)
		return said{code, out.String(), errOut.String()}
	}
	must(t, c, "", "topic", "create", "orders")
	for _, args := range [][]string{
		{"context", "set", "test", "-n", c.NameServerText(), "-c", "DefaultCluster"},
		{"context", "set", "gone", "-n", "127.0.0.1:1"},
	} {
		if got := alone(args...); got.code != exitOK {
			t.Fatal(got)
		}
	}
	if got := alone("topic", "list"); got.out != "orders\n" {
		t.Errorf("with the first context: %+v", got)
	}
	if got := alone("context", "use", "gone"); got.code != exitOK {
		t.Error(got)
	}
	if got := alone("topic", "list"); !strings.Contains(got.err, "no name server answers at 127.0.0.1:1") {
		t.Errorf("with another context: %+v", got)
	}
	t.Setenv(command.ContextVariable, "test")
	if got := alone("mqadmin", "topicClusterList", "-t", "orders"); got.out != "DefaultCluster\n" {
		t.Errorf("with the variable: %+v", got)
	}
	if got := alone("context", "delete", "gone"); got.code != exitOK {
		t.Error(got)
	}
	t.Setenv(command.ContextVariable, "")
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := alone("context", "set", "test", "-n", "ns:1", "--access-key", "ak", "--secret-key-file", secret); got.code != exitOK {
		t.Error(got)
	}
	named, err := command.DefaultCluster()
	if want := (signing.Credentials{AccessKey: "ak", SecretKey: "s3cret"}); err != nil || named.Credentials() != want {
		t.Errorf("credentials of the context: %+v, %v", named.Credentials(), err)
	}
	if got := alone("context", "list", "-o", "json"); strings.Contains(got.out, "s3cret") || !strings.Contains(got.out, `"ak"`) {
		t.Errorf("list: %+v", got)
	}
	t.Setenv(command.AccessKeyVariable, "mine")
	if got := named.Credentials(); got.AccessKey != "mine" {
		t.Errorf("credentials with the variable: %+v", got)
	}
	home := t.TempDir()
	t.Setenv("ROCKETMQ_HOME", home)
	if got, err := command.CredentialsOfRocketMQ(t.Output()); err != nil || got.AccessKey != "" {
		t.Errorf("without tools.yml: %+v, %v", got, err)
	}
	if err := os.MkdirAll(filepath.Join(home, "conf"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(home, "conf", "tools.yml"), []byte("# keys\naccessKey: RocketMQ\nsecretKey: \"12345678\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := command.CredentialsOfRocketMQ(t.Output()); err != nil || got != (signing.Credentials{AccessKey: "RocketMQ", SecretKey: "12345678"}) {
		t.Errorf("with tools.yml: %+v, %v", got, err)
	}
	if got := alone("context", "list"); !strings.Contains(got.out, "test") || strings.Contains(got.out, "gone") {
		t.Errorf("list: %+v", got)
	}
}

func TestCompletion(t *testing.T) {
	c := testcluster.Start(t, testcluster.Config{})
	t.Setenv("NAMESRV_ADDR", c.NameServerText())
	must(t, c, "", "topic", "create", "orders", "invoices")
	must(t, c, "", "group", "create", "billing")
	for args, want := range map[string]string{
		"topic describe ":           "invoices\norders\n",
		"topic describe o":          "orders\n",
		"topic delete orders ":      "invoices\n",
		"group describe ":           "billing\n",
		"offset reset billing ":     "invoices\norders\n",
		"offset reset billing o":    "orders\n",
		"broker drain ":             "broker-a\n",
		"broker promote ":           "broker-a\n",
		"message get --topic=o":     "orders\n",
		"consume orders --group=b":  "billing\n",
		"topic list --output=":      "text\njson\n",
		"topic describe orders too": "",
	} {
		got := run(t, c, "", append([]string{"__complete"}, strings.Split(args, " ")...)...)
		if names, _, _ := strings.Cut(got.out, ":"); names != want {
			t.Errorf("goddard %s<TAB>: %q, want %q", args, names, want)
		}
	}
}
