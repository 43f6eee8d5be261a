// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package migration holds the rules for moving from a Java broker to Goddard. The rules say which data and features
// would be lost in the move, and what an operator can do about it.
//
// # Terms
//
//   - A source holds the facts about a Java broker. They come from the broker's responses, or from its data directory.
//   - A way is one of the three methods of migration that docs/start/migration.md describes: in place (Goddard opens
//     the Java broker's store), live (Goddard joins as a slave, and then takes over), or by a mirror (a Goddard cluster
//     copies the Java cluster).
//   - A finding is a problem that a rule has found in a Java broker's data or features. There are three kinds: a
//     warning, a loss that an operator can choose to accept, and an obstacle that makes some methods of migration
//     impossible.
//   - A plan holds the chosen method of migration and the commands for one broker group.
//
// Check applies all migration rules to a Java broker. The commands 'migrate check', 'broker promote', 'mirror promote'
// and 'doctor' call it, and so does a broker when it opens a store. To add a rule, add a row in rules.go and a row in
// docs/start/migration.md.
//
// RocketMQ has nothing like this package.
package migration
