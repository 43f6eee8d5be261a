// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package inherit makes the settings that belong to the data travel with it: a replica or mirror takes them from its master, saves them
// beside its log, and keeps them when it takes over. config.Scope says which settings those are.
//
//   - own: a setting that an operator has given this broker, in whatever way. It is never replaced, except that a config.Index setting is
//     switched on. A planned takeover names the difference
//   - inherited: any other setting. It has the value of the last master, or the default
//   - removed: a setting that was own at an earlier start. It is inherited until it is own at no broker of the group, and then returns to its
//     default. So one forgotten flag changes nothing, and a rolling restart can still remove a setting
//
// A replica reads the settings with GET_BROKER_CONFIG, which Java brokers and earlier releases serve, too. It does so before it copies the
// log, after each copy of the tables, and when the master announces a change with an optional state record.
//
// RocketMQ has no counterpart: each of its brokers has only its own file.
package inherit
