// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clienttest starts a message queue inside a test. The name server and the brokers run in the process of
// the test, start within milliseconds, and use real connections and files. The test can also make requests fail.
//
// A broker normally refuses messages when its disk is nearly full, which would make tests fail on such a machine. So
// the package sets the environment variable TEST_GODDARD_DISK_PERCENT, whose value the brokers use instead of the
// measured disk usage.
//
//	func TestOrders(t *testing.T) {
//		cluster := clienttest.Start(t, 1)
//		p, err := client.NewProducer(cluster.Option())
//		...
//	}
package clienttest
