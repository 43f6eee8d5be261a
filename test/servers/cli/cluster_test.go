// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/cli/messagecmd"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// said is the result of a command line.
type said struct {
	code     int
	out, err string
}

// run runs a command line against the cluster.
func run(t *testing.T, c *testcluster.Cluster, in string, args ...string) said {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var out, errOut bytes.Buffer
	code := cli.Run(ctx, against(c, args), strings.NewReader(in), &out, &errOut)
	return said{code, out.String(), errOut.String()}
}

// against returns a command line with the name servers of a cluster, if its command has the flag --nameserver. An
// address that is already in args takes precedence. Tests that set NAMESRV_ADDR instead cannot run in parallel.
func against(c *testcluster.Cluster, args []string) []string {
	commandsMu.Lock()
	defer commandsMu.Unlock()
	cmd, _, err := commandTree().Find(args)
	if err != nil {
		return args
	}
	at := strings.Count(cmd.CommandPath(), " ")
	if cmd.Name() == "mqadmin" && len(args) > 1 && !slices.Contains(args, "-n") {
		at++ // The options follow the name of RocketMQ's command.
	} else if cmd.Flags().Lookup("nameserver") == nil {
		return args
	}
	return slices.Concat(args[:at], []string{"-n", c.NameServerText()}, args[at:])
}

// commandTree returns the tree in which the function against looks up commands. A lookup changes the tree, so
// commandsMu must be held.
var (
	commandsMu  sync.Mutex
	commandTree = sync.OnceValue(cli.Commands)
)

// must runs a command line that must succeed, and returns what it printed.
func must(t *testing.T, c *testcluster.Cluster, in string, args ...string) string {
	t.Helper()
	got := run(t, c, in, args...)
	if strings.HasPrefix(got.err, "goddard: created topic ") { // Many tests let produce create their topics.
		_, got.err, _ = strings.Cut(got.err, "\n")
	}
	if slices.Contains(args, "--retry-max") && strings.HasPrefix(got.err, "goddard: a group's limit of retries ") {
		_, got.err, _ = strings.Cut(got.err, "\n")
	}
	if got.code != exitOK || got.err != "" {
		t.Fatalf("goddard %s: exit %d, said %q", strings.Join(args, " "), got.code, got.err)
	}
	return got.out
}

// bodies consumes the existing messages and returns their bodies, sorted.
func bodies(t *testing.T, c *testcluster.Cluster, topic string, args ...string) []string {
	t.Helper()
	out := must(t, c, "", append([]string{"consume", topic, "--output", "body"}, args...)...)
	var lines []string
	lines = append(lines, strings.Fields(out)...)
	slices.Sort(lines)
	return lines
}

func TestTopicCommands(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	a, b := c.Brokers[0], c.Brokers[1]
	for _, step := range []struct {
		situation string
		args      []string
		code      int
		out       []string // parts of what is printed
		err       string   // part of the output on standard error
	}{
		{"no topics yet", []string{"topic", "list"}, exitOK, nil, ""},
		{"create", []string{"topic", "create", "orders", "--queues", "3"}, exitOK,
			[]string{"orders created at broker-a (" + a.Addr + "): 3 queues, rw\n", "orders created at broker-b (" + b.Addr + "): 3 queues, rw\n"}, ""},
		{"create again", []string{"topic", "create", "orders"}, exitFailed, nil, "orders already exists at broker-a, broker-b: use 'goddard topic update'"},
		{"create again if need be", []string{"topic", "create", "orders", "--if-not-exists"}, exitOK, nil, ""},
		{"create at one broker, for reading only", []string{"topic", "create", "archive", "-b", "broker-b", "--perm", "r", "--read-queues", "2", "--write-queues", "1"}, exitOK,
			[]string{"archive created at broker-b (" + b.Addr + "): 2 queues for reading, 1 for writing, r\n"}, ""},
		{"produce to it", []string{"produce", "archive", "x"}, exitFailed, nil, "it is read-only"},
		{"create with an attribute, by the broker's address", []string{"topic", "create", "jobs", "-b", a.Addr, "-a", "message.type=FIFO", "-o", "json"}, exitOK,
			[]string{`"broker":"broker-a","cluster":"DefaultCluster","done":"created","name":"jobs"`}, ""},
		{"a bad name", []string{"topic", "create", "a+b"}, exitUsage, nil, "illegal characters"},
		{"too many queues", []string{"topic", "create", "x", "-q", "2147483647"}, exitUsage, nil, "2147483647 queues are too many: a topic can have 65536 per broker"},
		{"create with queues that nobody can read", []string{"topic", "create", "unread", "--read-queues", "2"}, exitUsage, nil, "nobody could read the messages in 6 of 8 queues"},
		{"write to queues that nobody can read", []string{"topic", "update", "orders", "--write-queues", "60"}, exitUsage, nil, "nobody could read the messages in"},
		{"update to no queues", []string{"topic", "update", "orders", "-q", "0"}, exitUsage, nil, "at least one of each"},
		{"too many queues to read", []string{"topic", "update", "orders", "--read-queues", "65537"}, exitUsage, nil, "a topic can have 65536 per broker"},
		{"no queues", []string{"topic", "create", "x", "-q", "0"}, exitUsage, nil, "there must be at least one of each"},
		{"a bad permission", []string{"topic", "create", "x", "--perm", "x"}, exitUsage, nil, "want rw, r or w"},
		{"a bad attribute", []string{"topic", "create", "x", "-a", "y"}, exitUsage, nil, "--attribute y: want NAME=VALUE"},
		{"a cluster that is not there", []string{"topic", "create", "x", "-c", "Nope"}, exitFailed, nil, `no cluster is called "Nope": there is DefaultCluster`},
		{"a broker that is not there", []string{"topic", "create", "x", "-b", "nope"}, exitFailed, nil, `no broker has the name or address "nope": there are broker-a, broker-b`},
		{"list", []string{"topic", "list"}, exitOK, []string{"archive\njobs\norders\n"}, ""},
		{"list of a cluster", []string{"topic", "list", "-c", "DefaultCluster"}, exitOK, []string{"archive\njobs\norders\n"}, ""},
		{"list of no cluster", []string{"topic", "list", "-c", "Nope"}, exitFailed, nil, "no cluster is called"},
		{"list all", []string{"topic", "list", "--all"}, exitOK, []string{"TBW102\n", "SELF_TEST_TOPIC\n", "orders\n"}, ""},
		{"list with details", []string{"topic", "list", "-l"}, exitOK, []string{"archive  broker-b  2     1      r--   0 ", "orders   broker-a  3     3      rw-   0 "}, ""},
		{"describe", []string{"topic", "describe", "jobs"}, exitOK, []string{"Topic jobs: 0 messages in 8 queues", "message.type=FIFO", "Consumer groups: none"}, ""},
		{"describe what is not there", []string{"topic", "describe", "nope"}, exitFailed, nil, "the topic does not exist: create it with 'goddard topic create'"},
		{"update", []string{"topic", "update", "orders", "--queues", "5"}, exitOK,
			[]string{"orders updated at broker-a (" + a.Addr + "): 5 queues, rw\n", "broker-b"}, ""},
		{"update by trial", []string{"topic", "update", "orders", "--queues", "9", "--dry-run"}, exitOK,
			[]string{"orders would be updated at broker-a (" + a.Addr + "): 9 queues, rw\n", "broker-b"}, ""},
		{"update one broker, the rest stays", []string{"topic", "update", "orders", "--perm", "w", "-b", "broker-a"}, exitOK, []string{"broker-a (" + a.Addr + "): 5 queues, w\n"}, ""},
		{"remove an attribute", []string{"topic", "update", "jobs", "--attribute=-message.type"}, exitOK, []string{"jobs updated"}, ""},
		{"update nothing", []string{"topic", "update", "orders"}, exitUsage, nil, "nothing to change: use --queues"},
		{"update what is not there", []string{"topic", "update", "nope", "-q", "1"}, exitFailed, nil, "the topic does not exist"},
		{"update where it is not", []string{"topic", "update", "archive", "-q", "1", "-b", "broker-a"}, exitFailed, nil, "does not exist at the selected brokers"},
		{"describe as JSON", []string{"topic", "describe", "orders", "-o", "json"}, exitOK, []string{`"broker":"broker-a","cluster":"DefaultCluster","readQueues":5,"writeQueues":5,"perm":"-w-"`, `"perm":"rw-"`}, ""},
		{"delete one that is there and one that is not", []string{"topic", "delete", "archive", "nope"}, exitFailed,
			[]string{"archive deleted at broker-a", "archive deleted at broker-b"}, "topic nope: the topic does not exist"},
		{"delete", []string{"topic", "delete", "orders", "jobs"}, exitOK, []string{"orders deleted at broker-a", "jobs deleted at broker-a"}, ""},
		{"none is left", []string{"topic", "list"}, exitOK, nil, ""},
		{"delete what a broker keeps", []string{"topic", "delete", "TBW102", "--yes"}, exitFailed, nil, "conflict with system topic"},
		{"it is still in its route", []string{"topic", "describe", "TBW102"}, exitOK, []string{"Topic TBW102"}, ""},
		{"no command of that name", []string{"topic", "make", "x"}, exitUsage, nil, `unknown command "make" for "goddard topic"`},
		{"no name server there", []string{"topic", "list", "-n", "127.0.0.1:1"}, exitFailed, nil, "no name server answers at 127.0.0.1:1 (connection refused): start it"},
		{"no address at all", []string{"topic", "list", "-n", "h:x"}, exitUsage, nil, `--nameserver: name server "h:x" has no valid port`},
	} {
		got := run(t, c, "", step.args...)
		if got.code != step.code {
			t.Errorf("%s: exit %d, want %d; said %q", step.situation, got.code, step.code, got.err)
		}
		if len(step.out) == 0 && got.out != "" {
			t.Errorf("%s: printed %q, want nothing", step.situation, got.out)
		}
		for _, part := range step.out {
			if !strings.Contains(got.out, part) {
				t.Errorf("%s: printed %q, want %q in it", step.situation, got.out, part)
			}
		}
		if step.err == "" && got.err != "" || !strings.Contains(got.err, step.err) {
			t.Errorf("%s: stderr %q, want %q", step.situation, got.err, step.err)
		}
	}
}

func TestChangeThatOneBrokerMisses(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	// The name server still returns broker-b for a while: the broker was not unregistered there.
	must(t, c, "", "topic", "create", "before")
	kill(t, c, 1)
	got := run(t, c, "", "topic", "create", "half", "--timeout", "20s")
	if got.code != exitFailed || !strings.Contains(got.out, "half created at broker-a") ||
		!strings.Contains(got.err, "done at broker-a") || !strings.Contains(got.err, "broker-b") {
		t.Errorf("exit %d, printed %q, stderr %q; want a list of what was done and what was not", got.code, got.out, got.err)
	}
}

// kill stops a broker that is still registered.
func kill(t *testing.T, c *testcluster.Cluster, broker int) {
	t.Helper()
	c.Brokers[broker].Stop()
	registerGhost(t, c.NameServers[0].Addr, c.Brokers[broker].Name, c.Brokers[broker].Addr)
}

func TestGroupCommands(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	at := "broker-a (" + c.Brokers[0].Addr + ")"
	for _, step := range []struct {
		situation string
		args      []string
		code      int
		out       []string
		err       string
	}{
		{"no groups yet", []string{"group", "list"}, exitOK, nil, ""},
		{"create", []string{"group", "create", "billing", "--retry-max", "5"}, exitOK, []string{"billing created at " + at + ": at most 5 retries\n"}, "maxReconsumeTimes"},
		{"create again", []string{"group", "create", "billing"}, exitFailed, nil, "group billing already exists at broker-a"},
		{"create again if need be", []string{"group", "create", "billing", "--if-not-exists"}, exitOK, nil, ""},
		{"a bad name", []string{"group", "create", "a b"}, exitUsage, nil, "illegal characters"},
		{"too many retry queues", []string{"group", "create", "x", "--retry-queues=65537"}, exitUsage, nil, "a retry topic can have at most 65536 queues"},
		{"bad retries", []string{"group", "create", "x", "--retry-max=-1"}, exitUsage, nil, "neither can be below zero"},
		{"list", []string{"group", "list"}, exitOK, []string{"billing\n"}, ""},
		{"list all as JSON", []string{"group", "list", "--all", "-o", "json"}, exitOK, []string{`{"group":"TOOLS_CONSUMER","brokers":["broker-a"]}`}, ""},
		{"describe", []string{"group", "describe", "billing"}, exitOK, []string{"Group billing: 0 members, 0 messages behind", "broker-a  true     true       false    5        1"}, ""},
		{"describe what is not there", []string{"group", "describe", "nope"}, exitFailed, nil, "the consumer group does not exist: see 'goddard group list --all'"},
		{"and it was not created by asking", []string{"group", "list"}, exitOK, []string{"billing\n"}, ""},
		{"update by trial", []string{"group", "update", "billing", "--retry-max", "1", "--dry-run"}, exitOK, []string{"billing would be updated at " + at + ": at most 1 retry\n"}, "maxReconsumeTimes"},
		{"update", []string{"group", "update", "billing", "--enable=false", "--orderly"}, exitOK, []string{"billing updated at " + at + ": at most 5 retries, may not consume, orderly\n"}, ""},
		{"update nothing", []string{"group", "update", "billing"}, exitUsage, nil, "nothing to change: use at least one of --enable"},
		{"describe as JSON", []string{"group", "describe", "billing", "-o", "json"}, exitOK, []string{`"enabled":false,"broadcast":true,"orderly":true,"retryMax":5,"retryQueues":1`}, ""},
		{"delete", []string{"group", "delete", "billing", "nope"}, exitFailed, []string{"billing deleted at " + at}, "group nope: the consumer group does not exist"},
		{"none is left", []string{"group", "list"}, exitOK, nil, ""},
	} {
		got := run(t, c, "", step.args...)
		if got.code != step.code {
			t.Errorf("%s: exit %d, want %d; said %q", step.situation, got.code, step.code, got.err)
		}
		if len(step.out) == 0 && got.out != "" {
			t.Errorf("%s: printed %q, want nothing", step.situation, got.out)
		}
		for _, part := range step.out {
			if !strings.Contains(got.out, part) {
				t.Errorf("%s: printed %q, want %q in it", step.situation, got.out, part)
			}
		}
		if step.err == "" && got.err != "" || !strings.Contains(got.err, step.err) {
			t.Errorf("%s: stderr %q, want %q", step.situation, got.err, step.err)
		}
	}
}

func TestProduce(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	file := filepath.Join(t.TempDir(), "messages")
	if err := os.WriteFile(file, []byte("from\r\n\na\nfile"), 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, c, "", "topic", "create", "one", "-q", "1")
	for _, step := range []struct {
		situation string
		in        string
		args      []string
		code      int
		bodies    []string // in the order in which they are stored
		err       string
	}{
		{"arguments", "", []string{"hello", "you"}, exitOK, []string{"hello", "you"}, ""},
		{"standard input, with empty lines", "x\n\ny\n", nil, exitOK, []string{"x", "y"}, ""},
		{"standard input by name", "z", []string{"--file", "-"}, exitOK, []string{"z"}, ""},
		{"a file", "", []string{"--file", file}, exitOK, []string{"from", "a", "file"}, ""},
		{"the whole input", "x\ny\n", []string{"--whole"}, exitOK, []string{"x\ny\n"}, ""},
		{"three times", "", []string{"a", "b", "--count", "3"}, exitOK, []string{"a", "b", "a", "b", "a", "b"}, ""},
		{"a given queue", "", []string{"q", "--queue", "broker-a:0"}, exitOK, []string{"q"}, ""},
		{"one of three can not be sent", "", []string{"a", "", "c"}, exitFailed, []string{"a", "c"}, "message 2: send to topic one: MESSAGE_ILLEGAL (13): the body is empty"},
		{"a queue that is not there", "", []string{"q", "--queue", "broker-a:7"}, exitFailed, nil, "INVALID_PARAMETER (29)"},
		{"a queue without its broker", "", []string{"q", "--queue", "0"}, exitOK, []string{"q"}, ""},
		{"a queue number that is none", "", []string{"q", "--queue", "a:b"}, exitUsage, nil, "--queue a:b: want NUMBER or BROKER:NUMBER, see 'goddard topic describe one'"},
		{"arguments and a file", "", []string{"q", "--file", file}, exitUsage, nil, "--file cannot be used together"},
		{"a file that is not there", "", []string{"--file", file + "x"}, exitFailed, nil, "no such file"},
		{"a bad property", "", []string{"q", "--property", "x"}, exitUsage, nil, "--property x: want NAME=VALUE"},
		{"two delays", "", []string{"q", "--delay", "1s", "--delay-level", "1"}, exitUsage, nil, "cannot be used together"},
		{"no times", "", []string{"q", "--count", "0"}, exitUsage, nil, "--count=0: want at least 1"},
		{"queue and sharding key", "", []string{"q", "--queue", "broker-a:0", "--sharding-key", "k"}, exitUsage, nil, "cannot be used together"},
		{"no key in a line", "a:1\nb\n", []string{"--key-separator", ":"}, exitFailed, []string{"1"}, `message 2: message "b" has no key`},
	} {
		t.Run(step.situation, func(t *testing.T) {
			var end said
			if end = run(t, c, "", "topic", "describe", "one", "-o", "json"); end.code != exitOK {
				t.Fatal(end.err)
			}
			var before struct{ Queues []struct{ Next int64 } }
			if err := json.Unmarshal([]byte(end.out), &before); err != nil {
				t.Fatal(err)
			}
			got := run(t, c, step.in, append([]string{"produce", "one"}, step.args...)...)
			if got.code != step.code || !strings.Contains(got.err, step.err) || step.err == "" && got.err != "" {
				t.Errorf("exit %d, stderr %q; want %d, %q", got.code, got.err, step.code, step.err)
			}
			if n := strings.Count(got.out, "\n"); n != len(step.bodies) {
				t.Errorf("%d lines for %d messages: %q", n, len(step.bodies), got.out)
			}
			lines := strings.Split(must(t, c, "", "consume", "one", "-o", "json", "--from", fmt.Sprint(before.Queues[0].Next)), "\n")
			var stored []string
			for _, line := range lines[:len(lines)-1] {
				var m messagecmd.ReceivedLine
				if err := json.Unmarshal([]byte(line), &m); err != nil {
					t.Fatal(err)
				}
				stored = append(stored, *m.Body)
			}
			if diff := cmp.Diff(step.bodies, stored); diff != "" {
				t.Errorf("stored (-want +got):\n%s", diff)
			}
		})
	}
}

func TestProduceTellsWhere(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "two", "-q", "1")
	if out := must(t, c, "", "produce", "two", "a"); !strings.HasSuffix(out, "  queue broker-a:0  offset 0\n") {
		t.Errorf("printed %q", out)
	}
	var line messagecmd.SentLine
	if err := json.Unmarshal([]byte(must(t, c, "", "produce", "two", "b", "-o", "json")), &line); err != nil {
		t.Fatal(err)
	}
	if line.Topic != "two" || line.Broker != "broker-a" || line.Queue != 0 || line.Offset != 1 || len(line.ID) < 32 || line.Status != "SEND_OK" {
		t.Errorf("printed %+v", line)
	}
	if out := must(t, c, "", "produce", "two", "later", "--delay-level", "18"); !strings.HasSuffix(out, "  queue broker-a:0  delivered later\n") {
		t.Errorf("printed %q", out)
	}
	if out := must(t, c, "", "produce", "two", "c", "--quiet"); out != "" {
		t.Errorf("printed %q though it was to be quiet", out)
	}
	if got := run(t, c, "", "produce", "two", "d", "-n", "127.0.0.1:1"); got.code != exitFailed || !strings.Contains(got.err, "no name server answers at 127.0.0.1:1") {
		t.Errorf("exit %d, stderr %q", got.code, got.err)
	}
	if got := run(t, c, "", "produce"); got.code != exitUsage {
		t.Errorf("without a topic: exit %d, stderr %q", got.code, got.err)
	}
}

func TestConsume(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "news", "-q", "2")
	must(t, c, "", "produce", "news", "one", "--tag", "A", "--keys", "k1,k2", "-p", "x=y", "--queue", "broker-a:0")
	must(t, c, "", "produce", "news", "two", "--tag", "B", "--queue", "broker-a:1")
	must(t, c, "", "produce", "news", "three", "--tag", "A", "--queue", "broker-a:0", "--whole")
	for _, test := range []struct {
		situation string
		args      []string
		want      []string
	}{
		{"all of it", nil, []string{"one", "three", "two"}},
		{"a tag", []string{"--filter", "A"}, []string{"one", "three"}},
		{"two tags", []string{"--filter", "A || B"}, []string{"one", "three", "two"}},
		{"a queue", []string{"--queue", "broker-a:1"}, []string{"two"}},
		{"an offset", []string{"--from", "1"}, []string{"three"}},
		{"the end", []string{"--from", "latest"}, nil},
		{"since an hour ago", []string{"--from", "1h"}, []string{"one", "three", "two"}},
		{"since tomorrow", []string{"--from", time.Now().Add(24 * time.Hour).Format("2006-01-02T15:04:05")}, nil},
		{"since a time in milliseconds", []string{"--from", "@0"}, []string{"one", "three", "two"}},
		{"one message", []string{"--queue", "broker-a:0", "--max", "1"}, []string{"one"}},
	} {
		t.Run(test.situation, func(t *testing.T) {
			if diff := cmp.Diff(test.want, bodies(t, c, "news", test.args...)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
	text := must(t, c, "", "consume", "news", "--queue", "broker-a:0", "-m", "1")
	if !strings.HasPrefix(text, "broker-a:0@0  20") || !strings.HasSuffix(text, "  tag=A  keys=k1,k2  x=y  | one\n") {
		t.Errorf("as text: %q", text)
	}
	var line messagecmd.ReceivedLine
	if err := json.Unmarshal([]byte(must(t, c, "", "consume", "news", "-m", "1", "--queue", "broker-a:0", "-o", "json")), &line); err != nil {
		t.Fatal(err)
	}
	if line.Topic != "news" || *line.Body != "one" || line.Tag != "A" || line.Properties["x"] != "y" || !slices.Equal(line.Keys, []string{"k1", "k2"}) {
		t.Errorf("as JSON: %+v", line)
	}
}

func TestConsumeExplainsSilence(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "news")
	must(t, c, "", "produce", "news", "one", "--tag", "A")
	if got := run(t, c, "", "consume", "news", "--filter", "a"); got.code != exitOK || got.err != "no message matches the filter a\n" {
		t.Errorf("a filter that matches nothing: exit %d, said %q", got.code, got.err)
	}
	must(t, c, "", "consume", "news", "--group", "g", "--from", "beginning", "--max", "1")
	must(t, c, "", "produce", "news", "two")
	if got := run(t, c, "", "consume", "news", "--group", "g", "--from", "beginning", "--max", "1"); !strings.Contains(got.err, "--from is ignored") {
		t.Errorf("--from without effect: exit %d, said %q", got.code, got.err)
	}
}

func TestConsumeRefusesWhatItCanNotDo(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "news")
	must(t, c, "", "produce", "news", "one")
	must(t, c, "", "config", "set", "enablePropertyFilter=false")
	for _, test := range []struct {
		situation string
		args      []string
		code      int
		err       string
	}{
		{"no such topic", []string{"nope"}, exitFailed, "the topic does not exist: create it with 'goddard topic create'"},
		{"a bad begin", []string{"news", "--from", "yesterday"}, exitUsage, "--from yesterday: want beginning, latest, an offset"},
		{"an offset below zero", []string{"news", "--from=-1"}, exitUsage, "cannot be negative"},
		{"a bad time", []string{"news", "--from", "@x"}, exitUsage, "milliseconds"},
		{"a bad limit", []string{"news", "--max=-1"}, exitUsage, "--max=-1"},
		{"a bad queue", []string{"news", "--queue", "x"}, exitUsage, "want NUMBER or BROKER:NUMBER"},
		{"two filters", []string{"news", "--filter", "A", "--sql", "a>1"}, exitUsage, "cannot be used together"},
		{"a broker without SQL92", []string{"news", "--sql", "a > 1"}, exitFailed, "set enablePropertyFilter=true on the broker"},
		{"a filter of nothing", []string{"news", "--filter", "||"}, exitUsage, "want a tag"},
		{"queue and group", []string{"news", "--group", "g", "--queue", "broker-a:0"}, exitUsage, "--queue and --group cannot be used together"},
		{"a bad group", []string{"news", "--group", "a b"}, exitUsage, "illegal characters"},
		{"a bad format", []string{"news", "-o", "xml"}, exitUsage, "want text or json or body"},
		{"two topics", []string{"news", "more"}, exitUsage, `unexpected argument "more"`},
	} {
		t.Run(test.situation, func(t *testing.T) {
			got := run(t, c, "", append([]string{"consume"}, test.args...)...)
			if got.code != test.code || !strings.Contains(got.err, test.err) {
				t.Errorf("exit %d, stderr %q; want %d, %q", got.code, got.err, test.code, test.err)
			}
		})
	}
}

// output is what a running command printed so far.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

func (o *output) await(t *testing.T, part string) {
	t.Helper()
	if !testrun.Poll(testrun.Patience, func() bool { return strings.Contains(o.String(), part) }) {
		t.Fatalf("%q was not printed; printed was %q", part, o.String())
	}
}

func TestConsumeFollowsUntilInterrupted(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "live", "-q", "1")
	must(t, c, "", "produce", "live", "before")
	for _, test := range []struct {
		situation string
		args      []string
	}{
		{"as a reader", []string{"--from", "beginning", "--follow"}},
		{"as a member of a group", []string{"--from", "beginning", "--group", "G"}},
	} {
		t.Run(test.situation, func(t *testing.T) {
			ctx, interrupt := context.WithCancel(t.Context())
			var out, errOut output
			exit := make(chan int, 1)
			args := append([]string{"consume", "live", "-n", c.NameServerText(), "-o", "body"}, test.args...)
			go func() { exit <- cli.Run(ctx, args, strings.NewReader(""), &out, &errOut) }()
			out.await(t, "before\n")
			must(t, c, "", "produce", "live", "now "+test.args[2])
			out.await(t, "now "+test.args[2]+"\n")
			interrupt()
			if code := <-exit; code != exitOK || errOut.String() != "" {
				t.Errorf("exit %d, stderr %q", code, errOut.String())
			}
		})
	}
	if got := run(t, c, "", "group", "describe", "G"); !strings.Contains(got.out, " 0 messages behind") {
		t.Errorf("the group's progress: %q %q", got.out, got.err)
	}
}

func TestConsumeAsMemberStopsAfterItsMessages(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "some", "-q", "1")
	must(t, c, "", "produce", "some", "a", "b", "c", "d")
	first := must(t, c, "", "consume", "some", "--group", "G", "--from", "beginning", "--max", "3", "-o", "body")
	second := must(t, c, "", "consume", "some", "--group", "G", "--max", "1", "-o", "body")
	if first != "a\nb\nc\n" || second != "d\n" {
		t.Errorf("printed %q and then %q", first, second)
	}
}

// runWords runs a command line in this process, and returns both outputs.
func runWords(t *testing.T, args ...string) (code int, output string) {
	var out lockedBuffer
	return cli.Run(t.Context(), args, new(bytes.Buffer), &out, &out), out.String()
}
