// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package migration holds the rules for moving from a Java broker to Goddard. The rules say which data and features
// would be lost in the move, and what an operator can do about it.
//
// # Terms
//
//   - A [Source] describes the Java broker. Its facts come from the broker's responses, or from its data directory.
//   - A [Way] is one of the three ways to migrate that docs/rocketmq/migration.md describes. "In place" means that Goddard
//     opens the Java broker's store. "Live" means that Goddard joins as a slave, and then takes over. "By a mirror"
//     means that a Goddard cluster copies the Java cluster.
//   - A rule checks the Java broker's data or features for one problem.
//   - A [Finding] is a problem that a rule has found. It is a warning, a loss that an operator can choose to accept, or
//     a blocker that makes some of the ways impossible.
//   - A [Plan] holds the chosen way and the commands for one broker group.
//
// Check applies the rules to a running Java broker, for the commands 'migrate check', 'broker promote' and 'mirror
// promote'. CheckStore applies them to a data directory, for the command 'doctor' and for a broker that opens a store.
//
// To add a rule, add a row in rules.go and a row in docs/rocketmq/migration.md.
//
// RocketMQ has nothing like this package.
package migration
