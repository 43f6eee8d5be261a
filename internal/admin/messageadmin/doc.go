// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package messageadmin finds, reads, sends and resends messages, including dead letters, timed messages and transactions.
package messageadmin
