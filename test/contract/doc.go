// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package contract tests that a broker's state survives events such as a failover. The state consists of tables, such
// as the topics or the consumer offsets. Each table is declared as a state.Table struct. The tests also check that
// these declarations are complete. For example, a table that sets the field Flush must also set Files.
//
// The tests run whole servers on a simulated clock, and use these terms:
//   - A case changes one table, and checks how a client sees that change. The cases are in cases_test.go.
//   - An event happens to the servers after the changes, for example a failover. The events are in events_test.go.
//   - A rule says that a state.Table which sets one field must also set another. The rules are in declarations_test.go.
//
// Each case (a change of a table) is run with each event (such as a failover), to check that the change survives. A
// case that skips an event must state the reason. The test fails if a table has no case.
package contract
