// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package inherit copies settings from a master to the brokers that copy its log. These brokers are its replicas, and
// its mirrors in another cluster. Each of them saves the settings beside its log, and keeps them when it becomes the
// master. So the settings stay in effect after a failover.
//
// Only settings that concern the stored data are copied, such as messageDelayLevel. Settings of a single server, such
// as addresses and paths, are not copied. Each setting has a config.Scope that says which kind it is.
//
// # Terms
//
//   - An own setting is one that an operator has set on this broker, for example with a flag or in a file. The broker
//     keeps this value even if the master has another one. For the exception, see "Light message queues" below.
//   - An inherited setting is one that no operator has set on this broker. The broker uses the value that it last
//     copied from a master. If it has copied none, it uses the default.
//
// Before an operator makes a replica or a mirror the master, its own settings are compared with the master's values:
//   - A more generous limit than the master's, such as a longer retention time, is accepted.
//   - Any other difference is reported. "goddard cluster elect" still elects the replica. "goddard broker promote" and
//     "goddard mirror promote" need the flag "--accept-loss settings".
//
// A replica reads its master's settings with the request GET_BROKER_CONFIG, which Java brokers and earlier releases
// answer too. The replica sends this request:
//   - before it starts to copy the log,
//   - after each copy of the master's tables (topics, offsets and so on),
//   - when a record in the log announces a changed setting.
//
// RocketMQ does not copy settings between brokers. Each of its brokers uses only its own configuration file.
//
// # Removed settings
//
// If an operator removes an own setting in a group with controllers, the setting does not return to its default at
// once. For example:
//  1. A broker has run with a flag for messageDelayLevel. An operator restarts it without that flag.
//  2. The broker finds the old value in its file config/dataSettings.json, and keeps it as an inherited setting.
//  3. The master regularly asks all brokers of the group for their own settings. If all answer, and none lists
//     messageDelayLevel, the master restores the default.
//
// A master without controllers skips steps 2 and 3. If it restarts without the flag, it uses the default at once.
//
// # Light message queues
//
// If enableLmq or enableMultiDispatch is on at the master, the replica switches it on too, even against its own
// setting. The replica needs it to build its queues from the copied log.
//
// # Storage limits
//
// A storage limit (config.StorageLimits) is a setting that makes a broker delete old messages, such as
// fileReservedTime. An operator who sets a low limit on the master may not want to delete messages on the replicas too.
// So when a replica inherits a lower limit, it goes down only as far as the default.
//
// For example, the default of fileReservedTime is 72 hours. An operator sets 24 hours on the master, and sets nothing
// on the other brokers:
//   - A replica that has used 100 hours so far goes down to 72 hours.
//   - A replica that is already below the default, say at 48 hours, does not change its value. The 48 hours can be left
//     over from a flag that an operator has removed.
//   - A mirror is not a replica, so it inherits the 24 hours like any other setting.
package inherit
