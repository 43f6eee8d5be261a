// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clienttest starts a message queue inside a test. The name server and the brokers run in the process of
// the test, start within milliseconds, and use real connections and files. The test can also make requests fail.
//
// The following test starts a cluster and connects a producer to it:
//
//	func TestOrders(t *testing.T) {
//		cluster := clienttest.Start(t, 1)
//		p, err := client.NewProducer(cluster.Option())
//		...
//	}
//
// A broker normally refuses messages when its disk is nearly full, so tests would fail on a machine with little free
// space. To prevent that, the package sets the environment variable TEST_GODDARD_DISK_PERCENT. The brokers use its
// value instead of the measured disk usage.
package clienttest
