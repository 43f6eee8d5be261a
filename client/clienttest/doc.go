// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clienttest starts a message queue inside a test: a name server and brokers that use real connections and files, in
// the process of the test and within milliseconds. The test can also make requests fail. The brokers work however full the disk is:
// the package sets the environment variable TEST_GODDARD_DISK_PERCENT, which replaces the measured level.
//
//	func TestOrders(t *testing.T) {
//		cluster := clienttest.Start(t, 1)
//		p, err := client.NewProducer(cluster.Option())
//		...
//	}
package clienttest
