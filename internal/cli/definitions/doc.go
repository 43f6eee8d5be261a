// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package definitions reads and writes the topics, consumer groups and settings of a cluster as a YAML file, and compares a file with a
// cluster. It sends no requests. See docs/operate/metadata.md.
//
//   - entry: a topic or group in the file. A name has several entries if its settings differ between brokers
//   - plan: what has to change so that the cluster has the entries. It never deletes anything
//
// RocketMQ: mqadmin exportMetadata, which has no counterpart that applies the file.
package definitions
