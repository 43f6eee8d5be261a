// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package versioned stores a table, such as the topics of a broker, in a JSON file. Changes are appended to a second
// file, the journal. The table has a data version, which consists of a counter and a timestamp. Each change advances
// the version. Name servers and clients compare versions to notice changes.
//
// [Table] implements what the tables of topics and of consumer groups have in common: loading, recording changes, and
// listing entries. Code whose data does not fit the type Table calls [Read], [Replay] and [WriteTable] directly.
//
// The corresponding classes of RocketMQ are ConfigManager and DataVersion.
package versioned
