// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package contract tests that a broker's state survives events such as a failover. The state consists of tables, such
// as the topics or the consumer offsets. Each table is declared as a state.Table struct. The tests also check that
// these declarations are complete. For example, a table that sets the field Flush must also set Files.
//
// The tests run whole servers on a simulated clock, and use these terms:
//
//	case   a change of one table, and how a client sees that change: cases_test.go
//	event  what happens to the servers after the changes, such as a failover: events_test.go
//	rule   a field that a table needs because it has another field: declarations_test.go
//
// Each case is run with each event. A case that is exempt from an event must state the reason. The test fails if a
// table has no case.
package contract
