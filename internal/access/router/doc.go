// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package router passes each request to the handler for its request code, and sends the response.
//
// A Route maps one request code to its handler, and has nothing to do with the route of a topic. Each Route declares
// its Access: which action the request performs on which kind of resource, and whether only a master can serve it. A
// [Gate] checks that the caller is allowed this access, before the request is queued or handled.
//
// If access control is on, the Gate also authenticates the caller. It then checks the caller's rights to the topics and
// consumer groups that the request names. The field Route.Rights describes where the request holds these names.
//
// A lane is a pool of goroutines that runs handlers. It limits how many requests of one kind run at once, how many may
// wait, and how long they may wait. RocketMQ does the same with a thread pool, its queue, and BrokerFastFailure. A
// handler without a lane runs "inline", on the goroutine that read the request, so it must not block.
//
// # Decisions
//
// The reasons for this design are:
//   - A handler can start on the goroutine that read the request. If it would have to block, it returns ErrWouldBlock,
//     and the request moves to a lane. The move needs a copy of the request, because the original is valid only until
//     the handler returns. Most requests do not block, and so avoid both the copy and the change of goroutine.
//   - The goroutines of a lane exist only while there is work. So a lane behaves like a thread pool of RocketMQ, but
//     without idle threads.
//   - A lane limits the total size of its waiting requests, as well as their number and waiting time. A limit on the
//     number alone would not protect the memory: 10,000 waiting requests of 4 MiB each would take about 40 GiB.
//   - If a handler panics, only its request fails, so one bad request cannot stop the others.
package router
