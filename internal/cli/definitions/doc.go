// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package definitions reads and writes a YAML file with the topics, consumer groups, settings, namespaces, users and quotas
// of a cluster, and compares such a file with a cluster. The package sends no requests. See docs/reference/definitions.md.
//
//   - An entry is a topic or a consumer group in the file. If a topic or group has different settings on different
//     brokers, the file has one entry for each variant.
//   - A team's file describes one namespace. Its names are short, and all its users are confined to that namespace.
//   - A plan lists the changes that make the cluster match the entries. It deletes nothing.
//   - The surplus is what a namespace has, and its file does not.
//
// RocketMQ exports similar data with the command "mqadmin exportMetadata", but has no command that applies the exported
// file to a cluster.
package definitions
