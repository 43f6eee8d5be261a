// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package testcluster runs name servers and brokers in the process of a test. The servers use real sockets and
// files. A test can stop them, and start them again with the same addresses and data. Inside virtual.Test, the
// servers use an in-memory network instead of sockets.
package testcluster
