// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package config loads configuration files, environment variables and flags into the Config struct of each package.
//
// A key is the name of a setting, such as listenPort. It is the same as in RocketMQ, and is written in the `rmq` tag of
// a Config field. A setting is a key with its value as text.
//
// A layer is a list of settings from one source. Later layers override earlier ones, in this order: defaults, file,
// changes made at run time by admin requests, environment, flags. Goddard also reads the -DKEY=VALUE options that were
// written for RocketMQ's JVM, from environment variables such as JAVA_OPT. The type JavaOptions describes their
// priority. Load records the source of each value.
//
// A key that exists in RocketMQ but has no effect in Goddard causes a warning. Unknown keys and invalid values are
// errors. Configuration files are treated less strictly, because a file with which RocketMQ starts must also work with
// Goddard. lenient.go has the rules for these files.
//
// RocketMQ loads its settings with MixAll.properties2Object, MixAll.object2Properties, the class Configuration, and the
// start-up classes.
//
// # Tags
//
// The `rmq` tag of a field in a Config struct names the setting that is loaded into the field. For example:
//
//	Interval time.Duration `rmq:"flushConsumerOffsetInterval,ms,min=100"`
//
// In the `rmq` tag of a field, these options may follow the name of the setting:
//
//   - "ns", "us", "ms", "s", "m" or "h" is the unit of a time.Duration. The user writes the value as a whole number of
//     that unit.
//   - min= and max= are the bounds of a number, in the unit in which the user writes it.
//   - oneof=A|B lists the allowed strings.
//   - "restart" means that the value is read only at the start of the server.
//   - "fixed" means that admin requests cannot change the value at run time; see Live.Fixed.
//
// A field of a Config struct is normally ignored if it has no `rmq` tag. But if that field is itself a struct, its own
// fields are searched for settings.
//
// # Decisions
//
//   - The code in changes.go saves the settings that admin requests have changed in a file of their own. That file
//     overrides the configuration file given by -c. Reason: the server then never rewrites the operator's file.
//     Rewriting would remove the comments of that file, and fill it with default values.
//   - A server keeps two sets of settings: the values in use now, and the values for its next start. The type Live
//     holds both. Reason: some settings, such as listenPort or storePathRootDir, need a restart. With only one set,
//     some code would already use the new value while other code still used the old value.
package config
