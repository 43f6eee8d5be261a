// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cluster

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
)

var _ = register(
	feature{name: "async-flush", share: 0.25, configure: func(s *server, c *node.Config) {
		if s.flushesLater() {
			s.set(c, "flushDiskType", "ASYNC_FLUSH")
		}
	}},
	feature{name: "mixed-settings", share: 0.4, settings: map[string]string{"mappedFileSizeConsumeQueueExt": "8192"}, configure: func(s *server, c *node.Config) {
		for _, key := range slices.Sorted(maps.Keys(ownSettings)) {
			if rng := s.w.random(key + s.Host); rng.IntN(2) == 0 {
				s.set(c, key, pick(rng, ownSettings[key]))
			}
		}
	}},
)

// ownSettings has values that a server may have although the others do not.
var ownSettings = map[string][]string{
	"brokerElectionPriority":            {"1", "2"},
	"checkpointBytes":                   {"65536"},
	"defaultTopicQueueNums":             {"1", "2"},
	"enableConsumeQueueExt":             {"true"},
	"enableRetryTopicV2":                {"true"},
	"enabledAppendPropCRC":              {"true"},
	"flushConsumeQueueThoroughInterval": {"5000"},
	"flushConsumerOffsetInterval":       {"2000"},
	"maxOpenFiles":                      {"8", "32"},
	"maxTransferCountOnMessageInMemory": {"8"},
	"messageIndexEnable":                {"false"},
	"slaveReadEnable":                   {"true"},
	"tailCacheBytes":                    {"0", "4096"},
	"useSeparateRetryQueue":             {"true"},
}

// set changes a setting of a broker before its start.
func (s *server) set(c *node.Config, key, value string) {
	if known, err := config.Set(c.Broker, key, value); !known || err != nil {
		s.w.failf("cannot set %s=%s (known: %t): %v", key, value, known, err)
	}
}

// flushesLater reports whether the server has ASYNC_FLUSH.
func (s *server) flushesLater() bool {
	return s.w.has("async-flush") && (!s.w.has("mixed-settings") || s.w.random("flush "+s.Host).IntN(3) > 0)
}

// powerFails tells the model that servers are about to lose power. Messages may be lost only if no in-sync replica is sure to keep them.
func (w *world) powerFails(victims []*server) {
	forgetful := len(slices.DeleteFunc(slices.Clone(victims), func(s *server) bool { return !s.flushesLater() }))
	safe := forgetful < cmp.Or(w.shape.replicas, w.shape.servers)
	w.model.locked(func() { safe = safe && w.model.redundantLocked() })
	if forgetful > 0 && !safe {
		w.logf("the messages since the last sync may be lost")
		w.model.rollBack(period{time.Now().Add(-syncInterval), time.Now()}, ruleUnsynced)
	}
}
