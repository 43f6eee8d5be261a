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
// A pool is a set of goroutines that runs handlers. It limits how many requests of one kind run at once, how many may
// wait, and how long they may wait. RocketMQ does the same with a thread pool, its queue, and BrokerFastFailure. Unlike
// that thread pool, a Pool has goroutines only while there is work.
//
// A handler without a pool runs "inline", on the goroutine that read the request, so it must not block. A request can
// also start inline, and move to a pool if it has to wait (see ErrWouldBlock).
//
// If a handler panics, only its request fails, so one bad request cannot stop the others.
//
// Start reading at Router.ServeCommand.
package router
