// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/config"
)

// See server.settings.
var _ = register(
	feature{name: "async-flush", share: 0.25},
	feature{name: "mixed-settings", share: 0.4, settings: map[string]string{"mappedFileSizeConsumeQueueExt": "8192"}},
	feature{name: "two-copies", share: 0.3, settings: map[string]string{"minInSyncReplicas": "0", "failUnconfirmedSends": "true"}},
	feature{name: "inherited-settings", share: 0.4, fits: func(s shape) bool { return !placed(s) }},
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

// settings returns the configuration file of the server.
func (s *server) settings() map[string]string {
	file := maps.Clone(s.w.settings)
	if s.flushesLater() {
		file["flushDiskType"] = "ASYNC_FLUSH"
	}
	for key, values := range ownSettings {
		if rng := s.w.random(key + s.Host); s.w.has("mixed-settings") && rng.IntN(2) == 0 {
			file[key] = pick(rng, values)
		}
	}
	if s.inherits() { // the sizes of log files and messages have to fit each other at the start
		maps.DeleteFunc(file, func(key, _ string) bool {
			return config.OfData(key) && key != "mappedFileSizeCommitLog" && key != "maxMessageSize"
		})
	}
	return file
}

// inherits reports whether the server starts without the settings of the data: a mirror, or one replica once the cluster is in use.
func (s *server) inherits() (inherits bool) {
	if !s.w.has("inherited-settings") {
		return false
	}
	replica := !s.w.restored && slices.Index(s.w.servers(), s) == 1
	s.w.model.locked(func() { inherits = s.source != nil || replica && len(s.w.model.restarts) > 0 })
	return inherits
}

// flushesLater reports whether the server has ASYNC_FLUSH.
func (s *server) flushesLater() bool {
	return s.w.has("async-flush") && (!s.w.has("mixed-settings") || s.w.random("flush "+s.Host).IntN(3) > 0)
}

// powerFails tells the model that servers are about to lose power. Messages may be lost only if no in-sync replica is sure to keep them.
func (w *world) powerFails(victims []*server) {
	forgetful := len(slices.DeleteFunc(slices.Clone(victims), func(s *server) bool { return !s.flushesLater() }))
	copies := cmp.Or(w.shape.replicas, w.shape.servers)
	if w.has("majority") {
		copies = copies/2 + 1
	}
	safe := forgetful < copies
	w.model.locked(func() { safe = safe && w.model.redundantLocked() })
	if forgetful > 0 && !safe {
		w.logf("the messages since the last sync may be lost")
		w.model.rollBack(period{time.Now().Add(-syncInterval), time.Now()}, ruleUnsynced)
	}
}
