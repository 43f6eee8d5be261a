// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package migration has the rules for moving from a Java broker to Goddard: what would not carry over, and what to do about it.
//
//   - source: the facts about a Java broker, from its responses or from its directory
//   - way: how the data gets to Goddard: in place, live or by a mirror
//   - finding: a rule that applies to a source. It is a warning, a loss that an operator can accept, or makes some ways impossible
//   - plan: the way and the commands for a broker group
//
// The commands 'migrate check', 'broker promote', 'mirror promote' and 'doctor', and a broker that opens a store, all use Check. To add a
// rule, add a row in rules.go and in docs/start/migration.md. RocketMQ has no counterpart.
package migration
