// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// NoticeTier passes a warning to Config.Notice if changes of attributes have made a topic tiered, and some brokers have no tiered store.
func NoticeTier(ctx context.Context, a *admin.Conn, t admin.Target, changed *protocol.TopicConfig) {
	if hours := changed.Attributes["+tiered.local.time"]; hours == "" || hours == "-1" {
		return
	}
	all, _ := a.BrokerSettings(ctx, t) // the user may lack the right
	var without []string
	for _, s := range all {
		if s.Values["tieredStoreURL"] == "" {
			without = append(without, s.Server)
		}
	}
	if len(without) > 0 {
		a.Notice("%s", "tieredStoreURL is not set at "+strings.Join(without, ", ")+": until it is, no log file with messages of topic "+changed.TopicName+" is removed there")
	}
}
