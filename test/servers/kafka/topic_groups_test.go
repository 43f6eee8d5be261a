// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"regexp"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestPartitionsUseThreeGroups(t *testing.T) { virtual.Test(t, testPartitionsUseThreeGroups) }

func testPartitionsUseThreeGroups(t *testing.T) {
	s := newSite(t)
	s.StartCluster(3, slices.Concat(serverArgs, []string{"--replicas", "1", "--groups", "6"})...)
	w := s.dial(0)
	want := func(topic string, partitions, groups int) {
		t.Helper()
		w.wantPartitions(topic, partitions)
		names := regexp.MustCompile(`broker-[a-f]`).FindAllString(s.run("topic describe "+topic), -1)
		if names = slices.Compact(slices.Sorted(slices.Values(names))); len(names) != groups {
			t.Errorf("topic %s with %d partitions has the groups %v, want %d", topic, partitions, names, groups)
		}
	}
	w.createTopic(nil, "many", 20)
	want("many", 20, 3)
	w.growTopic(nil, "many", 31)
	want("many", 31, 3)
	w.createTopic(nil, "few", 2)
	want("few", 2, 2)
	w.growTopic(nil, "few", 6)
	want("few", 6, 3)
	s.run("topic expand few --groups 5")
	want("few", 10, 5)
}
