// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package messagefile reads messages from JSON Lines: one JSON object per line.
//
// It reads what 'goddard topic export', 'goddard consume', 'goddard dlq show' and the console's export of dead letters write, and files that
// people write. docs/operate/export.md lists the fields. RocketMQ has no such format.
package messagefile
