// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package hints tells users what to type when they follow a habit from another tool or another command.
//
// Table lists the usual commands and flags of rpk, Kafka's scripts and nats, and the short flags whose meaning differs
// between commands. For finds the entries that match a command line. Check refuses a command line whose mistake could
// not be undone. Other hints change neither what a command does nor its exit code.
package hints
