// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package messagesearch searches a topic for the messages that meet conditions. The command line and the console share
// it.
//
// A search first fixes the range of offsets in each queue (plan.go). It then works at several broker groups at once.
// At each group, it searches one queue after another, from the oldest message to the newest (scan.go). Each request
// is one short step (step.go), which package broker/search serves.
//
// The Report accounts for every planned offset: the offset was searched, or lies in a Gap, or remains behind the
// cursor, with which a later search can continue.
package messagesearch
