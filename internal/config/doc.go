// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package config loads configuration files, environment variables and flags into the Config struct of each package.
//
// A setting is a pair of two strings, a key and a value. In listenPort=10911, the key is listenPort. Keys are the same
// as in RocketMQ. Each Config field names its key in its `rmq` tag.
//
// A layer is a list of settings from one source. Load records the source of each value. Later layers override earlier
// ones, in this order:
//  1. the defaults
//  2. the Java options (-DKEY=VALUE for RocketMQ's JVM, in variables such as JAVA_OPT), except those of layer 4
//  3. the configuration file
//  4. the Java options that ask for a safety or security feature, or set a limit of disk usage (see JavaOptions)
//  5. the changes that admin requests have made at run time
//  6. the environment
//  7. the flags
//
// A key that exists in RocketMQ but has no effect in Goddard causes a warning. An invalid value is an error. So is
// an unknown key, except in a configuration file, because files written for RocketMQ are full of them. lenient.go has the
// rules.
//
// In RocketMQ, this package corresponds to MixAll.properties2Object, MixAll.object2Properties, the class Configuration,
// and the start-up classes.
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
//   - "restart" means that a new value takes effect at the next start of the server.
//   - "fixed" means that admin requests cannot set a new value at all, not even for the next start. See Live.Fixed.
//
// A field without an `rmq` tag is not a setting. If such a field is a struct, its own fields are searched for settings.
//
// # Decisions
//
//   - The server never rewrites the configuration file given by -c. When an admin request changes a setting, the code
//     in changes.go saves the new value in a separate file. The saved values override the configuration file. Reason:
//     rewriting the configuration file would remove the operator's comments, and fill it with default values.
//   - A server keeps two sets of settings: the values in use now, and the values for its next start. The type Live
//     holds both. Reason: some settings, such as listenPort or storePathRootDir, need a restart. With only one set,
//     some code would already use the new value while other code still used the old value.
package config
