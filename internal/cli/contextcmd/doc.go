// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package contextcmd implements the command "goddard context". A context holds the address and the credentials of a
// cluster. A user saves it with a name, so that other commands need no flags to reach that cluster. The code that reads
// and writes the saved contexts is in internal/cli/command.
package contextcmd
