// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package backupcmd implements the command "goddard backup", which creates, lists, verifies, prunes and restores
// backups. Package backup does the work.
package backupcmd
