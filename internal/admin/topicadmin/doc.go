// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package topicadmin creates, changes, lists and deletes topics, and checks what a change does to order and deduplication.
package topicadmin
