// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clusteradmin manages servers, and makes the changes that concern several kinds of objects at once. It
// covers settings, controllers, the placement of brokers, draining, the number of queues, definitions and backups.
package clusteradmin
