// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package longpoll implements long polling: it holds pulls until a message arrives.
//
// A pull that finds no message is held in a list of the pulls that wait for the same queue. To resume a pull means to
// take it out of the list and run it again. That happens when a message with a wanted tag arrives, at the pull's
// deadline, or when the broker stops, whichever comes first. If its connection closes, the pull is dropped.
//
// A message with an unwanted tag resumes the pull too, but only after a few seconds (see [DefaultMissDelay]).
//
// A held pull needs memory, but no goroutine. One goroutine watches all deadlines, and a limited number of workers run
// the resumed pulls.
//
// The package corresponds to RocketMQ's classes PullRequestHoldService and NotifyMessageArrivingListener.
package longpoll
