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
//   - /healthz (live) fails only if a disk has hung for so long that the process should be started elsewhere, or if
//     a log has failed and its disk works again.
//   - /servingz (serving) fails if a load balancer should send no clients to this server. A full disk does not fail
//     this check, because the server can still deliver messages.
//   - /readyz (ready) succeeds if each role works without restriction.
//
// Start reading at Run (run.go), which starts the roles. The file parts.go runs and stops them, changes.go follows the
// settings and the cluster, drain.go lists the steps of a planned stop, and memory.go tunes the garbage collector.
//
// # Start and stop
//
// A server starts in these steps:
//  1. serverFlags.load (cli/servercmd/server_settings.go) merges the settings from all sources.
//  2. Run opens all ports (openPorts), and begins to serve health checks.
//  3. Run starts the name server, which reads its key-value settings, and then the other roles.
//  4. broker.New locks the data directory, and loads the broker's tables. It opens the store after them, because
//     recovery needs the topics. Then it creates the other parts of the broker.
//  5. Broker.Run starts the background tasks, and Broker.Serve accepts connections. The tasks that only a master runs
//     are started in broker/replica/role/role.go.
//
// It stops in these steps:
//  1. node.drain makes the health checks fail, and keeps serving for a while. Meanwhile, Server.Drain (broker/drain.go)
//     hands each master's role over to another broker.
//  2. node.stop stops the parts in the reverse order of their start. The listeners and the gRPC endpoint stop before
//     the brokers, because they need the brokers to answer the requests that are still in progress.
//  3. Broker.Shutdown answers the held pulls, drains the connections, ends the background tasks and saves the tables.
//  4. Store.Close writes a checkpoint and removes the file "abort".
//  5. As its last action, Broker.Shutdown unlocks the data directory.
//
// # Decisions
//
//   - A server deletes a broker group's message store only if the controllers explicitly say that it is no longer
//     needed (placement.go). A group that is merely missing from the controllers' state keeps its store. Reason: a
//     controller that has just started may have an old state, which does not list the group yet.
//   - The port and the name of a broker group are never reused for another group (ownSettings in broker.go). Reason: a
//     consumer with an old route would commit its offsets at the wrong broker group.
//   - All ports are opened before anything on disk is changed (listen.go). Reason: if a port is in use, the start fails
//     without side effects.
//   - Health checks are answered while the server is still starting, and show the progress of recovery (health.go).
//     Reason: an orchestrator must be able to tell a slow server from a dead one.
//   - A planned stop can begin with a drain: the server keeps serving while clients move to other servers (drain.go).
//     Reason: a load balancer needs time to notice the stop, and remoting clients find a new master only at their next
//     route refresh.
//   - A second SIGINT or SIGTERM ends the process immediately.
package node
