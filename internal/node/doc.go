// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package node runs the roles of one server process, such as its name server and its brokers. It starts and stops the
// roles in order, and reports their health. It is the only package that depends on more than one role.
//
// A role is one kind of server, such as a name server, a broker, a controller or the gRPC endpoint. In RocketMQ, each
// role is a process of its own, with a main class such as NamesrvStartup or BrokerStartup.
//
// A node has three health checks:
//
//   - /healthz (live) fails only if a disk has hung for so long that the process should be started elsewhere.
//   - /servingz (serving) fails if a load balancer should send no clients to this server. A full disk does not fail
//     this check, because the server can still deliver messages.
//   - /readyz (ready) succeeds if each role works without restriction.
//
// # Decisions
//
// The following decisions protect the stored data:
//
//   - A server deletes a broker group's message store only if the controllers explicitly say that it is no longer
//     needed (placement.go). A group that is merely missing from the controllers' state keeps its store.
//     Reason: a controller that has just started may have an old state, which does not list the group yet.
//   - The port and the name of a broker group are never reused for another group (ownSettings in broker.go).
//     Reason: a consumer with an old route would commit its offsets at the wrong broker group.
//
// The following decisions concern the ports:
//
//   - All ports are opened before anything on disk is changed (listen.go).
//     Reason: if a port is in use, the start fails without side effects.
//   - If a broker's name server is on another machine, the operator must set the broker's listen address. Without it,
//     the broker refuses to start (cli/servercmd/server_settings.go).
//     Reason: the default address is 127.0.0.1. The name server would give that address to clients, and they would
//     connect to their own machine.
//   - If haListenPort is not set, the replication port is the main port plus 1. If that port is in use, the broker
//     takes any free port (listen.go).
//     Reason: a port that the operator has not chosen must not make the start fail. Any port works, because slaves
//     learn it from the name server.
//
// The following decisions concern monitoring and memory:
//
//   - Profiles are served only to the same machine, unless --remote-pprof is set (http.go).
//     Reason: pprof profiles show the content of memory.
//   - Health checks are answered while the server is still starting, and show the progress of recovery (health.go).
//     Reason: an orchestrator must be able to tell a slow server from a dead one.
//   - The server adjusts GOGC itself, from 200 for a small heap down to 25 for a large heap (memory.go).
//     Reason: messages are in files, so the heap is usually small. Letting a small heap grow costs little memory and
//     makes garbage collections rare. Resident memory stays below 200 MB under full load with 20,000 queues.
//   - By default, the Go runtime may use 80 % of the container's memory limit (memory.go).
//     Reason: sockets and the page cache need the rest.
//
// The following decisions concern how a server stops:
//
//   - If the server is stopped while broker.New recovers a message store, the recovery is canceled. Nothing is lost,
//     because the next start repeats it. Reason: recovery can take minutes, and an orchestrator would kill the process
//     before the recovery ends.
//   - A planned stop can begin with a drain: the server keeps serving while clients move to other servers (drain.go).
//     Reason: a load balancer needs time to notice the stop, and remoting clients find a new master only at their next
//     route refresh.
//   - By default, two kinds of servers drain at every planned stop: a server with extra ports for clients
//     (Config.Listeners), and a gRPC endpoint without a broker.
//     Reason: operators usually put these servers behind a load balancer (Config.UsuallyBalanced).
//   - By default, any other server drains only if both of these conditions hold: (1) it runs a master that another
//     broker will replace, and (2) RocketMQ's remoting clients are connected directly to that master.
//     Reason: a drain helps only if clients can move, and the clients of a single server cannot.
//   - With or without a drain, requests in progress get up to 700 ms to finish. Reason: a single server should end
//     within a second, and acknowledged messages are on disk anyway.
//   - Requests to the gRPC endpoint or to an extra port for clients get up to 2 s more, if clients can move to another
//     server. Reason: these requests are relayed to brokers, and may have to wait for an election.
//   - A second SIGINT or SIGTERM ends the process immediately.
package node
