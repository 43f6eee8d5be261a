// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"bytes"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Master and slave are killed in turn. Acknowledged messages are on both, consumers continue at the slave while the master is down, and
// in the end the log files are the same.
func TestMasterAndSlaveAreKilled(t *testing.T) {
	t.Parallel()
	ns := start(t, setup{command: "nameserver"})
	small := "mappedFileSizeCommitLog=65536"
	master := start(t, setup{nameServers: []string{ns.nameServer}, set: []string{"brokerRole=SYNC_MASTER", small}})
	slave := start(t, setup{nameServers: []string{ns.nameServer}, set: []string{"brokerRole=SLAVE", "brokerId=1", small}})
	dial(t, master.broker).createTopic("copied", 2)
	w := dial(t, slave.broker)
	testrun.Eventually(t, "the slave has the topic", func() bool {
		return w.call(protocol.GetTopicConfig, protocol.TopicHeader{Topic: "copied"}, nil).Code == protocol.Success
	})
	p := sdkProducer(t, ns, client.SendRetries(0))
	padding := strings.Repeat(".", 1000)
	send := func(prefix string, n int) (bodies []string) {
		t.Helper()
		replicated := func(body string) bool {
			_, err := p.Send(t.Context(), &client.Message{Topic: "copied", Body: []byte(body)})
			return err == nil
		}
		testrun.Eventually(t, "the slave confirms messages", func() bool { return replicated("first") })
		for _, body := range numbered(prefix, n) {
			if body += padding; replicated(body) {
				bodies = append(bodies, body)
			}
		}
		if len(bodies) != n {
			t.Errorf("%s: %d of %d messages were acknowledged by both brokers", prefix, len(bodies), n)
		}
		return bodies
	}
	want := send("a", 100)
	slave.killAndRestart()
	want = append(want, send("b", 100)...)

	master.kill()
	var got inbox
	c := sdkConsumer(t, ns, "readers", all("copied", got.handle))
	testrun.Eventually(t, "all messages are read from the slave", func() bool {
		counts := got.got()
		for _, body := range want {
			if counts[body] == 0 {
				return false
			}
		}
		return true
	})
	_ = c.Close()

	master.startReady()
	want = append(want, send("c", 100)...)
	master.stop()
	slave.stop()
	records, copies := master.logRecords(), slave.logRecords()
	if len(copies) < len(want) || len(copies) > len(records) {
		t.Fatalf("the slave has %d records and the master %d, for %d messages", len(copies), len(records), len(want))
	}
	// A master that stops can record its state after the last copy.
	for _, r := range records[len(copies):] {
		if !store.IsState(&r) {
			t.Errorf("the slave lacks the message at %d", r.PhysicalOffset)
		}
	}
	end := int64(math.MaxInt64)
	if len(copies) < len(records) {
		last := copies[len(copies)-1]
		end = last.PhysicalOffset + int64(last.Size)
	}
	for _, start := range numberedFiles(t, master.logDir()) {
		if start >= end {
			break
		}
		a, err := os.ReadFile(master.logFile(start))
		if err != nil {
			t.Fatal(err)
		}
		n := min(int64(len(a)), end-start)
		if b, err := os.ReadFile(slave.logFile(start)); err != nil || len(b) != len(a) || !bytes.Equal(a[:n], b[:n]) {
			t.Errorf("log file %d differs: %v", start, err)
		}
	}
}
