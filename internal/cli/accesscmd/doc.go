// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package accesscmd implements the commands for access control: user manages users and their keys, acl their rights,
// and quota their rate limits. The command audit shows who has changed what.
package accesscmd
