// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import "github.com/goddard-mq/goddard/internal/wire/protocol"

// maxRetryDelays limits the list of a customized retry policy. RocketMQ's has 18 delays.
const maxRetryDelays = 256

// CheckRetryDelays returns an error if a request lengthens the retry policy of a group beyond the limit. Stored groups keep longer lists.
func (t *Table) CheckRetryDelays(list ...*protocol.SubscriptionGroupConfig) error {
	for _, c := range list {
		if n := retryDelays(c); n > maxRetryDelays && n > retryDelays(t.Get(c.GroupName)) {
			return protocol.Errorf(protocol.InvalidParameter,
				"group %.255s: its retry policy has %d delays, at most %d are allowed: the last delay also applies to all further attempts", c.GroupName, n, maxRetryDelays)
		}
	}
	return nil
}

func retryDelays(c *protocol.SubscriptionGroupConfig) int {
	if c == nil || c.GroupRetryPolicy == nil || c.GroupRetryPolicy.CustomizedRetryPolicy == nil {
		return 0
	}
	return len(c.GroupRetryPolicy.CustomizedRetryPolicy.Next)
}
