// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin_test

import (
	"strings"
	"testing"

	. "github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestResetWithoutAClusterFollowsTheRoute(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2, Broker: func(b *broker.Config) { b.Identity.Cluster = "of-" + b.Identity.Name }})
	ctx, a := t.Context(), open(t, c.NameServerText())
	for topic, target := range map[string]Target{"one": {Cluster: "of-broker-b"}, "both": AllClusters} {
		if _, err := a.SetTopic(ctx, target, protocol.NewTopicConfig(topic)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := a.SetGroup(ctx, AllClusters, protocol.NewSubscriptionGroupConfig("G")); err != nil {
		t.Fatal(err)
	}
	if _, err := a.PlanReset(ctx, Target{}, "G", "one", nil, Position{}); err != nil {
		t.Errorf("a topic of one cluster: %v", err)
	}
	if _, err := a.PlanReset(ctx, Target{}, "G", "both", nil, Position{}); err == nil || !strings.Contains(err.Error(), "several clusters") {
		t.Errorf("a topic of both clusters, and none is chosen: %v", err)
	}
	if _, err := a.PlanReset(ctx, AllClusters, "G", "both", nil, Position{}); err != nil {
		t.Errorf("a topic of both clusters, and all are chosen: %v", err)
	}
}
