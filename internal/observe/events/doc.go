// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package events records the few important events of a server, such as elections, that help to explain an incident
// afterwards.
//
// An event is an ordinary log record with one extra attribute, which names the kind of event. Kind.Attr returns that
// attribute. So a package needs only its logger to report an event:
//
//	log.Info("master elected", "group", name, events.Election.Attr())
//
// The type Log is a list of the newest events in memory, separate from the server's ordinary log output. Log.Handler
// returns a slog handler that adds each event to this list, regardless of the log level. Package node/diagnostics saves
// the list and serves it to tools.
//
// Events must not contain secrets, because every user with the right to describe the cluster can read them.
package events
