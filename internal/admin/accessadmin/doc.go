// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package accessadmin manages users and quotas, and reads the audit log.
package accessadmin
