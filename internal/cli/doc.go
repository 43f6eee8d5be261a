// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package cli assembles the command tree of the goddard program and runs a command line.
//
// Run prints the error of a command as one sentence and returns the exit code: 1 if the command failed, and 2 if its
// arguments were invalid.
//
// The commands are in the packages below this one, by subject. A file is named after its command, and holds the flags,
// the help, the checks and the run function.
//
//   - servercmd: server, nameserver, broker, controller, proxy, console, doctor, health, config
//   - messagecmd: produce, consume, message, dlq, transaction, timer
//   - topiccmd: topic
//   - groupcmd: group, offset, client
//   - clustercmd: cluster, mirror, migrate, listener, debug, and the subcommands of broker
//   - accesscmd: user, acl, quota, namespace, audit
//   - backupcmd: backup
//   - contextcmd: context
//   - storecmd: dump and verify, which use package "inspect" to read the files of a store
//
// Three commands are declared in this package itself: "bench", "mqadmin" and "version". Their logic is in the
// subpackages bench, mqadmin and buildinfo.
//
// Three packages serve all commands. Package "command" has the shared flags, the connection to a cluster and the errors.
// Package "render" formats the output. Package "hints" answers the commands and flags of other tools.
//
// The tests that run whole command lines against real servers are in this package, not next to their commands. This
// saves time: Go links one test program for each package, and a program that contains the server takes seconds to link.
//
// The commands of the goddard program replace RocketMQ's programs mqnamesrv, mqbroker and mqadmin.
package cli
