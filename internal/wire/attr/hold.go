// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package attr

import (
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxExceptedTopics limits the number of topics in protocol.AttrHoldExcept.
const maxExceptedTopics = 100

func checkHoldExcept(text string) error {
	if n := strings.Count(text, protocol.TopicSeparator) + 1; n > maxExceptedTopics {
		return fmt.Errorf("%s has %d topics, at most %d are allowed: remove some, or set %s=false",
			protocol.AttrHoldExcept, n, maxExceptedTopics, protocol.AttrHoldLog)
	}
	for topic := range strings.SplitSeq(text, protocol.TopicSeparator) {
		if protocol.CheckTopic(topic) != nil {
			return fmt.Errorf("%s contains %.40q: want names of topics, such as orders:clicks", protocol.AttrHoldExcept, topic)
		}
	}
	return nil
}
