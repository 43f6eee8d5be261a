// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package router passes each request to the handler for its request code, and sends the response.
//
// Each route declares its Access: which action the request performs on which kind of resource, and whether only a
// master can serve it. Before a request reaches a lane or a handler, the Gate checks that the Caller is allowed this
// access. With access control, the Gate also authenticates the caller, and checks the caller's rights to the topics
// and consumer groups that the request names. The route's Rights say where in the request these names are.
//
// A lane limits how many requests of one kind run at once, how many may wait, and how long they may wait. RocketMQ
// does the same with a thread pool, its queue, and BrokerFastFailure. A handler without a lane runs "inline", on
// the goroutine that read the request, so it must not block.
//
// # Decisions
//
// The reasons for this design are:
//   - If an inline handler would block, it returns router.ErrWouldBlock, and the request then runs on a lane
//     (router.go). Reason: in the common case nothing blocks, and the request then does not have to be copied and
//     passed to another goroutine.
//   - The goroutines of a lane exist only while there is work. A lane limits its goroutines, and the number, total size
//     and waiting time of its waiting requests (lane.go). Reason: this behaves like RocketMQ's thread pools, without
//     idle threads. A limit on the number alone would not protect the memory: 10,000 waiting requests of 4 MiB each
//     would take about 40 GiB.
//   - If a handler panics, only its request fails (router.go, Router.call). Reason: one bad request must not stop
//     the others.
package router
