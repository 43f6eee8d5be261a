// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package conformance

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// The old master needs up to 3 s to write down that a transaction has ended, see TestPendingMessagesMoveBetweenServers.
var migrationSettings = []string{"transactionTimeOut=8000", "transactionCheckInterval=5000", "mappedFileSizeCommitLog=16777216", "recallMessageEnable=true"}

// A group moves from a Java broker to Goddard, as described in docs/rocketmq/migration.md. Clients send and consume all the time, and there are pending
// transactions and timed messages. No send fails.
func TestLiveMigration(t *testing.T) {
	rig.Long(t)
	java := rig.StartJava(t, migrationSettings...)
	ns := java.NameServer()
	clients := startClients(t, ns)
	clients.more(t, "with the Java client")
	stop := clients.startGo(t, ns)
	clients.more(t, "before the migration")
	before := len(clients.failures())

	goddard := rig.StartBroker(t, ns, append(migrationSettings, "brokerRole=SLAVE", "brokerId=1")...)
	pending, settled := newMovingMessages(t), clients.snapshot()
	pending.send(t, java) // takes longer than consumers need to commit their offsets
	began := time.Now()
	t.Log(rig.Goddard(t, "broker", "promote", "broker-a", "-n", ns))
	ended := time.Now()
	pending.twice = func(due time.Time) bool { return due.After(began.Add(-2*time.Second)) && due.Before(ended) }
	t.Log("promoted at", ended.Format(failureTime))
	java.KillBroker() // with timed messages that are due, it would take minutes to stop
	clients.more(t, "with Goddard")
	stop()
	for _, failure := range clients.failures()[before:] {
		t.Error("a send failed at", failure)
	}
	pending.check(t, goddard)
	clients.consumedAll(t, settled)
}

// A group moves from Goddard to a Java broker, as described in docs/rocketmq/migration.md. Sends fail until clients know the address of the Java broker.
func TestMigrationBack(t *testing.T) {
	java := rig.StartJava(t, migrationSettings...)
	ns := java.NameServer()
	java.KillBroker()
	within(t, "the name server removes the Java broker", func() bool { ok, err := rig.HasRoute(t.Context(), ns, "DefaultCluster"); return err == nil && !ok })
	goddard := rig.StartBroker(t, ns, migrationSettings...)
	clients := startClients(t, ns)
	clients.more(t, "with Goddard")

	// A slave on the machine of the Java broker copies the messages. The Java broker opens its directory.
	copied := rig.StartBroker(t, ns, append(migrationSettings, "brokerRole=SLAVE", "brokerId=1")...)
	rig.Goddard(t, "config", "set", "brokerRole=SYNC_MASTER", "--broker", goddard.Broker(), "-n", ns)
	settled := clients.snapshot()
	clients.confirmed(t)
	for _, s := range []rig.Server{goddard, copied} {
		if err := s.StopBroker(); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.RemoveAll(java.Store()); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(copied.Store(), java.Store()); err != nil {
		t.Fatal(err)
	}
	if err := java.StartBroker(); err != nil {
		t.Fatal(err)
	}
	clients.more(t, "with the Java broker")
	failed := len(clients.failures())
	clients.more(t, "with the Java broker again")
	if later := clients.failures()[failed:]; len(later) > 0 {
		t.Errorf("sends failed after the client had found the Java broker: %v", later)
	}
	clients.consumedAll(t, settled)
}

// startClients starts a Java producer and a Java consumer.
func startClients(t *testing.T, ns string) *migrationClients {
	t.Helper()
	within(t, "a broker is registered", func() bool { ok, _ := rig.HasRoute(t.Context(), ns, "DefaultCluster"); return ok })
	rig.Goddard(t, "topic", "create", "Migrated", "-n", ns, "--queues", "4")
	c := &migrationClients{acked: map[string]bool{}, consumed: map[string]int{}}
	c.start(t, ns, "worker", "Migrated", "MigratedGroup", "concurrent", "none", "16")
	c.producer = c.start(t, ns, "load", "Migrated", "m", "0", "5", "0", "1000")
	return c
}

// consumedAll stops the producer and waits until all acknowledged messages are consumed. Those whose offsets were committed must not be
// consumed again.
func (c *migrationClients) consumedAll(t *testing.T, committed map[string]int) {
	t.Helper()
	_ = c.producer.Close()
	within(t, "all acknowledged messages are consumed", func() bool { return len(c.missing()) == 0 })
	c.notAgain(t, committed)
}

// migrationClients collects what the clients report. For the Java clients, see Worker.java and Load.java.
type migrationClients struct {
	producer io.Closer // the Java producer; it stops when its input is closed
	version  string    // of the Java clients

	mu         sync.Mutex
	acked      map[string]bool
	consumed   map[string]int // deliveries by body
	deliveries []string       // bodies, in order
	other      int            // messages that were stored with another status than SEND_OK
	failed     []string       // sends, with time and reason
}

const failureTime = "15:04:05.000"

func (c *migrationClients) fail(reason string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed = append(c.failed, time.Now().Format(failureTime)+" "+reason)
}

// startGo sends with Goddard's client and with rocketmq-client-go, which have the default settings, until stop is called.
func (c *migrationClients) startGo(t *testing.T, ns string) (stop func()) {
	t.Helper()
	sdk, err := client.NewProducer(client.NameServers(ns))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sdk.Close() })
	v2, err := rocketmq.NewProducer(producer.WithNsResolver(primitive.NewPassthroughResolver([]string{ns})), producer.WithGroupName("migration"))
	if err != nil {
		t.Fatal(err)
	}
	if err := v2.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = v2.Shutdown() })
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for name, send := range map[string]func(body string) error{
		"goddard": func(body string) error {
			_, err := sdk.Send(context.Background(), &client.Message{Topic: "Migrated", Body: []byte(body)})
			return err
		},
		"rocketmq-client-go": func(body string) error {
			_, err := v2.SendSync(context.Background(), primitive.NewMessage("Migrated", []byte(body)))
			return err
		},
	} {
		running.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				body := fmt.Sprintf("%s:%d", name, i)
				if err := send(body); err != nil {
					c.fail(name + ": " + err.Error())
				} else {
					c.mu.Lock()
					c.acked[body] = true
					c.mu.Unlock()
				}
				time.Sleep(5 * time.Millisecond)
			}
		})
	}
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

// start starts a client and waits until it is ready. It stops when its input is closed.
func (c *migrationClients) start(t *testing.T, args ...string) (input io.Closer) {
	t.Helper()
	command := rig.JavaClient(t, cmp.Or(c.version, "v5"), args...).Args
	for range 5 { // a client exits if its first request takes more than 3 s
		cmd := exec.Command(command[0], command[1:]...)
		log := new(bytes.Buffer)
		cmd.Stderr = log
		in, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		ready, ended := make(chan struct{}), make(chan struct{})
		go func() {
			defer close(ended)
			c.read(out, ready)
			_ = cmd.Wait()
		}()
		t.Cleanup(func() {
			_ = cmd.Process.Kill()
			<-ended
			if t.Failed() {
				t.Logf("java %s: %s", strings.Join(args[1:], " "), rig.Tail(log.Bytes(), 3000))
			}
		})
		select {
		case <-ready:
			return in
		case <-ended:
		}
	}
	t.Fatalf("java %s does not start", strings.Join(args[1:], " "))
	return nil
}

// read records the output of a client and closes ready when it has started.
func (c *migrationClients) read(out io.Reader, ready chan<- struct{}) {
	for lines := bufio.NewScanner(out); lines.Scan(); {
		words := strings.Fields(lines.Text())
		if len(words) == 0 {
			continue
		}
		last := words[len(words)-1]
		if words[0] == "@failed" {
			c.fail(strings.Join(words[1:], " "))
			continue
		}
		c.mu.Lock()
		switch words[0] {
		case "@ready":
			close(ready)
		case "@acked":
			c.acked[last] = true
		case "@consumed":
			c.consumed[last]++
			c.deliveries = append(c.deliveries, last)
		case "@stored":
			c.other++
		}
		c.mu.Unlock()
	}
}

func (c *migrationClients) failures() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.failed)
}

// missing returns the acknowledged messages that are not consumed.
func (c *migrationClients) missing() (bodies []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for body := range c.acked {
		if c.consumed[body] == 0 {
			bodies = append(bodies, body)
		}
	}
	return bodies
}

// more waits until further messages are acknowledged and consumed.
func (c *migrationClients) more(t *testing.T, when string) {
	t.Helper()
	count := func() (acked, consumed int) {
		c.mu.Lock()
		defer c.mu.Unlock()
		return len(c.acked), len(c.consumed)
	}
	acked, consumed := count()
	within(t, "messages are sent and consumed "+when, func() bool {
		a, b := count()
		return a >= acked+100 && b >= consumed+100
	})
}

// confirmed waits until the slave confirms messages: until then, they are stored with the status SLAVE_NOT_AVAILABLE.
func (c *migrationClients) confirmed(t *testing.T) {
	t.Helper()
	last := -1
	within(t, "the slave confirms messages", func() bool {
		c.mu.Lock()
		other := c.other
		c.mu.Unlock()
		defer func() { last = other }()
		return other == last
	})
	c.more(t, "with a slave")
}

// snapshot returns how often each message was consumed.
func (c *migrationClients) snapshot() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.consumed)
}

// notAgain checks that messages whose offsets were committed were not delivered again.
func (c *migrationClients) notAgain(t *testing.T, committed map[string]int) {
	t.Helper()
	now, again := c.snapshot(), 0
	for body, n := range committed {
		if now[body] > n {
			again++
		}
	}
	if again > 0 {
		t.Errorf("%d of %d messages were consumed again although their offsets were committed", again, len(committed))
	}
}
