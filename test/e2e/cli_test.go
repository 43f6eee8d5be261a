// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// runResult is the exit code and the output of a command.
type runResult struct {
	code     int
	out, err string
}

// run runs goddard with the given standard input and waits until it exits.
func run(t testing.TB, in string, args ...string) runResult {
	t.Helper()
	var stdout, stderr lockedBuffer
	e, err := launch(t, nil, append([]string{goddard(t)}, args...), strings.NewReader(in), &stdout, &stderr)
	if err != nil {
		t.Fatalf("goddard %s: %v", strings.Join(args, " "), err)
	}
	if !e.wait() {
		_ = e.signal(syscall.SIGKILL)
		t.Fatalf("goddard %s does not exit: %s%s", strings.Join(args, " "), stdout.String(), stderr.String())
	}
	if crashed.MatchString(stderr.String()) {
		t.Errorf("goddard %s crashed: %s", strings.Join(args, " "), stderr.String())
	}
	return runResult{e.code, stdout.String(), stderr.String()}
}

// mustRun runs goddard like run and returns its standard output. The test fails if the exit code is not 0.
func mustRun(t testing.TB, in string, args ...string) string {
	t.Helper()
	r := run(t, in, args...)
	if r.code != 0 {
		t.Fatalf("goddard %s: exit code %d: %s", strings.Join(args, " "), r.code, r.err)
	}
	return r.out
}

// consumed is a line of output of consume --output json.
type consumed struct {
	Topic      string
	Broker     string
	Queue      int32
	Offset     int64
	ID         string
	Tag        string
	Keys       []string
	Properties map[string]string
	Body       string
	BodyBase64 []byte
}

func parseConsumed(t testing.TB, out string) []consumed {
	t.Helper()
	var all []consumed
	for line := range strings.Lines(out) {
		var m consumed
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			t.Fatalf("line %q: %v", line, err)
		}
		all = append(all, m)
	}
	return all
}

func bodiesOf(messages []consumed) []string {
	var texts []string
	for _, m := range messages {
		texts = append(texts, m.Body)
	}
	slices.Sort(texts)
	return texts
}

// Topics and groups are created, listed and deleted. Messages from arguments, standard input and files are consumed as
// JSON lines.
func TestCommandsAgainstAServer(t *testing.T) {
	t.Parallel()
	s := start(t, setup{command: "server"})
	at := []string{"-n", s.nameServer}
	with := func(args ...string) []string { return append(args, at...) }

	mustRun(t, "", with("topic", "create", "orders", "--queues", "3")...)
	mustRun(t, "", with("topic", "create", "invoices", "logs")...)
	if got := strings.Fields(mustRun(t, "", with("topic", "list")...)); !slices.Equal(got, []string{"invoices", "logs", "orders"}) {
		t.Errorf("topic list prints %q", got)
	}
	if code, route := dial(t, s.nameServer).route("orders"); code != 0 || route.QueueDatas[0].WriteQueueNums != 3 {
		t.Errorf("the route of the topic is %d %+v", code, route)
	}

	file := filepath.Join(t.TempDir(), "lines.txt")
	if err := os.WriteFile(file, []byte("file 1\nfile 2\r\n\nlast line without an end"), 0o600); err != nil {
		t.Fatal(err)
	}
	mustRun(t, "", with("produce", "orders", "argument 1", "argument two", "--tag", "arg", "--keys", "k1,k2", "--property", "region=eu", "--property", "note=a=b")...)
	mustRun(t, "in 1\nin 2 鍵 \U0001F511\n", with("produce", "orders", "--tag", "in")...)
	mustRun(t, "", with("produce", "orders", "--tag", "file", "--file", file)...)
	mustRun(t, "line 1\nline 2\n", with("produce", "invoices", "--whole")...)
	mustRun(t, "k:v\n", with("produce", "invoices", "--key-separator", ":", "--queue", brokerName+":0")...)

	all := parseConsumed(t, mustRun(t, "", with("consume", "orders", "--from", "beginning", "--max", "100", "--output", "json")...))
	want := []string{"argument 1", "argument two", "file 1", "file 2", "in 1", "in 2 鍵 \U0001F511", "last line without an end"}
	if got := bodiesOf(all); !slices.Equal(got, want) {
		t.Errorf("consumed %q, want %q", got, want)
	}
	positions := map[string]bool{}
	for _, m := range all {
		positions[fmt.Sprint(m.Queue, m.Offset)] = true
		if m.Topic != "orders" || m.Broker != brokerName || m.ID == "" {
			t.Errorf("wrong topic, broker or ID in %+v", m)
		}
		if m.Tag == "arg" && (!slices.Equal(m.Keys, []string{"k1", "k2"}) || m.Properties["region"] != "eu" || m.Properties["note"] != "a=b") {
			t.Errorf("wrong keys or properties in %+v", m)
		}
	}
	if len(positions) != len(all) {
		t.Errorf("%d messages have %d different offsets", len(all), len(positions))
	}
	if got := parseConsumed(t, mustRun(t, "", with("consume", "orders", "--from", "beginning", "--max", "2", "--output", "json")...)); len(got) != 2 {
		t.Errorf("--max 2 prints %d messages", len(got))
	}
	got := bodiesOf(parseConsumed(t, mustRun(t, "", with("consume", "orders", "--from", "beginning", "--filter", "in || arg", "--output", "json")...)))
	if want := []string{"argument 1", "argument two", "in 1", "in 2 鍵 \U0001F511"}; !slices.Equal(got, want) {
		t.Errorf("filtered: %q, want %q", got, want)
	}
	if got := bodiesOf(parseConsumed(t, mustRun(t, "", with("consume", "invoices", "--from", "beginning", "-o", "json")...))); !slices.Equal(got, []string{"line 1\nline 2\n", "v"}) {
		t.Errorf("consumed %q", got)
	}
	w := dial(t, s.broker)
	testrun.Eventually(t, "messages are found by key", func() bool {
		return len(w.query("invoices", "k", 9)) == 1 && len(w.query("orders", "k2", 9)) == 2
	})

	mustRun(t, "", with("topic", "delete", "logs", "--yes")...)
	if got := strings.Fields(mustRun(t, "", with("topic", "list")...)); !slices.Equal(got, []string{"invoices", "orders"}) {
		t.Errorf("after deleting one topic list prints %q", got)
	}
	if _, there := w.topics()["logs"]; there {
		t.Error("the broker still has the topic")
	}

	mustRun(t, "", with("group", "create", "billing")...)
	if out := mustRun(t, "", with("group", "list")...); !strings.Contains(out, "billing") {
		t.Errorf("group list prints %q", out)
	}
	mustRun(t, "", with("group", "delete", "billing", "--yes")...)
	if out := mustRun(t, "", with("group", "list")...); strings.Contains(out, "billing") {
		t.Errorf("after deleting it group list prints %q", out)
	}
}

// Timed messages are listed, cancelled and delivered, also after a restart of the server. The load generator commits all of its
// transactions.
func TestTimersAndTransactionsByCommand(t *testing.T) {
	t.Parallel()
	s := start(t, setup{command: "server"})
	with := func(args ...string) []string { return append(args, "-n", s.nameServer) }
	mustRun(t, "", with("topic", "create", "reminders", "--queues", "1")...)
	mustRun(t, "", with("produce", "reminders", "cancelled", "--keys", "k", "--delay", "1h")...)
	mustRun(t, "", with("produce", "reminders", "delivered", "--delay", "1s")...)
	if out := mustRun(t, "", with("timer", "cancel", "--topic", "reminders", "--from", "30m", "--yes")...); strings.Count(out, "cancelled") != 1 {
		t.Errorf("timer cancel prints %q", out)
	}
	var result struct {
		Lost    int
		Latency struct{ Count int }
		Failed  map[string]int
	}
	testrun.Eventually(t, "bench produce measures a request", func() bool { // On a busy machine, a run can end before it has connected.
		r := mustRun(t, "", with("bench", "produce", "--transactions", "--connections", "1", "--depth", "4", "--duration", "100ms", "--warm-up", "0", "--progress", "0", "-o", "json")...)
		if err := json.Unmarshal([]byte(r), &result); err != nil || result.Lost > 0 || result.Failed != nil {
			t.Fatalf("bench produce prints %s, %v", r, err)
		}
		return result.Latency.Count > 0
	})
	if out := mustRun(t, "", with("transaction", "list")...); out != "" {
		t.Errorf("transactions are pending: %s", out)
	}
	s.restart()
	testrun.Eventually(t, "the message is delivered", func() bool {
		return mustRun(t, "", with("consume", "reminders", "--from", "beginning", "-o", "body")...) == "delivered\n"
	})
	if out := mustRun(t, "", with("timer", "list")...); out != "" {
		t.Errorf("timed messages are waiting: %s", out)
	}
}

// A consumer group continues at its committed offset, also after a restart of the server.
func TestConsumeInAGroupContinuesAfterRestart(t *testing.T) {
	t.Parallel()
	s := start(t, setup{command: "server"})
	mustRun(t, "", "topic", "create", "work", "-q", "1", "-n", s.nameServer)
	mustRun(t, "1\n2\n3\n4\n5\n", "produce", "work", "-n", s.nameServer)
	consume := func(n string) []string {
		t.Helper()
		return bodiesOf(parseConsumed(t, mustRun(t, "", "consume", "work", "--group", "workers", "--from", "beginning", "--max", n, "-o", "json", "-n", s.nameServer)))
	}
	if got := consume("2"); !slices.Equal(got, []string{"1", "2"}) {
		t.Fatalf("first run: got %q, want 1 and 2", got)
	}
	s.restart()
	if got := consume("2"); !slices.Equal(got, []string{"3", "4"}) {
		t.Fatalf("second run, after a restart: got %q, want 3 and 4", got)
	}
	if got := consume("1"); !slices.Equal(got, []string{"5"}) {
		t.Fatalf("third run: got %q, want 5", got)
	}
}

// consume --follow prints each message when it arrives, and exits with code 0 after SIGINT.
func TestConsumeFollow(t *testing.T) {
	t.Parallel()
	s := start(t, setup{command: "server"})
	mustRun(t, "", "topic", "create", "followed", "-n", s.nameServer)
	mustRun(t, "", "produce", "followed", "before", "-n", s.nameServer)
	cmd := exec.Command(goddard(t), "consume", "followed", "--follow", "--from", "beginning", "-o", "body", "-n", s.nameServer)
	cmd.Env, cmd.SysProcAttr = environ(), killWithParent()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := make(chan string)
	go func() {
		defer close(lines)
		for scanner := bufio.NewScanner(out); scanner.Scan(); {
			lines <- scanner.Text()
		}
	}()
	stop := time.AfterFunc(maxWait, func() { _ = cmd.Process.Kill() })
	defer stop.Stop()
	next := func(want string) {
		t.Helper()
		if line, ok := <-lines; !ok || line != want {
			t.Fatalf("printed %q, want %q", line, want)
		}
	}
	next("before")
	for i := range 10 {
		body := fmt.Sprint("message ", i)
		mustRun(t, "", "produce", "followed", body, "-n", s.nameServer)
		next(body)
	}
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	for line := range lines {
		t.Errorf("printed %q after SIGINT", line)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("after SIGINT: %v", err)
	}
}

// Commands that cannot succeed exit with the right code and a short message that names the cause.
func TestInvalidCommands(t *testing.T) {
	t.Parallel()
	s := start(t, setup{command: "server"})
	mustRun(t, "", "topic", "create", "there", "-n", s.nameServer)
	unreachable := address(freePort(t))
	const failed, usage = 1, 2
	for _, row := range []struct {
		args  []string
		code  int
		words []string // in the message on standard error
	}{
		{[]string{"topic", "create", "there", "-n", s.nameServer}, failed, []string{"there"}},
		{[]string{"topic", "create", "bad name", "-n", s.nameServer}, failed, []string{"bad name"}},
		{[]string{"topic", "create", strings.Repeat("x", 128), "-n", s.nameServer}, failed, []string{"127"}},
		{[]string{"topic", "create", "new", "--queues", "-1", "-n", s.nameServer}, failed, []string{"queues"}},
		{[]string{"topic", "create", "new", "--cluster", "nowhere", "-n", s.nameServer}, failed, []string{"nowhere", "DefaultCluster"}},
		{[]string{"topic", "delete", "nowhere", "-n", s.nameServer}, failed, []string{"nowhere"}},
		{[]string{"topic", "list", "-n", unreachable}, failed, []string{unreachable}},
		{[]string{"topic", "list", "-n", "no-port"}, failed, []string{"no-port"}},
		{[]string{"produce", "there", "m", "-n", unreachable}, failed, []string{unreachable}},
		{[]string{"produce", "bad topic", "m", "-n", s.nameServer}, failed, []string{"bad topic"}},
		{[]string{"produce", "there", "m", "--property", "novalue", "-n", s.nameServer}, failed, []string{"novalue", "NAME=VALUE"}},
		{[]string{"produce", "there", "m", "--queue", brokerName + ":99", "-n", s.nameServer}, failed, []string{"99"}},
		{[]string{"produce", "there", "--file", "/no/such/file", "-n", s.nameServer}, failed, []string{"/no/such/file"}},
		{[]string{"consume", "nowhere", "-n", s.nameServer}, failed, []string{"nowhere"}},
		{[]string{"consume", "there", "-n", unreachable}, failed, []string{unreachable}},
		{[]string{"consume", "there", "-n", unreachable, "--sql", "foo(a) = 5"}, failed, []string{"foo(a) = 5", "column 4", "functions are not supported"}},
		{[]string{"consume", "there", "-n", unreachable, "--group", "g", "--filter", "a | b"}, failed, []string{"a | b", "column 3"}},
		{[]string{"consume", "there", "--from", "yesterday-ish", "-n", s.nameServer}, failed, []string{"yesterday-ish"}},
		{[]string{"topic", "create"}, usage, []string{"topic"}},
		{[]string{"consume", "there", "--output", "xml"}, usage, []string{"xml", "json"}},
		{[]string{"produce", "there", "--no-such-flag"}, usage, []string{"--no-such-flag"}},
		{[]string{"no-such-command"}, usage, []string{"no-such-command"}},
	} {
		t.Run(strings.Join(row.args[:min(4, len(row.args))], " "), func(t *testing.T) {
			began := time.Now()
			r := run(t, "", row.args...)
			if r.code == 0 || row.code == usage && r.code != usage {
				t.Errorf("exit code %d, want %d: %s", r.code, row.code, r.err)
			}
			for _, word := range row.words {
				if !strings.Contains(r.err, word) {
					t.Errorf("the message does not contain %q: %s", word, r.err)
				}
			}
			if n := strings.Count(strings.TrimSpace(r.err), "\n"); n > 2 {
				t.Errorf("the message has %d lines: %s", n+1, r.err)
			}
			if took := time.Since(began); took > maxWait/2 {
				t.Errorf("it took %v", took)
			}
		})
	}
	if _, there := dial(t, s.broker).topics()["new"]; there {
		t.Error("a refused command created a topic")
	}
}

// A server that cannot start exits with an error that names the cause, and does not affect the server that is running.
func TestServersThatCannotStart(t *testing.T) {
	t.Parallel()
	s := start(t, setup{command: "server"})
	dial(t, s.broker).send(outgoing{topic: "undisturbed", body: []byte("m")})
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dir := t.TempDir()
	file := filepath.Join(dir, "a-file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	settings := filepath.Join(dir, "broker.conf")
	if err := os.WriteFile(settings, []byte("brokerName=broker-a\nflushDiskTyp=ASYNC_FLUSH\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	any := func(args ...string) []string {
		return append(args, "--http-listen", "127.0.0.1:0", "--ha-listen", "127.0.0.1:0")
	}
	broker := func(args ...string) []string {
		return any(append([]string{"broker", "--broker-listen", "127.0.0.1:0"}, args...)...)
	}
	for _, row := range []struct {
		name  string
		args  []string
		words []string
	}{
		{"broker port in use", any("broker", "--data", filepath.Join(dir, "1"), "--broker-listen", s.broker), []string{s.broker, "in use", "--broker-listen"}},
		{"name server port in use", []string{"nameserver", "--data", filepath.Join(dir, "2"), "--http-listen", "127.0.0.1:0", "--nameserver-listen", s.nameServer}, []string{s.nameServer, "in use", "--nameserver-listen"}},
		{"HTTP port in use", []string{"broker", "--data", filepath.Join(dir, "3"), "--broker-listen", "127.0.0.1:0", "--http-listen", taken.Addr().String()}, []string{taken.Addr().String(), "in use", "--http-listen"}},
		{"data directory in use", broker("--data", s.data), []string{s.data}},
		{"data directory of a name server in use", []string{"nameserver", "--data", s.data, "--http-listen", "127.0.0.1:0", "--nameserver-listen", "127.0.0.1:0"}, []string{filepath.Join(s.data, "namesrv"), "another name server", "--data"}},
		{"data directory is a file", broker("--data", file), []string{file}},
		{"data directory below a file", broker("--data", filepath.Join(file, "below")), []string{file}},
		{"no port", any("broker", "--data", dir, "--broker-listen", "127.0.0.1"), []string{"127.0.0.1", "HOST:PORT"}},
		{"port out of range", any("broker", "--data", dir, "--broker-listen", "127.0.0.1:70000"), []string{"70000"}},
		{"no such key", broker("--data", dir, "--set", "flushDiskTyp=ASYNC_FLUSH"), []string{"flushDiskTyp", "flushDiskType"}},
		{"no such value", broker("--data", dir, "--set", "flushDiskType=SOMETIMES"), []string{"flushDiskType", "SOMETIMES", "ASYNC_FLUSH"}},
		{"not a number", broker("--data", dir, "--set", "mappedFileSizeCommitLog=big"), []string{"mappedFileSizeCommitLog", "big"}},
		{"too small", broker("--data", dir, "--set", "mappedFileSizeCommitLog=1"), []string{"mappedFileSizeCommitLog"}},
		{"no such key in a file", broker("--data", dir, "-c", settings), []string{"broker.conf", "flushDiskTyp", "flushDiskType"}},
		{"no such file", broker("--data", dir, "-c", filepath.Join(dir, "none.conf")), []string{"none.conf"}},
	} {
		t.Run(row.name, func(t *testing.T) {
			r := run(t, "", row.args...)
			if r.code == 0 {
				t.Errorf("exit code 0: %s", r.err)
			}
			last := lastLine(r.err)
			if strings.HasPrefix(last, "See ") {
				last = lastLine(strings.TrimSuffix(strings.TrimSpace(r.err), last))
			}
			for _, word := range row.words {
				if !strings.Contains(last, word) {
					t.Errorf("the last line does not contain %q: %s", word, r.err)
				}
			}
		})
	}
	w := dial(t, s.broker)
	w.send(outgoing{topic: "undisturbed", body: []byte("m")})
	s.killAndRestart()
	if n := dial(t, s.broker).maxOffset("undisturbed", 0); n != 2 {
		t.Errorf("the running server has %d messages, want 2", n)
	}
}

func lastLine(text string) string {
	text = strings.TrimSpace(text)
	return text[strings.LastIndexByte(text, '\n')+1:]
}

// An idle server uses little memory and starts quickly.
func TestIdleServerResources(t *testing.T) {
	t.Parallel()
	s := prepare(t, setup{command: "server"})
	s.env = []string{"GOGC=", "GOMEMLIMIT=", "GOMAXPROCS=2"} // the memory of the runtime depends on them
	s.startReady()
	all, heap := s.rss(), s.memory("RssAnon") // the difference is pages of the binary
	t.Logf("%d KiB resident, %d KiB of them anonymous", all>>10, heap>>10)
	if heap > 16<<20 {
		t.Error("want at most 16 MiB of anonymous memory")
	}
	testrun.Eventually(t, "a start within 2 s", func() bool { // 0.1 s if the machine is not busy
		s.stop()
		began := time.Now()
		s.startReady()
		return time.Since(began) < 2*time.Second
	})
}
