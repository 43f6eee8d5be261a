// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package router passes each request to the handler for its request code, and sends the response.
//
// A Route maps one request code to its handler, and has nothing to do with the route of a topic. Each Route declares
// its Access: which action the request performs on which kind of resource, and whether only a master can serve it. A
// [Gate] checks that the caller is allowed this access, before the request is queued, handled or forwarded to the master.
//
// A pool is a set of goroutines that runs handlers. It limits how many requests of one kind run at once, how many may
// wait, and how long they may wait. RocketMQ does the same with a thread pool, its queue, and BrokerFastFailure. Unlike
// that thread pool, a Pool has goroutines only while there is work.
//
// Connections take turns in a pool, so one with many requests cannot hold up the others. Overload errors and logs call
// a pool a "lane".
//
// A handler without a pool runs "inline", on the goroutine that read the request. That keeps the requests of a
// connection in order. Such a handler must not block, because it would hold up the following requests. A request can
// also start inline, and move to a pool if it has to wait (see ErrWouldBlock).
//
// If a handler panics, only its request fails, so one bad request cannot stop the others.
//
// Start reading at Router.ServeCommand.
//
// # Rights
//
// If access control is on, the Gate has an auth.Guard, and a request passes these checks:
//  1. The guard verifies the signature of the request.
//  2. The guard checks the user's rights to the topics and consumer groups that the request names. Route.Rights
//     describes where to find these names. The broker's descriptions are in broker/handler/rights/requests.go.
//  3. Some requests name a stored message instead of a topic. Just before the handler runs, the broker reads that
//     message, and checks the user's rights to its topic (broker/handler/rights/stored.go).
//
// The gRPC endpoint and the console check their callers with the same guard (proxy/access.go, console/api/rights.go).
// They then send their requests with the identity of a server of the cluster, so the brokers do not check the caller's
// rights again.
//
// Gate.Decorate wraps the handlers with quotas, the activity of users and the audit log (node/quota.go). A slave that
// forwards a request does not run the handler. So only the master counts and records that request.
package router
