// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package topicadmin creates, changes, lists and deletes topics. It also checks how a change of a topic affects the
// order of messages and their deduplication.
package topicadmin
