// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package topicops has the operations on topics, their lite topics and their producers.
package topicops
