// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package accessops has the operations on users, keys, rights, quotas, namespaces and the audit log.
package accessops
