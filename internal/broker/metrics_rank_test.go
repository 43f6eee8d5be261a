// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestLightQueuesAreTheFirstToLoseTheirSeries(t *testing.T) {
	t.Parallel()
	for _, topic := range []string{"orders", "%DLQ%g", "%RETRY%g"} {
		if topicRank(topic) >= topicRank(protocol.LiteQueue("chats", "room")) {
			t.Errorf("%s does not come before a lite topic", topic)
		}
	}
}
