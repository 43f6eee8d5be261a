// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clusteradmin manages servers, and changes that concern several subjects: settings, controllers, placement, draining,
// the number of queues, definitions and backups.
package clusteradmin
