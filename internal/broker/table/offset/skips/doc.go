// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package skips remembers where the offsets of consumer groups have moved past unread messages, so that a skipped
// message can be told from a consumed one. RocketMQ has no such record.
//
// The record has a limited size, and knows from which physical offset of the log on it is complete. It uses physical
// offsets instead of times, because the clocks of two masters may differ.
//
// Package offset saves and replicates the record together with the offsets. Each change and each file of the offsets
// contains a Part. So one without a Part shows that RocketMQ has changed the offsets, and ends the record.
package skips
