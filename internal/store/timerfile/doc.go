// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package timerfile defines the format of the files that contain which message waits until when: timerlog, timerwheel and
// config/timercheck. They are used by broker/timer. See docs/internals/formats/timer.md.
//
// RocketMQ: TimerLog, TimerWheel, TimerCheckpoint.
package timerfile
