// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun" // for the level of the disk
)

// timeout limits how long a test waits for anything.
const timeout = 60 * time.Second

// server is a running goddard server with its console.
type server struct {
	url, nameServer string
	password        string // of the user admin
	process         *os.Process
}

// binary returns the path of the program: E2E_BINARY, by default bin/goddard.
func binary() string { return cmp.Or(os.Getenv("E2E_BINARY"), "../../bin/goddard") }

// goddard returns the command for a server or broker.
func goddard(args ...string) *exec.Cmd {
	return exec.Command(binary(), args...)
}

// startServer runs goddard server until the test ends. prepare, if set, can add files to the data
// directory. args are further arguments.
func startServer(t testing.TB, prepare func(data string), args ...string) *server {
	t.Helper()
	data := t.TempDir()
	if prepare != nil {
		prepare(data)
	}
	if !slices.Contains(args, "--mirror") { // a mirror takes the names of its source
		args = append([]string{"--set", "brokerName=broker-a"}, args...)
	}
	cmd := goddard(append([]string{"server", "--data", data, "--nameserver-listen", "127.0.0.1:0", "--broker-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0",
		"--grpc-listen", "127.0.0.1:0", "--set", "enablePropertyFilter=true", "--set", "traceTopicEnable=true", "--set", "transactionCheckInterval=600000"}, args...)...)
	var log bytes.Buffer
	cmd.Stderr = &log
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v: run 'make build' first", err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("the server logged:\n%s", log.String())
		}
	})
	s := &server{process: cmd.Process}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		name, value, _ := strings.Cut(strings.TrimSpace(lines.Text()), "  ")
		switch value = strings.TrimSpace(value); name {
		case "name server":
			s.nameServer = value
		case "console":
			s.url = value
		case "console login":
			s.password = testrun.FirstPassword(vfs.OS, value)
		case "data":
			go func() { _, _ = io.Copy(io.Discard, out) }()
			if s.url == "" || s.password == "" {
				t.Fatal("the server has not printed the address and the password of its console")
			}
			return s
		}
	}
	t.Fatalf("the server did not start:\n%s", log.String())
	return nil
}

// call sends a request to the API. A status other than 200 is an error with the text of the response.
func (s *server) call(method, path string, body, result any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	req, err := http.NewRequest(method, s.url+"/api/v1"+path, bytes.NewReader(data))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.SetBasicAuth("admin", s.password)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if data, err = io.ReadAll(resp.Body); err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, data)
	}
	if result == nil {
		return nil
	}
	reflect.ValueOf(result).Elem().SetZero() // omitted fields must not keep the values of an earlier response
	return json.Unmarshal(data, result)
}

// object is the body of a request.
type object = map[string]any

// must is call for a request that has to succeed.
func (s *server) must(t *testing.T, method, path string, body, result any) {
	t.Helper()
	if err := s.call(method, path, body, result); err != nil {
		t.Fatal(err)
	}
}

// startBroker runs a further broker until the test ends.
func (s *server) startBroker(t *testing.T, args ...string) *os.Process {
	t.Helper()
	cmd := goddard(append([]string{"broker", "--data", t.TempDir(), "--broker-listen", "127.0.0.1:0", "--http-listen", "", "-n", s.nameServer}, args...)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return cmd.Process
}

// reasons are the errors of the consumer whose messages become dead letters.
var reasons = []string{
	"template order-shipped: variable customer.firstName is missing", "SMTP: 550 mailbox unavailable", "SMTP: 550 mailbox unavailable",
	"connect to mail.internal:587: connection refused", "template order-shipped: variable customer.firstName is missing",
}

// fill creates topics, consumer groups and messages as a shop would have them: a group that is behind, 500 dead letters, timed
// messages and a pending transaction. Traffic continues until the test ends.
func (s *server) fill(t testing.TB) {
	t.Helper()
	servers := client.NameServers(s.nameServer)
	fatal := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, topic := range []string{"orders", "payments", "shipments", "notifications", "invoices", "inventory-changes", "reminders"} {
		fatal(s.call("POST", "/topics", map[string]any{"name": topic, "queues": 8}, nil))
	}
	producer, err := client.NewProducer(servers, client.ProducerGroup("shop"), client.Trace(""))
	fatal(err)
	t.Cleanup(func() { _ = producer.Close() })
	send := func(topic, tag string, n int) error {
		m := &client.Message{Topic: topic, Tag: tag, Keys: []string{fmt.Sprint(n)}, Properties: map[string]string{"region": []string{"eu", "us"}[n%2]}, Body: fmt.Appendf(nil,
			`{"orderId":%d,"customer":{"id":%d,"country":"%s"},"items":[{"sku":"A-%d","quantity":%d}],"total":%d.90}`, n, 1000+n%77, []string{"DE", "FR", "CN", "US"}[n%4], n%13, 1+n%3, 20+n%180)}
		_, err := producer.Send(t.Context(), m)
		return err
	}
	consume := func(group, topic string, concurrency int, h client.Handler) {
		c, err := client.NewConsumer(group, servers, client.Concurrency(concurrency), client.StartAt(client.Beginning()), client.Trace(""), client.Subscribe(topic, client.Tags("*"), h))
		fatal(err)
		fatal(c.Start(t.Context()))
		t.Cleanup(func() { _ = c.Close() })
	}
	quick := func(_ context.Context, _ *client.Received) error { return nil }
	consume("mailer", "notifications", 20, func(_ context.Context, m *client.Received) error {
		return client.DeadLetter(errors.New(reasons[int(m.Offset)%len(reasons)]))
	})
	for i := range 500 {
		fatal(send("notifications", "shipped", 3000+i))
	}
	for end := time.Now().Add(timeout); ; time.Sleep(50 * time.Millisecond) {
		var letters struct{ Count int }
		if err := s.call("GET", "/dead-letters/mailer", nil, &letters); err == nil && letters.Count == 500 {
			break
		} else if time.Now().After(end) {
			t.Fatalf("%d dead letters, want 500 (%v)", letters.Count, err)
		}
	}
	consume("billing", "orders", 20, quick)
	consume("warehouse", "shipments", 20, quick)
	consume("fraud-check", "payments", 20, quick)
	slow := make(chan struct{})
	t.Cleanup(func() { close(slow) })
	consume("analytics", "orders", 1, func(ctx context.Context, _ *client.Received) error {
		select {
		case <-slow:
		case <-ctx.Done():
		case <-time.After(300 * time.Millisecond):
		}
		return nil
	})
	for i := range 2000 {
		fatal(send("orders", []string{"new", "paid"}[i%2], 4000+i))
	}
	for i := range 40 {
		_, err := producer.Send(t.Context(), &client.Message{Topic: "reminders", Keys: []string{fmt.Sprintf("cart-%d", 800+i)}, Body: []byte("Your cart is waiting"), Delivery: client.After(time.Duration(30+i*17) * time.Minute)})
		fatal(err)
	}
	undecided, err := client.NewProducer(servers, client.ProducerGroup("checkout"), client.CheckTransaction(
		func(context.Context, *client.Received) (bool, error) { return false, client.ErrUndecided }))
	fatal(err)
	t.Cleanup(func() { _ = undecided.Close() })
	for i := range 3 {
		_, err := undecided.SendInTransaction(t.Context(), &client.Message{Topic: "payments", Keys: []string{fmt.Sprint(9000 + i)}, Body: []byte(`{"amount":49.90}`)},
			func(context.Context) error { return client.ErrUndecided })
		if err != nil && !errors.Is(err, client.ErrUndecided) {
			t.Fatal(err)
		}
	}
	var traffic sync.WaitGroup
	stop := make(chan struct{})
	for topic, pause := range map[string]time.Duration{"orders": 25 * time.Millisecond, "payments": 40 * time.Millisecond, "shipments": 60 * time.Millisecond, "inventory-changes": 100 * time.Millisecond} {
		traffic.Go(func() {
			for n := 10_000; ; n++ {
				select {
				case <-stop:
					return
				case <-time.After(pause):
					_ = send(topic, "new", n)
				}
			}
		})
	}
	t.Cleanup(func() { close(stop); traffic.Wait() })
}

// writeHistory adds statistics of two weeks to a data directory, so that the charts of screenshots are not empty.
func writeHistory(t testing.TB, data string) {
	t.Helper()
	cmd := exec.Command("go", "test", "-count=1", "-run", "^TestWriteExampleHistory$", "./internal/console/watch")
	cmd.Dir = filepath.Join("..", "..")
	cmd.Env = append(os.Environ(), "CONSOLE_HISTORY="+filepath.Join(data, "console"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}
