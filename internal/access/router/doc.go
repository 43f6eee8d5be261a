// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package router passes each request to the handler of its code and sends the response.
//
// Each route declares its Access: what the request does with which kind of resource, and whether only a master serves it. The
// Gate checks the Caller of each request against that before the request gets to a lane or a handler. With access control, it also
// authenticates the caller, and checks its rights to the topics and groups that the Rights of the route find in the request.
//
// A lane limits how many requests of one kind run at once, how many wait, and how long. It is what RocketMQ does with a
// thread pool, its queue and BrokerFastFailure. A handler without a lane runs inline: on the goroutine that read the request.
// It must not block.
//
// # Decisions
//
//   - If an inline handler would block, it returns router.ErrWouldBlock and the request runs on a lane (router.go). Reason: the common case
//     costs nothing extra.
//   - A lane's goroutines exist only while there is work; number, waiting requests, their bytes and their waiting time are limited
//     (lane.go). Reason: as RocketMQ's thread pools, without idle threads; bytes, because 10,000 requests may have 4 MiB each.
//   - If a handler panics, only its request fails (router.go, Router.call). Reason: one bad request must not stop the others.
package router
