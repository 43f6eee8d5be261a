// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package inherit passes on the broker settings that belong to the stored data, and not to one server. A replica or a
// mirror takes these settings from its master, saves them beside its log, and keeps them when it becomes the master.
// config.Scope says which settings belong to the data.
//
// # Terms
//
//   - An own setting is one that an operator has given to this broker, in any way. The master's value does not
//     replace it, and the check before a planned takeover reports it if the two values differ. There is one
//     exception: a setting with the scope config.Index is switched on if the master has it on, because the replica
//     needs it to build its queues from the copied log.
//   - An inherited setting is any other setting. It has the value that the last master had, or else the default.
//   - A removed setting was an own setting at an earlier start, but is no longer given. The broker inherits it as
//     long as any other broker of the broker group has it as an own setting. So if an operator forgets a flag on
//     one broker, the value stays. Once all brokers have been restarted without the flag, the setting returns to
//     its default.
//
// A replica reads the settings with GET_BROKER_CONFIG, which Java brokers and earlier releases serve, too. It reads
// them on three occasions: before it copies the log, after each copy of the master's tables (topics, offsets and so
// on), and when a record in the master's log announces that a setting has changed.
//
// RocketMQ has no counterpart. Each of its brokers uses only its own file of settings.
package inherit
