// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package javasource reads the commit log of a Java broker for a mirror: RocketMQ 4.9 and 5 with master and slave, DLedger or controllers.
//
// It uses admin requests at the broker's main port, which change nothing. At the replication port, the master would count the mirror as a slave.
//
//	range.go    which part of the log is confirmed
//	window.go   how the bytes of the log are fetched
//	padding.go  how a DLedger log becomes an ordinary log
//	resume.go   where to continue, and whether the history is the same
//
// The log is read byte after byte, not queue by queue. So no record can be skipped, and neither the number of queues nor their permissions
// matter. Memory is a few chunks, whatever the lag. Package state copies the tables, as for the slave of a Java master.
package javasource
