// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package definitions reads and writes a YAML file with the topics, consumer groups and settings of a cluster, and
// compares such a file with a cluster. The package sends no requests. See docs/operate/metadata.md.
//
//   - An entry is a topic or a consumer group in the file. If a topic or group has different settings on different
//     brokers, the file has one entry for each variant.
//   - The file may also have users. They are not exported, because they have secret keys.
//   - A plan lists the changes that make the cluster match the entries. A plan never deletes anything.
//
// RocketMQ exports similar data with the command "mqadmin exportMetadata", but has no command that applies the exported
// file to a cluster.
package definitions
