// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package datasettings copies settings from a master to the brokers that copy its log. These brokers are its replicas, and
// its mirrors in another cluster. Each of them saves the settings beside its log, and keeps them when it becomes the
// master. So the settings stay in effect after a failover.
//
// Only settings that concern the stored data are copied, such as messageDelayLevel. Settings of a single server, such
// as addresses and paths, are not copied. Each setting has a config.Scope that says which kind it is.
//
// RocketMQ does not copy settings between brokers. Each of its brokers uses only its own configuration file.
//
// # Terms
//
//   - An own setting is one that an operator has set on this broker, for example with a flag or in a file. The broker
//     keeps this value even if the master has another one.
//   - An inherited setting is one that no operator has set on this broker. The broker uses the value that it last
//     copied from a master. If it has copied none, it uses the default. It does not inherit the defaults of a Java
//     master, see Settings.withOwnDefaults.
//
// The settings enableLmq and enableMultiDispatch are an exception. If one of them is on at the master, a replica
// switches it on too, even against its own setting.
//
// # Where to start reading
//
//   - Settings.Fetch reads the settings of the master.
//   - Settings.inheritedLocked decides which value a setting gets. It has a special rule for limits that make a broker
//     delete messages, such as fileReservedTime.
//   - Settings.lacks reports the differences that remain. They are checked before an operator makes this broker the
//     master.
//   - Settings.resetRemoved returns a setting to its default after an operator has removed it from all brokers.
package datasettings
