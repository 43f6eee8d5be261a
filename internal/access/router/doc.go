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
package router
