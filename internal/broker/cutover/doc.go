// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package cutover is the part of a broker in the cut-over from one site to its mirror. Package admin/clusteradmin has the steps.
//
//	fence      the master of the old site stores no message any more. The fence is a table of package state, so it outlasts elections and restarts
//	promotion  the point of the log at which a mirror began to lead. It ends the fence that the mirror has copied
//	tail       what the old site had behind that point. After a forced promotion, other messages get its queue offsets and physical offsets
//	stale      a request of a client that still has an offset from the tail, see stale.go
//
// RocketMQ has no such part.
package cutover
