// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package verify implements "goddard bench verify", which checks that a cluster keeps its messages during failures.
//
// Each kind of message has its own topic and consumer group (resources.go, clients.go). Each queue gets one stream of
// numbered messages, which are sent one after another (flow.go). A number is never sent again, so a later send cannot
// hide a loss. The ledger records which numbers were acknowledged, delivered, and still stored at the end (ledger.go).
// It holds ranges of numbers, so its size depends on the faults and not on the duration.
//
// A probe is a message without a number, which shows that a queue works. A missing message counts as lost only after
// probes have passed through all queues for Config.Wait. Otherwise the run is inconclusive.
package verify
