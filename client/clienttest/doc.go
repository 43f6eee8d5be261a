// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clienttest starts a message queue inside a test. The name server and the brokers run in the process of the
// test, start within milliseconds, and use real connections and files. The test can also make requests fail.
//
// The following test starts a cluster and connects a producer to it:
//
//	func TestOrders(t *testing.T) {
//		cluster := clienttest.Start(t, 1)
//		p, err := client.NewProducer(cluster.Option())
//		...
//	}
//
// The tests also work on a machine whose disk is nearly full, where a broker would normally refuse messages. For this,
// the package sets the environment variable TEST_GODDARD_DISK_PERCENT, whose value the brokers use in place of the
// measured disk usage.
package clienttest
