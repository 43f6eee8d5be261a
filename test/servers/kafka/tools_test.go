// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"encoding/binary"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestMonitorsNumberNoTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := single(t)
		w := s.dial(0)
		s.run("topic create payments -q 4")
		wantCode(t, "ListOffsets", w.offset("payments", 3, -1).ErrorCode, nil)
		w.wantCommitted("lake", "payments", -1, -1, -1, -1)
		if dirs := ask[*kmsg.DescribeLogDirsResponse](w, &kmsg.DescribeLogDirsRequest{Version: 4}).Dirs; len(dirs) != 1 || dirs[0].TotalBytes != -1 {
			t.Errorf("the directories are %+v", dirs)
		}
		s.run("topic shrink payments -q 3 --settle 2s")
		wantCode(t, "ListOffsets after the shrinking", w.offset("payments", 3, -1).ErrorCode, kerr.UnknownTopicOrPartition)
		w.commit(nil, outsider("lake"), "payments", "", 0)
		s.wantRefused("topic shrink payments -q 2", "Move the applications to a new topic")
	})
}

func TestListLeavesOutWhatIsNotServed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := single(t)
		w := s.dial(0)
		s.run("topic create orders")
		s.run("topic create chats --attribute message.type=LITE")
		if got := w.topics(); got != "orders" {
			t.Errorf("the list has %q", got)
		}
		named := &kmsg.MetadataRequest{Version: 8, Topics: []kmsg.MetadataRequestTopic{{Topic: new("chats")}}}
		wantCode(t, "the named topic", ask[*kmsg.MetadataResponse](w, named).Topics[0].ErrorCode, kerr.InvalidTopicException)
	})
}

func TestOldSASLHandshake(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := guarded(t)
		s.run("topic create orders")
		logIn := func(key string) (wire, error) {
			w := s.dial(0)
			wantCode(t, "the handshake", ask[*kmsg.SASLHandshakeResponse](w, &kmsg.SASLHandshakeRequest{Mechanism: "PLAIN"}).ErrorCode, nil)
			keys := "\x00root\x00" + key
			_, _ = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(keys))), keys...))
			_, err := io.ReadFull(w, make([]byte, 4))
			return w, err
		}
		if _, err := logIn("wrong"); err == nil {
			t.Error("a wrong key is accepted")
		}
		w, err := logIn(secretKey)
		if err != nil {
			t.Fatal(err)
		}
		stranger := s.dial(0)
		ask[*kmsg.ApiVersionsResponse](stranger, &kmsg.ApiVersionsRequest{})
		time.Sleep(time.Minute)
		if got := w.topics(); got != "orders" {
			t.Errorf("after a pause, the user sees %q", got)
		}
		if _, err := stranger.try(&kmsg.ApiVersionsRequest{}); err == nil {
			t.Error("a client without a login keeps its connection")
		}
	})
}

func TestAddedServerAdvertisesItsHost(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := cluster(t)
		added := s.Start(slices.Concat(serverArgs, []string{"--join", s.NameServers()[0]})...)
		s.await("the server is ready", func() bool { return added.Printed(":9092") })
		named := &kmsg.MetadataRequest{Version: 8, Topics: []kmsg.MetadataRequestTopic{}}
		brokers := ask[*kmsg.MetadataResponse](s.dial(3), named).Brokers
		if !slices.ContainsFunc(brokers, func(b kmsg.MetadataResponseBroker) bool { return b.Host == added.Host }) {
			t.Errorf("clients are told to connect to %+v", brokers)
		}
	})
}
