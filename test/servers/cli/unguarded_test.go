// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
)

// unguarded returns a cluster whose brokers accept every change, as Java's do. So only the tools prevent a loss.
func unguarded() testcluster.Config {
	return testcluster.Config{Broker: func(c *broker.Config) {
		c.Loss.Refuse = false
		c.Store.Retention.UnreadReserved = 0
	}}
}
