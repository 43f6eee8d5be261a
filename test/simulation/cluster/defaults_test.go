// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
)

var _ = register(feature{name: "rocketmq-values", share: 0.25, configure: useRocketMQValues})

// useRocketMQValues gives a server RocketMQ's values, except for the settings that other features need.
func useRocketMQValues(s *server, c *node.Config) {
	for _, kv := range config.RocketMQValues {
		if _, needed := s.w.settings[kv.Key]; needed {
			continue
		}
		if _, err := config.Set(c.Broker, kv.Key, kv.Value); err != nil {
			s.w.failf("%v", err)
		}
	}
}

// isSafe reports whether forced cleaning keeps the messages that groups need.
func (p *plan) isSafe() bool { return !p.has("rocketmq-values") }
