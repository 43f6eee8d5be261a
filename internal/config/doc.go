// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package config loads configuration files, environment variables and flags into the Config struct of each package.
//
// Keys are those of RocketMQ: a key is the name in the `rmq` tag of a field of some Config. A setting is a key with its
// value as text. A layer is a list of settings from one source. Layers override each other in this order: defaults,
// file, changes made by requests, environment, flags. The result records the source of each value.
//
// A key that exists in RocketMQ but has no effect in Goddard is a warning. Unknown keys and invalid values are errors,
// except in files: see lenient.go.
//
// RocketMQ: MixAll.properties2Object and object2Properties, Configuration, the
// start-up classes.
//
// # Tags
//
//	Interval time.Duration `rmq:"flushConsumerOffsetInterval,ms,min=100"`
//
// Options after the key:
//
//   - the unit of a time.Duration: ns, us, ms, s, m or h; the text is a whole number
//   - min= and max=: bounds of a number, in the unit of the text
//   - oneof=A|B: the allowed strings
//   - restart: the value is read at start only
//   - fixed: requests cannot change the value, see Live.Fixed
//
// A struct field without a tag is searched for settings. Other fields without a tag are not settings.
//
// # Decisions
//
//   - Settings that requests changed are saved in their own file and override the file given by -c (changes.go). Reason: the operator's
//     file keeps its comments, and defaults are not fixed.
//   - There are two snapshots of the settings, running and configured (live.go). Reason: a changed listenPort or storePathRootDir must not
//     have a partial effect before the restart.
package config
