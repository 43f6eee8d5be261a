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

// SetOrderByKey makes a group orderly, with OrderByKey. A client that pops from a FIFO topic creates such a group.
func (c *SubscriptionGroupConfig) SetOrderByKey() {
	c.ConsumeMessageOrderly = true
	c.Attributes[AttrOrderBy] = OrderByKey
}
