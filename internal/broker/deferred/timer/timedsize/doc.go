// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package timedsize estimates how much space the timed and delayed messages of each topic take in the log. These
// messages wait in system topics, so the queues of their real topic do not show them. RocketMQ has no counterpart.
package timedsize
