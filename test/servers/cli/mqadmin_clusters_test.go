// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
)

// Commands about a topic need no -c if the name server has several clusters.
func TestTopicInOneOfTwoClusters(t *testing.T) {
	t.Parallel()
	c := &mqadminCluster{T: t, Cluster: testcluster.Start(t, testcluster.Config{Brokers: 2, Broker: func(b *broker.Config) {
		b.Identity.Cluster = "of-" + b.Identity.Name
	}})}
	c.must("updateTopic -c of-broker-b -t orders -r 1 -w 1")
	c.must("updateSubGroup -c of-broker-b -g billing")
	c.must("updateSubGroup -c of-broker-b -g copy")
	id := regexp.MustCompile(`[0-9A-F]{32,}`).FindString(c.must("sendMessage -t orders -p one -k k"))
	for _, tt := range []struct{ line, want string }{
		{"resetOffsetByTime -g billing -t orders -s 0", "broker-b"},
		{"resetOffsetByTime -g billing -t orders -s 0 -q 0 -o 1 -b " + c.Brokers[1].Addr, "reset consumer offset to 1"},
		{"skipAccumulatedMessage -g billing -t orders", "broker-b"},
		{"cloneGroupOffset -s billing -d copy -t orders", "success"},
		{"consumerProgress -g billing", "broker-b"},
		{"consumerProgress", "billing"},
		{"getConsumerConfig -g billing", "of-broker-b"},
		{"clusterList", "of-broker-a"},
		{"clusterList -m", "of-broker-b"},
		{"topicList -c", "billing"},
		{"topicStatus -t orders", "broker-b"},
		{"statsAll -t orders", "billing"},
		{"printMsg -t orders", "BODY: one"},
		{"consumeMessage -t orders", "BODY: one"},
		{"queryMsgByKey -t orders -k k", id},
		{"queryMsgById -t orders -i " + id, "billing"},
		{"queryMsgByUniqueKey -t orders -i " + id, "billing"},
		{"queryMsgByOffset -t orders -b broker-b -i 0 -o 0", "billing"},
		{"queryMsgById -t orders -s true -i " + id, "SEND_OK"},
	} {
		if out, err := c.run(tt.line); err != nil || !strings.Contains(out, tt.want) {
			t.Errorf("%s: want %q in\n%s\nerror: %v", tt.line, tt.want, out, err)
		}
	}
}

func TestQueryByKeyBeyondTheLimitOfTheBroker(t *testing.T) {
	t.Parallel()
	c := &mqadminCluster{T: t, Cluster: testcluster.Start(t, testcluster.Config{Broker: func(b *broker.Config) { b.Store.Limits.QueryMatches = 3 }})}
	c.must("updateTopic -c DefaultCluster -t orders")
	for range 10 {
		c.must("sendMessage -t orders -p one -k k")
	}
	for options, want := range map[string]int{"": 10, "-m 7": 7, "-m 2": 2} {
		if got := strings.Count(c.must("queryMsgByKey -t orders -k k "+options), "@orders@"); got != want {
			t.Errorf("%q: %d messages, want %d", options, got, want)
		}
	}
}

// Apache's tool 5.5.0 prints no error for these commands, and one for the others.
func TestMQAdminWithoutBrokers(t *testing.T) {
	t.Parallel()
	c := &mqadminCluster{T: t, Cluster: testcluster.Start(t, testcluster.Config{})}
	c.Brokers[0].Stop()
	for line, want := range map[string]string{
		"clusterList": "#Cluster Name", "clusterList -m": "#InTotalYest", "clusterList -c DefaultCluster": "#Cluster Name",
		"topicList": "", "topicList -c": "#Topic", "statsAll": "#Topic", "statsAll -t orders": "#Topic", "consumerProgress": "#Group",
		"getConsumerConfig -g billing": "", "getNamesrvConfig": "listenPort", "cleanExpiredCQ": "", "wipeWritePerm -b broker-a": "OK, 0",
	} {
		if out, err := c.run(line); err != nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, want %q in: %s", line, err, want, out)
		}
	}
	for _, line := range []string{
		"brokerStatus -c DefaultCluster", "topicRoute -t orders", "consumerProgress -g billing", "updateTopic -c DefaultCluster -t orders",
	} {
		if out, err := c.run(line); err == nil {
			t.Errorf("%s succeeds: %s", line, out)
		}
	}
}
