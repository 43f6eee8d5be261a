// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// AttrOrderBy is the attribute of a group that says what its ordered pops lock: OrderByQueue, which is the default, or OrderByKey. Goddard only.
const (
	AttrOrderBy  = "order.by"
	OrderByQueue = "queue"
	OrderByKey   = "key"
)

// OrdersByKey reports whether a message in flight holds back only the messages with the same sharding key.
func (c *SubscriptionGroupConfig) OrdersByKey() bool { return c.Attributes[AttrOrderBy] == OrderByKey }
