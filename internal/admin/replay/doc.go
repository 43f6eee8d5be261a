// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package replay sends a consumer group again what it has consumed in some time, for example with a faulty release.
// See docs/operate/on-call.md. RocketMQ can only reset offsets by the time at which messages were stored.
//
// A replay takes three steps:
//  1. Replay.Describe asks the masters for the group's history (package broker/state/history), which names ranges of
//     offsets in its topics and retry topics. The masters also say whether copies would reach the group.
//  2. Replay.Execute announces the replay to the masters, which note it in their audit logs.
//  3. Replay.Send copies the ranges to the group's retry topic with messageadmin.Resend. The masters read only the
//     messages that pass the group's filter, and that belong to its side if there are lanes.
//
// No offset changes, so new messages keep flowing, and other groups see nothing.
//
// A replay keeps no state at the brokers. It sends the ranges in a fixed order, so one Cursor says where a stopped replay
// continues. Thinning can widen the ranges meanwhile, but never makes them smaller.
package replay
