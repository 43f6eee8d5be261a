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
// The slog handler from Log.Handler copies each event to a Log, regardless of the server's log level. Package
// node/diagnostics saves the Log and serves it to tools.
//
// Events must not contain secrets, because every user with the right to describe the cluster can read them.
package events
