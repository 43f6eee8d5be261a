// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package javasource reads the commit log of a Java broker for a mirror, which is a Goddard cluster that keeps a copy
// of another cluster. It supports RocketMQ 4.9 and 5, with master and slave, with DLedger, or with controllers.
//
// The package sends only admin requests that change nothing, to the broker's main port. It does not use the replication
// port, because there the master would count the mirror as a slave. The files of the package do the following:
//
//	range.go    finds out up to which offset the Java master has confirmed its log
//	window.go   fetches the bytes of the log
//	padding.go  replaces DLedger's headers with padding, so that the copy is an ordinary log
//	resume.go   finds where to continue, and checks that both logs have the same history
//
// The package reads the Java broker's commit log from start to end, not queue by queue. So it cannot miss a record,
// even in a queue without read permission, and many queues cause no extra work. It keeps only a few pieces of that log
// in memory, however much remains to be copied.
//
// Topics, consumer offsets and the other tables are not copied here. Package state copies them, as it does for the
// slave of a Java master.
package javasource
