// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package timerfile defines the format of the files that record when each timed message is due: timerlog, timerwheel
// and config/timercheck. Package broker/deferred/timer uses these files, and docs/internals/formats/timer.md describes them.
//
// The corresponding classes of RocketMQ are TimerLog, TimerWheel and TimerCheckpoint.
package timerfile
