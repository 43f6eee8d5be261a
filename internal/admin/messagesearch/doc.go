// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package messagesearch searches a topic for the messages that meet a user's search conditions. Both the command line
// and the web console use this package.
//
// A search first determines the range of offsets to search in each queue (plan.go). It then searches several broker
// groups in parallel. At each group, it searches one queue after another, from the oldest message to the newest
// (scan.go). Each request to a broker does only a small part of the work (step.go). Package broker/view/search serves these
// requests, and meanwhile rules out the messages of the next queues that do not match (ahead.go).
//
// A search returns a Report, which puts every queue offset that was to be searched into one of three classes:
//   - The offset was searched.
//   - The offset could not be searched. A Gap gives the reason.
//   - The search stopped before it reached the offset. A later search can continue from Report.Cursor.
//
// Search.Tail and ReadPage return the newest messages instead. Both read the queues from their ends (backward.go).
package messagesearch
