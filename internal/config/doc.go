// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package config loads configuration files, environment variables and flags into the Config struct of each package.
//
// A key is the name of a setting, such as listenPort. It is the same as in RocketMQ, and is written in the `rmq` tag of
// a Config field. A setting is a key with its value as text.
//
// A layer is a list of settings from one source. Later layers override earlier ones, in this order: defaults, file,
// changes made at run time by admin requests, environment, flags. Options for the JVM (-DKEY=VALUE) are read, too; see
// JavaOptions for their priority. Load records the source of each value.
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
//	Interval time.Duration `rmq:"flushConsumerOffsetInterval,ms,min=100"`
//
// These options may follow the key:
//
//   - "ns", "us", "ms", "s", "m" or "h" is the unit of a time.Duration. The text of the setting is a whole number of
//     that unit.
//   - min= and max= are the bounds of a number, in the unit of the text.
//   - oneof=A|B lists the allowed strings.
//   - "restart" means that the value is read only at the start of the server.
//   - "fixed" means that admin requests cannot change the value at run time; see Live.Fixed.
//
// If a field without a tag is a struct, its fields are searched for settings. Other fields without a tag are ignored.
//
// # Decisions
//
//   - Settings that admin requests have changed are saved in a file of their own, which overrides the file given by -c
//     (changes.go). Reason: the server then never rewrites the operator's file. Rewriting would remove the comments of
//     that file, and fill it with default values.
//   - A server keeps two sets of settings: the values in use now, and the values for its next start (live.go). Reason:
//     some settings, such as listenPort or storePathRootDir, need a restart. With only one set, some code would already
//     use the new value while other code still used the old value.
package config
