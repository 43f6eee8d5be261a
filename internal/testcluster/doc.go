// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package testcluster runs name servers and brokers in the process of a test. They use real sockets and files, and can be
// stopped and started again with the same addresses and data. Under virtual.Test, they use a network in memory.
package testcluster
