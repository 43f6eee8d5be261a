// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// lite returns a warning if a topic becomes a parent of lite topics, and brokers would refuse their messages.
func (c *Checker) lite(before, changed Configs) Warnings {
	for broker, cfg := range changed {
		if old := before[broker]; cfg.Attributes["message.type"] != "LITE" || old != nil && old.Attributes["message.type"] == "LITE" {
			continue
		}
		var without []string
		for _, s := range c.settings() {
			if s.Values["enableLmq"] != "true" || s.Values["enableMultiDispatch"] != "true" {
				without = append(without, s.Server)
			}
		}
		if len(without) > 0 {
			return Warnings{{NoLite, protocol.Say(
				"messages for the lite topics of %s are refused at %s: restart with enableLmq=true and enableMultiDispatch=true",
				cfg.TopicName, strings.Join(without, ", "))}}
		}
	}
	return nil
}
