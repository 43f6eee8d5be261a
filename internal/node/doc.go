// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package node builds one process from roles: it starts and stops them in order and reports their health. No other
// package depends on more than one role.
//
// A role is a name server or a broker (RocketMQ: NamesrvStartup, BrokerStartup, each a process of its own). A node is
// live if it answers, and ready if each of its roles serves.
//
// # Decisions
//
//   - A server deletes a store only if the state names the broker of this store as released (placement.go). Reason: a controller that
//     starts has an old state, in which the group may be missing.
//   - Ports and names of groups are never used for another group (broker.go, ownSettings). Reason: a consumer with an old route would
//     commit its offsets at the wrong group.
//   - All ports are opened before anything on disk is changed (listen.go). Reason: if a port is in use, nothing has happened.
//   - A broker without a listen address does not start if its name server is on another machine (cli/servercmd/server_settings.go). Reason: it would
//     direct the clients of that name server to 127.0.0.1, their own machine.
//   - Profiles are served only to the same machine (http.go). Reason: they show the content of memory.
//   - Health checks work from the beginning and report the progress of recovery (health.go). Reason: an orchestrator must distinguish slow
//     from dead.
//   - A stop during recovery cancels it (broker.New). Reason: the next start repeats it, and an orchestrator does not wait for minutes.
//   - A stop waits 700 ms for requests in progress; a second signal ends the process immediately (node.go, cli/signals.go). Reason: the
//     process ends within a second, and acknowledged messages are on disk anyway.
//   - The heap may grow by 200 % between garbage collections while it is small, and by at least 25 %; the memory limit is 80 % of the
//     container's (memory.go). Reason: little of the broker's data is on the heap; collections are rare, and resident memory stays below
//     200 MB under full load with 20,000 queues.
//   - Without haListenPort, the port for slaves is the one after the main port or, if that is in use, any free one (listen.go). Reason:
//     slaves get it from the name server, and a default must not stop the start.
package node
