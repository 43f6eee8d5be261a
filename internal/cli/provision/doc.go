// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package provision creates what a file of definitions has and a cluster lacks. Servers use it for --apply, which changes
// nothing that exists. 'goddard cluster apply' uses it for namespaces, quotas and users, which it also changes, and for
// what it removes.
//
// Package definitions reads the file. RocketMQ has no counterpart of this package.
package provision
