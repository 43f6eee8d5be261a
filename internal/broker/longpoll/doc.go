// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package longpoll implements long polling: it holds pulls until a message arrives.
//
// A pull that finds no message is held in a list of the pulls that wait for the same queue. To resume a pull means to
// take it out of the list and run it again. That happens when a message with a wanted tag arrives, at the pull's
// deadline, or when the broker stops, whichever comes first. If its connection closes, the pull is dropped.
//
// A held pull is also resumed a few seconds after a message arrives that its tag filter rejects. The response is empty,
// but it moves the consumer's offset past that message. Otherwise the message would count as lag until the pull's
// deadline.
//
// A held pull needs memory, but no goroutine. One goroutine watches all deadlines.
//
// Resumed pulls run on a limited number of workers, which exist only while there is work. [PendingPulls.Arrived],
// which announces a new message, never runs a pull itself. Pulls with slow filters have separate workers, so that they
// do not delay other pulls.
//
// The package corresponds to RocketMQ's classes PullRequestHoldService and NotifyMessageArrivingListener.
package longpoll
