// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package groupcmd implements the commands for consumer groups. The command "group" manages the groups and shows their
// lag, "offset" moves their committed offsets, and "client" shows the connected clients.
package groupcmd
