// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package inherit copies some broker settings from a master to its replicas and mirrors, so that these settings stay in
// effect after a failover. A replica saves the copied settings beside its log, and keeps them when it becomes the
// master.
//
// A replica copies only those settings of its master that concern the stored data. Settings that concern a single
// server are not copied. Each setting has a config.Scope that says which kind it is.
//
// # Terms
//
//   - An own setting is one that an operator has set on this broker, for example with a flag or in a file. The broker
//     keeps this value even if the master has another value. Such a difference is reported before a planned change of
//     master makes this broker the master.
//   - An inherited setting is one that no operator has set on this broker. The broker uses the value that it last
//     copied from a master. If it has copied none, it uses the default.
//   - A removed setting was an own setting at an earlier start of this broker, but the operator no longer sets it.
//
// To remove a setting, an operator must remove it from every broker of the broker group. Suppose that all brokers run
// with a flag, and one broker is restarted without it. That broker inherits the value as long as any other broker still
// has the flag, so a forgotten flag changes nothing. Once all brokers have been restarted without the flag, the setting
// returns to its default.
//
// In one case, the master's value overrides a value that an operator has set on the replica. Some settings decide how
// the queues are built from the log (they have the scope config.Index). If the master has switched on such a setting,
// the replica switches it on too, because it needs the setting to build its queues from the copied log.
//
// A replica reads its master's settings with the request GET_BROKER_CONFIG, which Java brokers and earlier releases
// answer too. The replica sends this request:
//   - before it starts to copy the log,
//   - after each copy of the master's tables (topics, offsets and so on),
//   - when a record in the log announces a changed setting.
//
// RocketMQ does not copy settings between brokers. Each of its brokers uses only its own configuration file.
package inherit
