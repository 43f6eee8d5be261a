// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package contract tests that each stateful part of a broker keeps the contract of package state. It runs whole servers in virtual time.
//
//	case   a change of one table, and how a client sees that change: cases_test.go
//	event  what happens to the servers after the changes, such as a failover: events_test.go
//	rule   a field that a table needs because it has another field: declarations_test.go
//
// Every case meets every event. A table without a case fails the test, and each exception states its reason.
package contract
