// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// beforeUpgrade starts a server on data whose last finished upgrade is that to a format. The topic orders has one message.
func beforeUpgrade(t *testing.T, format int) *site {
	data := t.TempDir()
	s := single(t, "--data", data)
	s.run("topic create orders -q 1")
	s.run("produce orders old")
	old := s.Servers[0]
	old.Stop()
	finished := fmt.Appendf(nil, `{"finishedFormat":%d}`, format)
	if err := statefile.Write(old.Disk, filepath.Join(data, "store", "config", "upgrade.json"), finished); err != nil {
		t.Fatal(err)
	}
	if err := old.Disk.Remove(filepath.Join(data, "store", "inventory")); err != nil {
		t.Fatal(err)
	}
	s.Servers = []*testsite.Server{s.StartOn(old.Machine, old.Args...)}
	testrun.Eventually(t, "the server is ready again", func() bool { return s.Servers[0].Printed(":9092") })
	return s
}

func TestIdempotenceDuringAnUpgrade(t *testing.T) { virtual.Test(t, testIdempotenceDuringAnUpgrade) }

// Data of format 9 need no finished upgrade for what format 10 has added.
func testIdempotenceDuringAnUpgrade(t *testing.T) {
	s := beforeUpgrade(t, dataformat.Full)
	w := s.dial(0)
	w.createTopic(nil, "t", 1)
	if shown := s.run("topic describe t"); strings.Contains(shown, "dedup.window") {
		t.Errorf("the topic has a window:\n%s", shown)
	}
	w.wantAt(0, span(0, 1))
	s.dial(0).wantAt(1, span(1, 2))
	s.dial(0).wantAt(0, span(0, 1))
	s.wantValues("0 1")
}

func TestClientsWaitForTheEndOfAnUpgrade(t *testing.T) {
	virtual.Test(t, testClientsWaitForTheEndOfAnUpgrade)
}

func testClientsWaitForTheEndOfAnUpgrade(t *testing.T) {
	s := beforeUpgrade(t, dataformat.Reversible)
	for _, req := range []kmsg.Request{
		&kmsg.MetadataRequest{Version: 8},
		&kmsg.InitProducerIDRequest{Version: 1},
		&kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "billing"},
		creation("new", 1),
	} {
		if resp, err := s.dial(0).try(req); err == nil {
			t.Errorf("%s is answered during the upgrade: %+v", kmsg.NameForKey(req.Key()), resp)
		}
	}
	named := &kmsg.MetadataRequest{Version: 8, Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}
	waiting := ask[*kmsg.MetadataResponse](s.dial(0), named)
	if len(waiting.Brokers) != 1 || len(waiting.Topics) != 1 {
		t.Fatalf("the metadata during the upgrade is %+v", waiting)
	}
	wantCode(t, "a topic during the upgrade", waiting.Topics[0].ErrorCode, kerr.LeaderNotAvailable)
	const reason = "served only after the upgrade is finished: run 'goddard cluster upgrade finish'"
	if !s.Servers[0].Printed(reason) {
		t.Fatalf("the log does not say %q", reason)
	}

	// These clients keep trying, and need no restart.
	producer := s.client()
	member := s.client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	produced := make(chan error, 1)
	producer.Produce(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("waiting")}, func(_ *kgo.Record, err error) { produced <- err })
	if got := member.PollFetches(ctx).Records(); len(got) > 0 {
		t.Fatalf("a consumer gets %q during the upgrade", values(got))
	}

	if len(produced) > 0 {
		t.Fatalf("a record does not wait for the end of the upgrade: %v", <-produced)
	}

	s.run("cluster upgrade finish --yes")
	ctx, cancel = context.WithTimeout(t.Context(), testrun.Patience)
	defer cancel()
	if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("new")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if got := values(s.poll(member, 3)); got != "old waiting new" {
		t.Fatalf("after the upgrade, the consumer gets %q", got)
	}
}
