// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package accesscmd implements the commands for access control. The command "user" manages users and their secret keys,
// "acl" manages their rights, and "quota" manages their rate limits. The command "audit" shows who has changed what.
package accesscmd
