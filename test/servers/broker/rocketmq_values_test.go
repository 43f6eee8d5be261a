// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"github.com/goddard-mq/goddard/internal/broker"
)

// Each of these functions gives a broker one of RocketMQ's values.

func withoutSQL(c *broker.Config)        { c.Filter.Properties = false }
func withoutRecall(c *broker.Config)     { c.Timer.Recall = false }
func allowingNoWait(c *broker.Config)    { c.Send.AllowNoWait = true }
func allowingLoss(c *broker.Config)      { c.Loss.Refuse = false }
func answeringStatuses(c *broker.Config) { c.Send.FailUnconfirmed = false }
func expiringUnread(c *broker.Config)    { c.Store.Retention.UnreadReserved = 0 }
