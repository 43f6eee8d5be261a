// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package contextcmd implements the command context. A context is a name under which a user stores the address and the
// credentials of a cluster, so that other commands need no flags to reach that cluster. Package command reads and
// writes the file that holds the contexts.
package contextcmd
